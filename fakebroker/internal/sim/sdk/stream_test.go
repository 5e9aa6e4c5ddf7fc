//go:build explore

package sdk

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/producer"
)

var streamWays = []string{"Submit", "Submit", "Submit", "Submit", "TrySubmit", "Send", "commit"}

// streamTick is the least pause of a stream. Each pause costs a round of requests.
const streamTick = 50 * ms

// stream sends s.N records in the background, evenly over s.For. s.Callers goroutines share them.
func (w *world) stream(s step) {
	p := w.process(s.Who)
	s.N = max(1, s.N)
	w.disturb(s, noBroker, func() {})
	if s.How == "commit" {
		w.work.Go(func() { _ = p.transact(p.ctx, s) }) // it notes the outcome
		return
	}
	for caller := range max(1, s.Callers) {
		w.work.Go(func() { p.streamShare(s, caller) }) // ends with p.ctx, or with the steps
	}
}

// streamShare sends the records of one caller. It goes on after a record has failed.
func (p *process) streamShare(s step, caller int) {
	w, began := p.w, time.Now()
	open, err := p.openProducer()
	if err == nil && s.How == "TrySubmit" {
		err = open.Warm(p.ctx, outputTopic)
	}
	if err != nil {
		return
	}
	n := s.N
	if s.How == "Send" {
		n = min(n, 400) // each costs a request
	}
	var last [2]*sent
	for i, turn := caller, 0; i < n; i, turn = i+max(1, s.Callers), turn+1 {
		due := began.Add((s.For * time.Duration(i) / time.Duration(n)).Truncate(streamTick))
		if !wait(p.ctx, time.Until(due)) || w.isCalm() {
			return
		}
		partition := turn % 2
		record, r := p.newRecord(s, i, int32(partition))
		w.locked(func() { record.after, last[partition] = last[partition], record })
		err := p.deliver(p.ctx, open, record, r)
		if isClosed(err) {
			return
		}
	}
}

// deliver gives a record to a plain producer, in the way that s.how names. It returns the error of that call.
func (p *process) deliver(ctx context.Context, to *producer.Producer, s *sent, r producer.Record) (err error) {
	done := func(ack producer.Ack, err error) { p.settle(s, ack, err) }
	var ack producer.Ack
	switch s.how {
	case "Send":
		ack, err = to.Send(ctx, r)
	case "Submit":
		err = to.Submit(ctx, r, done)
	case "TrySubmit":
		err = to.TrySubmit(r, done)
	}
	if err == nil && s.how != "Send" {
		p.w.locked(func() { s.accepted = time.Now() })
		return nil
	}
	p.w.locked(func() { s.cancelled = ctx.Err() != nil })
	done(ack, err)
	return err
}

func (w *world) isCalm() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.calm
}
