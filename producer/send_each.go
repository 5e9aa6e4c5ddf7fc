package producer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/producer/internal/machine"
)

// Result is the outcome of one record of [Producer.SendEach]. If Err is nil, [Ack] says where the record is.
type Result struct {
	Ack
	Err error
}

// SendEach sends the records together, and waits for their results. results[i] is the result for records[i]. A record
// that fails does not stop the others, unless you set [StopOnFailure]. A record that is waiting for its topic's
// metadata does not delay the records for other topics. err is nil if all records were acknowledged. Otherwise err says
// how many records failed, and wraps the first one's error.
//
// If ctx is done before all results have arrived, records that are buffered or in flight are still sent, and their
// error is [ErrOutcomeUnknown].
func (p *Producer) SendEach(ctx context.Context, records []Record) (results []Result, err error) {
	c := p.newCollector(records)
	waiting := map[string][]func(topicErr error){} // the records of each topic without a current view
	for i := range records {
		s := &submission{done: c.callback(i)}
		r, err := p.prepare(ctx, &records[i], s)
		t := p.knownTopic(r.Topic)
		current := t != nil && !t.stale.Load()
		if err != nil || (current && waiting[r.Topic] == nil) {
			c.submit(ctx, r, s, err)
			continue
		}
		waiting[r.Topic] = append(waiting[r.Topic], func(err error) { c.submit(ctx, r, s, err) })
	}
	c.hurry()
	defer func() { c.endHurry() }()

	find := func(name string) (err error) {
		t := p.knownTopic(name)
		if t == nil {
			_, err = p.learnTopic(ctx, name, true)
		} else {
			p.refreshStale(ctx, t)
		}
		return err
	}
	for name, err := range p.lookUp(slices.Collect(maps.Keys(waiting)), find) {
		for _, submit := range waiting[name] {
			submit(err)
		}
		c.hurry()
	}

	c.await(ctx)
	return c.results, c.summary()
}

// A collector gathers the results of SendEach. Callbacks that come after the call has returned only fill its channel.
type collector struct {
	p       *Producer
	results []Result
	arrived chan indexedResult // has room for all

	gaveUp   bool // a record has waited for max.block.ms in vain; the others would wait as long, each
	buffered bool
	endHurry func()
}

// submit puts a record into the buffer, unless it has an error already.
func (c *collector) submit(ctx context.Context, r *Record, s *submission, err error) {
	if err == nil {
		began := time.Now()
		s.wait = !c.gaveUp
		err = c.p.enqueue(ctx, r, s)
		c.gaveUp = c.gaveUp || (err != nil && time.Since(began) >= c.p.cfg.MaxBlock)
	}
	if err != nil {
		c.p.reject(r, s, err)
		s.done(noAck(r.Topic), err)
	}
	c.buffered = c.buffered || err == nil
}

// hurry has the buffered records sent without linger.ms.
func (c *collector) hurry() {
	if c.buffered { // otherwise the call may wait for nothing, and could queue work faster than the loop does it
		defer c.endHurry()
		c.endHurry = c.p.loop.raise(&c.p.loop.flushing)
	}
}

type indexedResult struct {
	index int
	Result
}

// errNoResult marks the records that await still waits for.
var errNoResult = errors.New("no result yet")

func (p *Producer) newCollector(records []Record) *collector {
	c := &collector{results: make([]Result, len(records)), arrived: make(chan indexedResult, len(records))}
	c.p = p
	c.endHurry = func() {}
	for i, r := range records {
		c.results[i] = Result{noAck(r.Topic), errNoResult}
	}
	return c
}

func (c *collector) callback(index int) func(Ack, error) {
	return func(ack Ack, err error) { c.arrived <- indexedResult{index, Result{ack, err}} }
}

func (c *collector) await(ctx context.Context) {
	for range c.results {
		select {
		case r := <-c.arrived:
			c.results[r.index] = r.Result
		case <-ctx.Done():
			c.giveUp(context.Cause(ctx))
			return
		}
	}
}

// giveUp takes the results that have arrived, and gives the other records an unknown outcome.
func (c *collector) giveUp(cause error) {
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
			byTopic[r.Topic] = gaveUp(machine.Unknown, r.Topic, c.p.explain(cause, r.Topic))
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
