package producer

import (
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer/internal/machine"
)

// idleTopic is how long a topic may go without records before the producer stops requesting its metadata
// (metadata.max.idle.ms in Java). Metadata requests name all tracked topics.
const idleTopic = 5 * time.Minute

// interest holds the reasons why the producer needs a topic's metadata.
type interest struct {
	calls   int       // calls that wait for the metadata
	used    bool      // the topic had records recently
	triedAt time.Time // of the last call that wanted it and does not count in calls
}

// want makes the client track a topic's metadata. A caller that sets wait must call unwant afterwards. want returns
// false if the producer is closed.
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
		it.triedAt = time.Now()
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

// interestIn returns the entry of a topic, and starts tracking the topic if it is new. The caller holds topicsMu, and
// the producer is not closed.
func (p *Producer) interestIn(name string) *interest {
	it := p.wanted[name]
	if it == nil {
		it = &interest{}
		p.wanted[name] = it
		p.track(name)
	}
	return it
}

// track makes the client track topics, until seam.RemoveTopics. The client forgets an idle topic, so it has to learn
// which ones have existed. It would otherwise create a deleted one again.
func (p *Producer) track(names ...string) {
	var known, unknown []string
	topics := p.topics.Load()
	for _, name := range names {
		if topics.Get(name) != nil {
			known = append(known, name)
		} else {
			unknown = append(unknown, name)
		}
	}
	if len(known) > 0 {
		seam.AddKnownTopics(p.cl, known...)
	}
	if len(unknown) > 0 {
		seam.AddTopics(p.cl, unknown...)
	}
}

// wakeUps counts the lookups of idle topics that have followed each other without a pause.
type wakeUps struct {
	inARow int
	ended  time.Time // the last of them
}

// sweepAfter is how many of those show that the program goes through its topics, one after the other.
const sweepAfter = 4

// noteWakeUp records that a record has waited for the view of an idle topic. If the program spends its time on such
// waits, one request gets the views of all other idle topics.
func (p *Producer) noteWakeUp(began time.Time) {
	p.topicsMu.Lock()
	defer p.topicsMu.Unlock()
	now, w := time.Now(), &p.wakeUps
	pause := began.Sub(w.ended)
	w.ended = now
	switch {
	case pause > now.Sub(began):
		w.inARow = 1
	case pause >= 0: // otherwise it has run beside the last one
		w.inARow++
	}
	if w.inARow != sweepAfter || p.wanted == nil {
		return
	}

	var idle []string
	for name := range p.topics.Load().All() {
		if p.wanted[name] == nil {
			p.wanted[name] = &interest{triedAt: now}
			idle = append(idle, name)
		}
	}
	seam.AddKnownTopics(p.cl, idle...)
}

// dropUnwanted stops tracking a topic that is no longer needed. The caller holds topicsMu.
func (p *Producer) dropUnwanted(name string, it *interest) {
	if it.calls == 0 && !it.used && time.Since(it.triedAt) >= idleTopic {
		delete(p.wanted, name)
		seam.RemoveTopics(p.cl, name)
	}
}

// wantNothing stops tracking all topics when the producer closes.
func (p *Producer) wantNothing() {
	p.topicsMu.Lock()
	defer p.topicsMu.Unlock()
	seam.RemoveTopics(p.cl, slices.Collect(maps.Keys(p.wanted))...)
	p.wanted = nil
}

// forgetIdle stops tracking topics that have had no record for idleTopic. It runs after each refresh of all topics.
func (l *loop) forgetIdle() {
	p := l.p
	p.topicsMu.Lock()
	defer p.topicsMu.Unlock()
	topics := p.topics.Load()
	for name, it := range p.wanted {
		if t := topics.Get(name); t != nil {
			if time.Since(t.used) < idleTopic || t.busy() {
				continue
			}
			it.used = false
			t.idle = true
		}
		p.dropUnwanted(name, it)
	}
}

// busy reports whether the topic has records that have not completed.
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

// noteUse records the time of a topic's latest record. It resumes tracking a topic that was dropped as idle.
func (l *loop) noteUse(t *topic, e *machine.Event) {
	if n := len(e.Batches); n > 0 {
		t.used = e.Batches[n-1].Created
	} else if !e.Opened.IsZero() {
		t.used = e.Opened
	}
	if t.idle {
		l.remember(t)
	}
}

// remember resumes tracking the metadata of a topic that was dropped as idle.
func (l *loop) remember(t *topic) {
	p := l.p
	p.topicsMu.Lock()
	defer p.topicsMu.Unlock()
	if p.wanted != nil {
		p.interestIn(t.name).used = true
		t.idle = false
	}
}
