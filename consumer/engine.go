package consumer

import (
	"context"
	"math"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/dispatch"
	"github.com/ottla-kafka/ottla/consumer/internal/ledger"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/producer"
)

// engine is the state of one call of Run or RunBatches. It is the driver of its queue: workers take the records from
// there, in the order of each key. In a consumer group it is also the sink of its pump. The pump's mutex protects it.
type engine struct {
	pump
	plan
	delayed bool        // the engine reads retry topics: records wait until they are due
	begun   func()      // called once the engine owns the reader; may be nil
	room    workerFreed // nil outside of a share group

	asideRoom ledger.Room
	committer *batchCommitter // nil without PerPartition
	freed     wait.Signal     // records have left the memory; see limitReading

	// invoke calls the application's handler, with the attempt number in ctx. left is the batch as a handler of batches
	// has left it. No lock is held.
	invoke func(ctx context.Context, u *unit, call []job) (left []Record, err error)
	// deliverLetters returns an error for each letter, or nil. No lock is held.
	deliverLetters func(ctx context.Context, jobs []*job, letters []producer.Record, by *worker) []error

	queue   *dispatch.Queue[Record]
	alarm   *time.Timer // calls onAlarm
	alarmAt time.Time   // zero if the alarm is not set

	workers map[*worker]struct{} // those that have taken a record
	fresh   int                  // those that are about to
	idle    idleWorkers

	streakTimer    *time.Timer // calls checkStreaks
	streakTimerSet bool
}

type (
	unit = dispatch.Unit[Record]
	job  = dispatch.Job[Record]
)

// An origin offers records to an engine, and takes their results. It is a claim of a consumer group, or one record that
// was acquired from a share group. The engine's mutex is held in its methods.
type origin interface {
	dispatch.Claim
	// handlerContext returns the ctx for the handler. It ends when the records are no longer this member's.
	handlerContext() context.Context
	// returned takes the result of a call for one of its records.
	returned(now time.Time, j *job, o *outcome)
	meter() *seam.TopicMeter
}

func originOf(j *job) origin { return j.From.Claim.(origin) }

// newEngine is no method, because a package that names Consumer would then reach engine, and compile its generic types
// again.
func newEngine(ctx context.Context, c *Consumer, p plan) *engine {
	e := &engine{plan: p, delayed: c.cfg.retriesOf != nil, workers: map[*worker]struct{}{}}
	e.init(ctx, c, e)
	setsAside := p.run.aside > 0 && !e.delayed

	cfg := dispatch.Config[Record]{Describe: describeRecord, Outage: c.retrier, Workers: p.run.Concurrency}
	e.invoke, e.deliverLetters = e.invokeEach, e.produceLetters
	if e.batch != nil {
		e.invoke = e.invokeBatch
		cfg.Batch, e.order = e.batchConfig(), p.run.batchOrder()
	}
	if e.transform != nil {
		e.invoke, e.deliverLetters = e.invokeTransform, e.holdLetters
		e.transactions = &claims.Transactions{Transform: p.transform.Transform, Readmit: e.readmit, Reject: e.rejectOutput,
			SetsAside: setsAside, SharesSession: e.delayed || p.run.retryTopics != nil}
	}
	if e.delayed {
		// The owner's group never takes a mutex of the retry topics while it holds its own.
		paused := func(r *Record) bool { return e.owner.group.Paused(r.TopicPartition()) }
		cfg.Delay = &dispatch.Delay[Record]{Unwrap: e.unwrap, Paused: paused}
	}
	if e.policy.Released {
		cfg.Spares = e.sparesOthers
	}
	if setsAside {
		e.asideRoom.Limit = p.run.aside
		cfg.MaxRetries = (p.run.Concurrency + 1) / 2
		cfg.Failed = inheritedAttempts
	}
	e.queue = dispatch.New(cfg)
	context.AfterFunc(e.live, e.dismissIdle) // a panic of an interceptor skips stopWorkers
	return e
}

// runInGroup runs the engine until ctx ends, the consumer is closed, or a handler fails permanently. It then waits for
// the handlers and commits what they have finished.
func (e *engine) runInGroup() error {
	defer e.end(nil)
	if e.run.perPartition {
		e.c.driver.Step(machine.AdoptionEnded{})
		limitReading(e)
		defer startCommitter(e)()
	}
	if e.checksStored {
		defer checkIdle(e)()
	}
	leave, err := e.install(e.live, readMode{})
	if err != nil {
		return err
	}
	defer leave()
	defer reportLimit(e)()
	if e.transform != nil {
		defer e.watchTransform()()
	}
	if e.quit != nil {
		defer context.AfterFunc(e.quit, func() { e.end(context.Cause(e.quit)) })()
	}
	if e.begun != nil {
		e.begun()
	}

	most, _ := e.bufferLimits()
	err = e.stopWorkers(e.feed(most, e.endsWith))
	e.stopOther(err)
	return e.finish(err)
}

// bufferLimits returns how many unfinished records and bytes one claim may have. RunBatches needs space for all running
// batches and one more.
func (e *engine) bufferLimits() (records, size int) {
	o, size := e.run, e.c.cfg.MaxPartitionBytes
	if e.batch == nil {
		return o.Buffer, size
	}
	running := o.Concurrency
	if e.order == machine.Serial {
		running = 1
	}
	all := func(one int) int { return int(min(float64(one)*(float64(running)+1), math.MaxInt32)) }
	return max(o.Buffer, all(o.BatchRecords)), max(size, all(o.BatchBytes))
}
