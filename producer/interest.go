package producer

import (
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer/machine"
)

// idleTopic is how long a topic may go without records before the producer forgets it, as in Java (metadata.max.idle.ms).
// Every metadata request names all topics that a client keeps track of, and makes a broker create those that were deleted.
const idleTopic = 5 * time.Minute

// interest is why the client keeps track of a topic for a producer.
type interest struct {
	calls int       // that wait for the topic
	used  bool      // it had records lately
	asked time.Time // by TrySubmit, which does not wait
}

// want makes the client keep track of a topic. Each call that waits for the topic ends with unwant. want returns false if the
// producer is closed.
func (p *Producer) want(name string, wait bool) bool {
	p.topicsMu.Lock()
	defer p.topicsMu.Unlock()
	if p.closed.Load() {
		return false
	}
	it := p.interestIn(name)
	if wait {
		it.calls++
	} else {
		it.asked = time.Now()
	}
	return true
}

func (p *Producer) unwant(name string) {
	p.topicsMu.Lock()
	defer p.topicsMu.Unlock()
	if it := p.wanted[name]; it != nil { // nil once the producer is closed
		it.calls--
		p.dropUnwanted(name, it)
	}
}

// interestIn finds or begins the interest in a topic. topicsMu is held, and the producer not closed.
func (p *Producer) interestIn(name string) *interest {
	it := p.wanted[name]
	if it == nil {
		it = &interest{}
		p.wanted[name] = it
		seam.AddTopics(p.cl, name)
	}
	return it
}

// dropUnwanted ends an interest that has no reason left. topicsMu is held.
func (p *Producer) dropUnwanted(name string, it *interest) {
	if it.calls == 0 && !it.used && time.Since(it.asked) >= idleTopic {
		delete(p.wanted, name)
		seam.RemoveTopics(p.cl, name)
	}
}

// wantNothing ends all interests, when the producer closes.
func (p *Producer) wantNothing() {
	p.topicsMu.Lock()
	defer p.topicsMu.Unlock()
	seam.RemoveTopics(p.cl, slices.Collect(maps.Keys(p.wanted))...)
	p.wanted = nil
}

// forgetIdle ends the interest in topics that have had no record for a while. It runs after each metadata answer.
func (l *loop) forgetIdle() {
	p := l.p
	p.topicsMu.Lock()
	defer p.topicsMu.Unlock()
	topics := *p.topics.Load()
	for name, it := range p.wanted {
		if t := topics[name]; t != nil && !t.forgotten.Load() {
			if time.Since(t.used) < idleTopic || t.busy() {
				continue
			}
			it.used = false
			t.forgotten.Store(true)
		}
		p.dropUnwanted(name, it)
	}
}

// busy returns whether the topic has records without a verdict.
func (t *topic) busy() bool {
	for _, pt := range *t.parts.Load() {
		pt.mu.Lock()
		waiting := pt.open != nil || len(pt.sealed) > 0
		pt.mu.Unlock()
		if waiting || pt.m.Queued() > 0 {
			return true
		}
	}
	return false
}

// noteUse notes when a topic had its last record. A forgotten topic is wanted again: its record came by TrySubmit, or while the
// topic was being forgotten.
func (l *loop) noteUse(t *topic, e *machine.Event) {
	if n := len(e.Batches); n > 0 {
		t.used = e.Batches[n-1].Created
	} else if !e.Opened.IsZero() {
		t.used = e.Opened
	}
	if t.forgotten.Load() {
		l.remember(t)
	}
}

// remember begins the interest in a forgotten topic again.
func (l *loop) remember(t *topic) {
	p := l.p
	p.topicsMu.Lock()
	defer p.topicsMu.Unlock()
	if p.wanted != nil {
		p.interestIn(t.name).used = true
		t.forgotten.Store(false)
	}
}

// relearn brings a forgotten topic up to date. Other submitters may use it then.
func (l *loop) relearn(t *topic) {
	t.used = time.Now()
	l.learn(t)
	t.forgotten.Store(false)
}
