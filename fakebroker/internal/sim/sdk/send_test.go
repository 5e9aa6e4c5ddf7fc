//go:build explore

package sdk

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/journal"
)

var sendWays = []string{"Send", "Send", "Submit", "Submit", "TrySubmit", "commit", "abort", "journal.Do"}

// outcome is the result that the program received for a record.
type outcome int

const (
	pending outcome = iota
	written
	notWritten
	unknown
)

// sent is a record for the output topic. world.mu guards it.
type sent struct {
	id        int
	how       string
	life      int // of the output, when it was sent
	at        time.Time
	outcome   outcome
	failed    time.Time
	cancelled bool  // its ctx ended
	err       error // of a plain producer
	after     *sent // the record before it in the same call and partition
}

func (s *sent) text() string { return fmt.Sprintf("sent %d", s.id) }

// givenUp reports whether the program itself has ended the wait for the record.
func (s *sent) givenUp() bool {
	return s.cancelled || errors.Is(s.err, producer.ErrClosed) || errors.Is(s.err, client.ErrClosed) ||
		s.how == "TrySubmit" && errors.Is(s.err, producer.ErrBufferFull)
}

// newRecord returns a record for a partition, or for any if that is negative.
func (w *world) newRecord(how string, partition int32) (*sent, producer.Record) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &sent{id: len(w.sent), how: how, life: w.output.writtenLife(), at: time.Now()}
	w.sent = append(w.sent, s)
	r := producer.Record{Topic: outputTopic, Value: fmt.Appendf(nil, "%-*s", recordBytes, s.text())}
	if partition >= 0 {
		r = r.To(partition)
	}
	return s, r
}

func (s setup) producerLimits(c *producer.Config) {
	c.RequestTimeout, c.DeliveryTimeout, c.MaxBlock = requestTimeout, deliveryTimeout, apiTimeout
	if s.Budget > 0 {
		c.BatchSize = smallBatch // a budget below one batch is a bug of the program
	}
}

func (p *process) openProducer() (*producer.Producer, error) {
	var open *producer.Producer
	if p.w.locked(func() { open = p.producer }); open != nil {
		return open, nil
	}
	open, err := producer.New(p.cl, p.w.producerLimits)
	if err == nil {
		p.w.locked(func() { p.producer = open })
	}
	return open, err
}

// settle takes the result of a plain producer.
func (p *process) settle(s *sent, err error) {
	w := p.w
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case s.outcome != pending:
		w.failLocked("safety: a record has two results", s.how, "%s: %v", s.text(), err)
	case err == nil:
		s.outcome, p.acked, p.done = written, p.acked+1, p.done+1
		w.result.reached["send "+s.how]++
		return
	case errors.Is(err, producer.ErrNotWritten):
		s.outcome = notWritten
	case errors.Is(err, producer.ErrOutcomeUnknown):
		s.outcome, p.unsure = unknown, p.unsure+1
	default:
		w.failLocked("safety: an error does not say whether the record is written", errorKind(err), "%v", err)
	}
	s.failed, s.err = time.Now(), err
	w.logLocked("%s: %s failed: %v", clientID(p.who), s.text(), err)
}

func (p *process) sendOne(ctx context.Context, partition int32) error {
	open, err := p.openProducer()
	if err != nil {
		return err
	}
	s, r := p.w.newRecord("Send", partition)
	if _, err = open.Send(ctx, r); p.w.plants("a record is sent twice") {
		_, err = open.Send(ctx, r)
	}
	p.w.locked(func() { s.cancelled = ctx.Err() != nil })
	p.settle(s, err)
	return err
}

// send sends s.N records in the background.
func (w *world) send(s step) {
	p, n := w.process(s.Who), int32(max(1, s.N))
	w.work.Go(func() { // ends with p.ctx
		switch s.How {
		case "Send":
			for i := int32(0); i < min(n, 4) && p.sendOne(p.ctx, i%2) == nil; i++ {
			}
		case "Submit", "TrySubmit":
			p.submit(s.How, n)
		default:
			_ = p.transact(p.ctx, s.How, n) // it notes the outcome
		}
	})
}

func (p *process) submit(how string, n int32) {
	open, err := p.openProducer()
	var last [2]*sent
	if err == nil && how == "TrySubmit" {
		err = open.Warm(p.ctx, outputTopic)
	}
	for i := int32(0); i < n && err == nil; i++ {
		s, r := p.w.newRecord(how, i%2)
		p.w.locked(func() { s.after, last[i%2] = last[i%2], s })
		done := func(_ producer.Ack, err error) { p.settle(s, err) }
		if how == "Submit" {
			err = open.Submit(p.ctx, r, done)
		} else {
			err = open.TrySubmit(r, done)
		}
		if err != nil {
			p.settle(s, err)
		}
	}
}

// transact sends n records in a transaction of Kafka or of the journal.
func (p *process) transact(ctx context.Context, how string, n int32) (err error) {
	ctx, cancel := context.WithTimeout(ctx, deliveryTimeout)
	defer cancel()
	var all []*sent
	fill := func(submit func(producer.Record) error) error {
		for i := range n {
			s, r := p.w.newRecord(how, i%2)
			if all = append(all, s); submit(r) != nil || how == "abort" && i == n-1 {
				return errAbort
			}
		}
		return nil
	}
	if how == "journal.Do" {
		err = p.journalDo(ctx, fill)
	} else {
		err = p.sessionDo(ctx, fill)
	}
	result := notWritten
	if err == nil || errors.Is(err, journal.ErrPending) {
		result = written
	} else if errors.Is(err, txn.ErrOutcomeUnknown) || errors.Is(err, journal.ErrOutcomeUnknown) {
		result = unknown
	}
	p.w.locked(func() {
		for _, s := range all {
			s.outcome, p.done = result, p.done+1
		}
		p.w.logLocked("%s: %s of %d records: %v", clientID(p.who), how, len(all), err)
	})
	if len(all) > 0 {
		p.w.reach("send", how)
	}
	return err
}
