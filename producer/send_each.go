package producer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/producer/machine"
)

// Result is the outcome of one record of SendEach. If Err is nil, Ack says where the record is.
type Result struct {
	Ack
	Err error
}

// SendEach sends the records together, and waits for their results. results[i] belongs to records[i]. A record that
// fails does not stop the others. err is nil if all were acknowledged; otherwise it counts the failed ones, and wraps
// the error of the first.
//
// If ctx ends first, records that are buffered or in flight are still sent, and their error is ErrOutcomeUnknown.
func (p *Producer) SendEach(ctx context.Context, records []Record) (results []Result, err error) {
	c := newCollector(records)
	refused := map[string]error{} // topics for which a record has waited in vain; the others would wait as long, each
	submitted := 0
	for i, r := range records {
		err := refused[r.Topic]
		if err != nil {
			p.countFailed(r.Topic, 1, failedWarning, err)
		} else {
			began := time.Now()
			err = p.submit(ctx, &r, c.callback(i), 0)
			if ctx.Err() != nil || (time.Since(began) >= p.cfg.MaxBlock && p.cfg.MaxBlock > 0) {
				refused[r.Topic] = err
			}
		}
		if err != nil {
			c.callback(i)(c.results[i].Ack, err)
			continue
		}
		submitted++
	}
	if submitted > 0 { // otherwise this call waits for nothing, and could queue flushes faster than the loop does them
		defer p.loop.raise(&p.loop.flushing)()
	}
	c.await(ctx, p)
	return c.results, c.summary()
}

// A collector gathers the results of SendEach. Callbacks that come after the call has returned only fill its channel.
type collector struct {
	results []Result
	arrived chan indexedResult // has room for all
}

type indexedResult struct {
	index int
	Result
}

// errNoResult marks the records that await still waits for.
var errNoResult = errors.New("no result yet")

func newCollector(records []Record) *collector {
	c := &collector{results: make([]Result, len(records)), arrived: make(chan indexedResult, len(records))}
	for i, r := range records {
		c.results[i] = Result{Ack{Topic: r.Topic, Partition: -1, Offset: -1}, errNoResult}
	}
	return c
}

func (c *collector) callback(index int) func(Ack, error) {
	return func(ack Ack, err error) { c.arrived <- indexedResult{index, Result{ack, err}} }
}

func (c *collector) await(ctx context.Context, p *Producer) {
	for range c.results {
		select {
		case r := <-c.arrived:
			c.results[r.index] = r.Result
		case <-ctx.Done():
			c.giveUp(context.Cause(ctx), p)
			return
		}
	}
}

// giveUp takes the results that have arrived, and gives the other records an unknown outcome.
func (c *collector) giveUp(cause error, p *Producer) {
	for range len(c.arrived) {
		r := <-c.arrived
		c.results[r.index] = r.Result
	}

	byTopic := map[string]error{}
	for i := range c.results {
		r := &c.results[i]
		if r.Err != errNoResult {
			continue
		}
		if byTopic[r.Topic] == nil {
			byTopic[r.Topic] = gaveUp(machine.Unknown, r.Topic, p.explain(cause, r.Topic))
		}
		r.Err = byTopic[r.Topic]
	}
}

func (c *collector) summary() error {
	first, count := 0, 0
	for i, r := range c.results {
		if r.Err == nil {
			continue
		}
		if count == 0 {
			first = i
		}
		count++
	}
	if count == 0 {
		return nil
	}
	return fmt.Errorf("%d of %d records failed, the first at index %d: %w",
		count, len(c.results), first, c.results[first].Err)
}
