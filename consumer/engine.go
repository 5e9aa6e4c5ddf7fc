package consumer

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/dispatch"
	"github.com/ottla-kafka/ottla/consumer/internal/pump"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
)

// engine is the state of one call of Run or RunBatches. It is the sink of its pump, and the driver of its queue:
// workers take the records from the buffers, in the order of each key. All fields are protected by Group.Mu.
type engine struct {
	pump.Pump[Record]
	c *Consumer
	plan
	delayed bool   // the engine reads retry topics: records wait until they are due
	begun   func() // called once the engine owns the reader; may be nil

	queue   *dispatch.Queue[Record]
	alarm   *time.Timer // calls onAlarm
	alarmAt time.Time   // zero if the alarm is not set
	warned  sync.Map    // see warnOnce

	workers map[*worker]struct{} // running workers of Run
	running int                  // number of worker goroutines
	fresh   int                  // workers that have not taken a record yet

	streaks  streaks
	borrowed borrowedReader
}

type (
	unit = dispatch.Unit[Record]
	job  = dispatch.Job[Record]
)

// runEngine runs an engine until ctx ends, the consumer is closed, or a handler fails permanently. It then waits for the
// handlers and commits what they have finished.
//
// It is no method, because a package that names Consumer would then reach engine, and compile its generic types again.
func runEngine(ctx context.Context, c *Consumer, e *engine) error {
	e.c, e.workers = c, map[*worker]struct{}{}
	e.streaks = streaks{e: e, shared: streak.Shared[Record]{Describe: describeRecord}}
	e.borrowed = borrowedReader{e: e, returned: make(chan error, 1)}
	from, err := pumpSourceOf(c)
	if err != nil {
		return err
	}
	e.queue = dispatch.New(e.queueConfig(from.Group))
	leave, err := e.Start(ctx, from, e)
	if err != nil {
		return err
	}
	defer leave()
	if e.quit != nil {
		defer context.AfterFunc(e.quit, func() { e.Cancel(context.Cause(e.quit)) })()
	}
	if e.begun != nil {
		e.begun()
	}
	err = e.stop(e.feed())
	e.stopOther(err)
	return e.Finish(err)
}

func (e *engine) queueConfig(g *claims.Group) dispatch.Config[Record] {
	cfg := dispatch.Config[Record]{Describe: describeRecord}
	cfg.LongBackoff = min(e.run.RetryBackoffMax, g.Config.DrainTimeout)
	cfg.Outage = e.c.retrier
	if e.batch != nil {
		cfg.Batch = e.batchConfig()
	}
	if e.delayed {
		owner := g.Config.Serves // it never takes the mutex of the retry topics while it holds its own
		paused := func(r *Record) bool { return owner.Paused(r.TopicPartition()) }
		cfg.Delay = &dispatch.Delay[Record]{Unwrap: e.unwrap, Paused: paused}
	}
	return cfg
}

// feed moves records from the reader to their claims until the reader returns an error.
func (e *engine) feed() error {
	most, _ := e.BufferLimits()
	for {
		rd, failed, err := e.c.reader.Next(e.Live, true)
		switch {
		case err != nil:
		case failed != nil:
			err = e.EndsWith(failed)
		default:
			e.Group.Tick()
			e.Offer(rd, most)
			if e.queue.MayStreak() && rd.Expect() >= streak.Worth {
				err = e.lendReader()
			}
		}
		if err != nil {
			return err
		}
	}
}

// fail ends the engine with an error. g.Mu is held.
func (e *engine) fail(err error) {
	e.Pump.Fail(err)
	e.borrowed.end()
}

// BufferLimits implements sink, and needs no lock. RunBatches needs space for all running batches and one more.
func (e *engine) BufferLimits() (records, bytes int) {
	o, bytes := e.run, e.c.cfg.MaxPartitionBytes
	if e.batch == nil {
		return o.Buffer, bytes
	}
	all := func(one int) int { return int(min(float64(one)*(float64(o.Concurrency)+1), math.MaxInt32)) }
	return max(o.Buffer, all(o.BatchRecords)), max(bytes, all(o.BatchBytes))
}
