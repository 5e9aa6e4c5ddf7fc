package producer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// This file derives the producer's waits for the client's table.

// trouble is a run of failures without a success. It outlasts its records: callers with a short deadline take them
// back, so that no record gets old although nothing is ever written.
type trouble struct {
	since, last time.Time
	err         error // of the last attempt; nil if callers have only given up
}

// troubleLasts is how long a trouble counts after its last failure. Failures that are further apart are no wait. The
// log has them all the same; see countFailed.
const troubleLasts = time.Minute

func (t *trouble) note(now time.Time, err error) {
	if now.Sub(t.last) > troubleLasts {
		*t = trouble{since: now}
	}
	t.last = now
	t.err = cmp.Or(err, t.err)
}

// wait returns the wait of the trouble's unit, whose oldest record has waited since oldest. That is zero if it has no
// record. One failure that no other follows is no wait.
func (t *trouble) wait(now, oldest time.Time) (since time.Time, err error) {
	recent := now.Sub(t.last) <= troubleLasts
	repeated := t.last.Sub(t.since) >= repeatedAfter
	if recent && (repeated || !oldest.IsZero()) {
		return t.since, t.err
	}
	return oldest, nil
}

// repeatedAfter is how long failures must have gone on to count as a wait between two records.
const repeatedAfter = 10 * time.Second

// noteAttempts records the failures of a request at its partitions.
func (r *request) noteAttempts() {
	if r.m.Err == nil {
		r.p.loop.linkTo(r.m.Broker).stall.moved = true
	}
	for i, mb := range r.m.Batches {
		err := r.m.Err
		if err == nil {
			err = r.resultError(i)
		}
		switch pt := batchOf(mb).part; {
		case err == nil:
		case r.m.Err != nil || r.m.Results[i].Code.Retriable():
			pt.trouble.note(time.Now(), err)
		default:
			pt.refusals.note(time.Now(), err)
		}
	}
}

// resultError returns the error of one batch in the response, or nil.
func (r *request) resultError(i int) error {
	res := &r.m.Results[i]
	if res.Code == errcode.None || res.Code == errcode.DuplicateSequenceNumber {
		return nil
	}

	err := error(res.Code)
	if res.Complaint != nil && res.Complaint.Message != "" {
		err = fmt.Errorf("%w: %s", res.Code, res.Complaint.Message)
	}
	pt := batchOf(r.m.Batches[i]).part
	return &client.OpError{Op: "Produce", Topic: pt.topic.name, Partition: pt.index,
		Broker: r.p.cl.BrokerName(r.m.Broker), Err: err}
}

var errNoLeader = errors.New("the partition has no leader")

// wait describes what the records of a partition wait for. err is the error of their last attempt, or nil.
func (pt *part) wait(err error) client.Wait { return pt.waitAt(pt.p.cl.BrokerName, err) }

// waitAt is wait with a function that names a broker.
func (pt *part) waitAt(name func(int32) string, err error) client.Wait {
	w := client.Wait{Role: "producer", Group: pt.p.transactionalID(), Topic: pt.topic.name, Partition: pt.index, Err: err}
	if pt.leader >= 0 {
		w.Broker = name(pt.leader)
		return w
	}

	// No attempt is made without a leader, so the metadata is newer than err.
	w.Err = errNoLeader
	known := pt.p.cl.Topology().Topic(w.Topic)
	if known == nil { // the topic was idle, and its records wait for a Metadata response
		w.Err = nil
	} else if known.Err != errcode.None {
		w.Err = fmt.Errorf("topic %s: %w", w.Topic, known.Err)
	} else if p := known.Partition(pt.index); p != nil && p.Err != errcode.None {
		w.Err = fmt.Errorf("%w: %w", errNoLeader, p.Err)
	}
	return w
}

// oldest returns since when the partition's oldest record has been due, or zero if it has none.
func (pt *part) oldest() (since time.Time) {
	pt.m.Each(func(b *machine.Batch) {
		if since.IsZero() {
			since = b.Created
		}
	})
	pt.mu.Lock()
	defer pt.mu.Unlock()
	if since.IsZero() && pt.open != nil {
		since = pt.open.opened
	}
	if since.IsZero() {
		return since
	}
	return since.Add(pt.p.cfg.Linger)
}

// waitSample has the waits of all partitions.
type waitSample struct {
	waits []client.Wait
	// reasons says what the buffered records of each topic wait for, and has one of those under "". It is made in
	// advance, because any number of calls may fail in an outage.
	reasons map[string]error
}

// sampleWaits publishes a new sample. It runs in the loop.
func (p *Producer) sampleWaits() {
	now := time.Now()
	s := waitSample{waits: make([]client.Wait, 0, len(p.sampled.Load().waits)), reasons: map[string]error{}}
	names := map[int32]string{} // thousands of partitions may wait for a few brokers
	nameOnce := func(id int32) string {
		if names[id] == "" {
			names[id] = p.cl.BrokerName(id)
		}
		return names[id]
	}

	stalledBrokers := map[int32]bool{}
	for pt := range p.partitions {
		oldest := pt.oldest()
		since, err := pt.trouble.wait(now, oldest)
		if pt.sampleStall(now, since, oldest) {
			stalledBrokers[pt.leader] = true
		}

		began, refusal := pt.refusals.wait(now, time.Time{})
		refused := err == nil && refusal != nil
		if refused {
			since, err = began, refusal
		}
		young := now.Sub(since) < time.Second && err == nil // most records are, and cost nothing here
		if since.IsZero() || young {
			continue
		}

		w := pt.waitAt(nameOnce, err)
		w.Since = since
		s.waits = append(s.waits, w)
		// A refusal says nothing about a record that still waits.
		if name := w.Topic; !refused && s.reasons[name] == nil {
			s.reasons[name] = seam.Explain(p.cl, errors.New("records of "+name+" wait"), w)
			s.reasons[""] = s.reasons[name]
		}
	}
	p.sampled.Store(&s)
	p.leaveStalled(stalledBrokers)
}

// resample publishes a new sample at once, unless the loop is busy.
func (p *Producer) resample() {
	p.loop.post(func() { p.loop.sample = true })
	if !p.closed.Load() {
		p.loop.runInline()
	}
}

// waits returns the producer's waits. If the loop is busy, those of the partitions are from the last call.
func (p *Producer) waits() (list []client.Wait) {
	p.resample()
	list = slices.Clone(p.sampled.Load().waits)

	now := time.Now()
	p.topicsMu.Lock()
	defer p.topicsMu.Unlock()
	for name, t := range p.unknown {
		var called time.Time
		if it := p.wanted[name]; it != nil && it.calls > 0 {
			called = t.since
			t.last = now
		}
		if since, _ := t.wait(now, called); !since.IsZero() {
			list = append(list, p.topicWait(name, t, since))
		} else if now.Sub(t.last) > troubleLasts {
			delete(p.unknown, name)
		}
	}
	return list
}

// topicWait describes the wait for the first metadata of a topic. The caller holds topicsMu.
func (p *Producer) topicWait(name string, t *trouble, since time.Time) client.Wait {
	if known := p.cl.Topology().Topic(name); known != nil && known.Err != errcode.None {
		t.err = fmt.Errorf("records wait for topic %s: %w", name, known.Err) // the client drops it between two calls
	}
	return client.Wait{Role: "producer", Group: p.transactionalID(), Topic: name, Partition: -1, Since: since, Err: t.err}
}

func (p *Producer) transactionalID() string {
	if p.txnID == nil {
		return ""
	}
	return *p.txnID
}

// noteUnknown records that a call needs a topic for which the producer has no metadata.
func (p *Producer) noteUnknown(name string) {
	p.topicsMu.Lock()
	defer p.topicsMu.Unlock()
	if p.unknown[name] == nil {
		p.unknown[name] = new(trouble)
	}
	p.unknown[name].note(time.Now(), nil)
}

// explain adds the last error of a topic, or with "" of any, to the cause for which a call gives up.
func (p *Producer) explain(cause error, topic string) error {
	if reason := p.sampled.Load().reasons[topic]; reason != nil {
		return fmt.Errorf("%w; %w", cause, reason)
	}
	return cause
}

// explainFull is explain for a record that finds the buffer full. The error of another topic is only named: programs
// decide about a record with errors.Is.
func (p *Producer) explainFull(cause error, topic string) error {
	if reasons := p.sampled.Load().reasons; reasons[topic] == nil && reasons[""] != nil {
		return fmt.Errorf("%w; %v", cause, reasons[""])
	}
	return p.explain(cause, topic)
}
