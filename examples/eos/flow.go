package main

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// outputTimeout is how long the output may stall before the remaining lines count as lost.
const outputTimeout = time.Minute

// feed sends the lines at an even rate, keyed by their number. The second half waits until minFaults faults were
// injected, so that a slow machine sees them too.
func (p *pipeline) feed(ctx context.Context, over time.Duration) error {
	pr, err := producer.New(p.k.cl)
	if err != nil {
		return err
	}
	defer pr.Close()
	begin := time.Now()
	_, err = pr.SendAll(ctx, func(yield func(producer.Record) bool) {
		for i, line := range p.lines {
			if i%100 == 0 {
				time.Sleep(time.Until(begin.Add(over * time.Duration(i) / time.Duration(len(p.lines)))))
			}
			if i > 0 && i == len(p.lines)/2 {
				select {
				case <-p.faultsDone:
				case <-ctx.Done():
				}
			}
			if ctx.Err() != nil || !yield(producer.Record{Topic: p.k.topics[0], Key: strconv.AppendInt(nil, int64(i), 10), Value: []byte(line)}) {
				return
			}
		}
	})
	return errors.Join(err, context.Cause(ctx))
}

// watch reads the output until every line has arrived, or until it stalls.
func (p *pipeline) watch(ctx context.Context) error {
	c, err := consumer.New(p.k.cl, consumer.Assign(p.k.topics[stages], 0, 1, 2, 3), consumer.From(consumer.Earliest))
	if err != nil {
		return err
	}
	defer c.Close()
	seen := map[string]bool{}
	for len(seen) < len(p.lines) {
		wait, cancel := context.WithTimeout(ctx, outputTimeout)
		rs, err := c.Poll(wait, 0)
		cancel()
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, context.DeadlineExceeded):
			p.say("nothing has come out for %s", outputTimeout)
			return nil
		case err != nil:
			p.say("%v", err)
		}
		for _, r := range rs {
			seen[string(r.Key)] = true
		}
		p.seen.Store(int64(len(seen)))
	}
	return nil
}
