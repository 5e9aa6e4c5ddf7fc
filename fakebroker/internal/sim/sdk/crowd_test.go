//go:build explore

package sdk

import (
	"context"
	"math/rand/v2"
	"time"
)

// crowd lets s.Callers goroutines call the methods of a process at random, for s.For. The other steps go on meanwhile,
// and may close what the crowd uses. No call may panic, or outlast its ctx.
func (w *world) crowd(s step) {
	p := w.process(s.Who)
	calls := p.crowdCalls()
	until := time.Now().Add(s.For)
	ctx, cancel := context.WithCancel(w.ctx)
	stream := uint64(time.Since(w.began))
	ended := make(chan struct{}, max(1, s.Callers))
	for caller := range cap(ended) {
		d := dice{Rand: rand.New(rand.NewPCG(uint64(caller), stream))}
		w.work.Go(func() { // ends with ctx
			defer func() { ended <- struct{}{} }()
			// Steps begin at multiples of 10 ms, so some calls meet them in the same instant.
			for ctx.Err() == nil && time.Now().Before(until) {
				pick(d, calls...)(ctx)
				w.locked(func() { p.done++ }) // its requests are no idle loop
				wait(ctx, pick(d, 0, 10*ms, 100*ms, 500*ms))
			}
		})
	}
	w.disturb(s, noBroker, func() {
		cancel()
		allEnded := within(sec, func() {
			for range cap(ended) {
				<-ended
			}
		})
		if !allEnded {
			w.fail("bounds: a call goes on after its ctx ended", "", "a caller has not returned after %v", sec)
		}
	})
}

// crowdCalls returns calls that change nothing that the checks rely on. Their errors do not matter.
func (p *process) crowdCalls() []func(context.Context) {
	w := p.w
	calls := []func(context.Context){
		func(ctx context.Context) { p.cl.Health(ctx) },
		func(context.Context) { p.cl.Metrics() },
	}
	open, err := p.openProducer()
	if err == nil {
		send := func(how string) func(context.Context) {
			return func(ctx context.Context) {
				s, r := p.newRecord(step{How: how}, 0, -1)
				_ = p.deliver(ctx, open, s, r) // checkSends looks at the result
			}
		}
		calls = append(calls, send("Send"), send("Submit"),
			func(ctx context.Context) { _ = open.Flush(ctx) },
			func(ctx context.Context) { _ = open.Warm(ctx, outputTopic, inputTopic) },
			func(ctx context.Context) { _, _ = open.Partitions(ctx, outputTopic) })
	}
	if p.reader == nil {
		return calls
	}
	c, first := p.reader.c, w.input.partition(0)
	calls = append(calls,
		func(context.Context) { c.Partitions() },
		func(context.Context) { c.Health() },
		func(context.Context) { c.Membership() },
		func(context.Context) { c.Position(first) },
		func(ctx context.Context) { _, _ = c.Lag(ctx) },
		func(ctx context.Context) { _, _ = c.EndOffsets(ctx, first) },
		func(ctx context.Context) { _, _ = c.Committed(ctx, first) })
	if w.commits() {
		calls = append(calls, func(ctx context.Context) { _ = c.Commit(ctx) })
	}
	if w.namesTopics() && !w.program.has("resubscribe") {
		calls = append(calls, func(context.Context) { _ = c.Subscribe(inputTopic) })
	}
	return calls
}
