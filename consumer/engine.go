package consumer

import (
	"cmp"
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
)

// engine is the state of one call of Run, RunBatches or Serve. One goroutine, the pump, takes records from the fetch
// reader and adds them to the machine.Work of their partition. Handlers take them from there. A partition whose
// handlers fall behind is paused; the others go on. All fields are protected by group.mu, which is never held while a
// handler runs.
type engine struct {
	g      *group
	ctx    context.Context // the caller's
	cancel context.CancelCauseFunc
	live   context.Context // ends with ctx, or when no more handlers may start

	plan
	serve   func(context.Context, *Claim) error
	delayed bool   // the engine reads retry topics: records wait until they are due
	begun   func() // called once the engine owns the reader; may be nil

	stopping bool
	failure  error
	handlers sync.WaitGroup
	workers  map[*worker]struct{} // running workers of Run
	running  int                  // number of worker goroutines
	fresh    int                  // workers that have not taken a record yet
	longest  time.Duration        // of the handler calls that have succeeded; see hangs
	runQueue []*claim             // claims with runnable records, served round robin

	retryQueue  []*unit               // ready for their next attempt
	waiting     map[*unit]*time.Timer // in backoff before their next attempt
	parked      []*unit               // waiting for the end of the outage
	outage      retry.Outage
	probing     bool        // a handler call is testing whether the outage is over
	warnForeign sync.Once   // see divertRetries
	alarm       *time.Timer // see dueOrSetAlarm
	alarmAt     time.Time   // zero if the alarm is not set

	streaks streaks
	loan    loan
	decoded [pumpRecords]Record // for offer; belongs to the goroutine that has the reader
}

// errStopped ends the pump after a handler's failure.
var errStopped = errors.New("stopped by a handler's failure")

// pumpRecords is how many records the pump decodes before it offers them.
const pumpRecords = 128

// runEngine runs an engine until ctx ends, the consumer is closed, or a handler fails permanently. It then waits for the
// handlers and commits what they have finished. It rewinds each partition to that offset, so that the next reader
// misses nothing.
func (c *Consumer) runEngine(ctx context.Context, e *engine) error {
	g, _, err := c.joined()
	if err != nil {
		return err
	}
	pumpCtx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	leave, err := c.enter(pumpCtx, false)
	if err != nil {
		return err
	}
	defer leave()
	if e.quit != nil {
		defer context.AfterFunc(e.quit, func() { cancel(context.Cause(e.quit)) })()
	}
	e.g = g
	e.ctx = ctx
	e.cancel = cancel
	e.live = pumpCtx
	e.workers, e.waiting = map[*worker]struct{}{}, map[*unit]*time.Timer{}
	e.streaks = streaks{e: e, shared: streak.Shared[Record]{Describe: describeRecord}}
	e.loan = loan{e: e, returned: make(chan error, 1)}
	g.mu.Lock()
	if g.intake != nil {
		g.mu.Unlock()
		return g.groupError("Run or Serve", ErrInTransaction)
	}
	g.engine = e
	for _, cl := range g.sorted() {
		if cl.reading() {
			e.attach(cl)
		}
	}
	g.mu.Unlock()
	c.warnIfHalted()
	if e.begun != nil {
		e.begun()
	}
	err = e.pump(pumpCtx)
	if err == fetch.ErrEnd {
		err = nil // UntilEnd: all records are processed
	}
	g.mu.Lock()
	e.stopping = true
	if e.failure != nil {
		err = e.failure
	}
	e.stopTimers()
	e.streaks.cutAll()
	for _, cl := range g.claims {
		cl.signal()
	}
	g.changed.Notify()
	g.mu.Unlock()
	e.stopOther(err)
	e.wait(errors.Is(err, ErrStalled))
	g.mu.Lock()
	err = cmp.Or(err, e.failure) // with UntilEnd, a handler of Serve may fail after the end was reached
	if ctx.Err() == nil {
		g.runErr = err
	}
	g.mu.Unlock()
	if g.cfg.AutoCommit {
		err = errors.Join(err, e.commit(ctx))
	}
	e.detach()
	return err
}

// stallWait is how long Run waits for a stalled handler after its context has ended. If the handler still does not
// return, Run returns the StallError and leaves it running.
const stallWait = 5 * time.Second

// wait waits until the handlers have returned.
func (e *engine) wait(stalled bool) {
	if !stalled {
		e.handlers.Wait()
		return
	}
	done := make(chan struct{})
	go func() { e.handlers.Wait(); close(done) }() // ends with the handlers
	select {
	case <-done:
	case <-time.After(stallWait):
	}
}

// commit makes the final commit of Run or Serve. It has its own timeout, because ctx may have ended already.
func (e *engine) commit(ctx context.Context) error {
	offsets := e.g.doneOffsets(false)
	if len(offsets) == 0 || e.g.closing() {
		return nil // Close commits, or has done so
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), min(closeDrain, e.g.c.cfg.APITimeout))
	defer cancel()
	if err := e.g.current().Commit(ctx, offsets); err != nil {
		e.g.commitFailed(offsets, err)
		return e.g.groupError("commit", err)
	}
	e.g.noteCommitted(offsets)
	return nil
}

// attach routes a claim's records to the engine's handlers. g.mu is held, and the claim is being read.
func (e *engine) attach(cl *claim) {
	if cl.work != nil || cl.cell == nil || e.stopping {
		return
	}
	cl.engineState = engineState{work: streak.NewWork(cl.done(), e.serve != nil, &e.streaks.shared)}
	cl.buffer, cl.bufferBytes = e.bufferLimits()
	cl.handling, cl.cancelHandling = context.WithCancelCause(e.ctx)
	if e.serve != nil {
		cl.serving = true
		e.handlers.Go(func() { e.serveClaim(cl) }) // ends with the handler, which cl.handling and cl.ending signal
	}
}

// bufferLimits returns how many unfinished records and bytes one claim may buffer. RunBatches needs space for all running
// batches and one more.
func (e *engine) bufferLimits() (records, bytes int) {
	bytes = e.g.c.cfg.MaxPartitionBytes
	switch o := e.run; {
	case o == nil:
		return DefaultRunOptions().Buffer, bytes
	case e.batch == nil:
		return o.Buffer, bytes
	default:
		all := func(one int) int { return int(min(float64(one)*(float64(o.Concurrency)+1), math.MaxInt32)) }
		return max(o.Buffer, all(o.BatchRecords)), max(bytes, all(o.BatchBytes))
	}
}

// detach disconnects the claims from the engine after its handlers have returned, and rewinds them to their processed
// positions.
func (e *engine) detach() {
	g := e.g
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, cl := range g.claims {
		if cl.work == nil {
			continue
		}
		done := cl.done()
		if cl.cancelHandling != nil {
			cl.cancelHandling(context.Canceled)
		}
		if !cl.reading() {
			cl.final = &done // the partition is being revoked
		} else if done.Offset >= 0 && done.Offset != cl.cell.Position().Offset {
			cl.rewind(done)
		}
		cl.charge(0)
		cl.engineState = engineState{}
		cl.syncPause()
	}
	g.engine = nil
	g.c.driver.SetBusy(false)
	g.changed.Notify()
}

// fail ends the engine with an error. g.mu is held.
func (e *engine) fail(err error) {
	if e.failure == nil {
		e.failure = err
	}
	e.stopping = true
	e.cancel(errStopped)
	e.loan.end()
}

// pump moves records from the reader to their claims until the reader returns an error.
func (e *engine) pump(ctx context.Context) error {
	c := e.g.c
	for {
		g, handlePartitionError, err := c.reader.Next(ctx, true)
		if err != nil {
			return err
		}
		if handlePartitionError != nil {
			if err := e.handlePartitionError(handlePartitionError); err != nil {
				return err
			}
			continue
		}
		e.g.ticks.Add(1)
		e.offer(g)
		if e.streaks.possible() && g.Expect() >= streak.Worth {
			if err := e.loan.lend(); err != nil {
				return err
			}
		}
	}
}

// handlePartitionError handles a fetch error of one partition. Serve passes it to that partition's handler. Run logs it, and ends if
// the partition is halted, the member has stalled, or FailFast is set.
func (e *engine) handlePartitionError(f *fetch.Failed) error {
	err := e.g.c.partitionError(f)
	if e.run != nil || f.Topic == "" {
		if f.Halted || e.g.c.cfg.FailFast || errors.Is(err, ErrStalled) {
			return err
		}
		e.g.c.cl.Logger().Warn("kafka consumer: "+err.Error(), "group", e.g.cfg.ID)
		return nil
	}
	e.g.mu.Lock()
	defer e.g.mu.Unlock()
	if cl := e.g.claims[f.TopicPartition]; cl != nil && len(cl.errs) < 16 {
		cl.errs = append(cl.errs, err)
		cl.signal()
	}
	return nil
}

// offer decodes the next records of the open batch and adds them to the work of their claim. It returns their number.
func (e *engine) offer(g *fetch.Reading) int {
	c := e.g.c
	g.Keep() // handlers may keep the records, so their memory must not be reused
	shared := templateOf(g, nil)
	most, _ := e.bufferLimits()
	n := 0
	for n < min(pumpRecords, most) && g.It.Advance() {
		if g.It.Offset() < g.From {
			continue
		}
		shared.Key, shared.Value = g.It.KeyValue()
		shared.Timestamp, shared.Headers = shared.rest(&g.It)
		e.decoded[n] = shared.Record
		if len(c.cfg.Interceptors) > 0 {
			e.decoded[n] = c.intercept(shared.Record)
		}
		n++
	}
	if n > 0 {
		e.accept(g, e.decoded[:n])
		clear(e.decoded[:n])
	}
	return n
}

// accept adds decoded records to the work of their claim.
func (e *engine) accept(g *fetch.Reading, list []Record) {
	e.g.mu.Lock()
	defer e.g.mu.Unlock()
	cl := e.g.claims[g.Cell.TopicPartition]
	stillRead := cl != nil && cl.cell == g.Cell && cl.reading()
	if !stillRead || g.Void() {
		return // a revocation or seek has just made these records obsolete
	}
	first, last := list[0].Offset, list[len(list)-1].Offset
	cl.followTopic()
	if cl.work == nil { // assigned while the engine was stopping: the next reader gets them
		cl.rewind(position{Offset: first, Epoch: -1})
		return
	}
	if cl.work.Frontier().Offset < 0 {
		cl.work.Pass(position{Offset: first, Epoch: -1}) // the start offset was unknown until now
	}
	bytes := 0
	for i := range list {
		r := &list[i]
		r.claim = cl.incarnation
		bytes += len(r.Key) + len(r.Value)
	}
	if e.batch != nil || e.delayed {
		e.offerTimed(cl, list)
	} else {
		cl.work.Add(list, bytes, e.streaks.allowed() && len(list)+g.Expect() >= streak.Worth)
	}
	cl.noteDelivered(first, last)
	g.Took(last)
	cl.updateThrottle()
	e.schedule(cl)
}

// offerTimed adds records with the time of their arrival, or in a retry topic with the time when they are due. g.mu is
// held.
func (e *engine) offerTimed(cl *claim, list []Record) {
	now := time.Now()
	for i := range list {
		r, at := &list[i], now
		if e.delayed {
			at = e.wakeTime(r, now)
		}
		key, size, next := describeRecord(r)
		cl.work.OfferAt(at, key, *r, size, next)
	}
}
