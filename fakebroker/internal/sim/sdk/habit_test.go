//go:build explore

package sdk

import (
	"bytes"
	"context"
	"errors"
	"runtime"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
)

// This file has what real handlers do beside their work: they fail for all records, panic, return early, and change
// their batch.

var (
	errBroken = errors.New("the handler fails for every record")
	errPanic  = errors.New("the handler panics")
)

// breakHandlers is an outage that the handlers do not recognize, so they return a plain error.
func (w *world) breakHandlers(s step) {
	if r := w.reader(s.Who); r != nil {
		w.locked(func() { r.brokenUntil = time.Now().Add(s.For) })
		w.disturb(s, noBroker, func() {})
	}
}

// idle only lets time pass.
func (w *world) idle(s step) { w.disturb(s, noBroker, func() {}) }

// rest lets a loop over Poll make no call for a while, as a framework does under backpressure. It does so after its
// next records. If the group's offsets would then lag, that is a handler that hangs.
func (w *world) rest(s step) {
	if r := w.reader(s.Who); r != nil {
		w.locked(func() { r.restUntil = time.Now().Add(s.For) })
		w.disturb(s, noBroker, func() {})
	}
}

func (r *reader) restAfterPoll(ctx context.Context, s step) {
	var d time.Duration
	r.w.locked(func() {
		committed := (s.Commit == "Commit" || s.Commit == "CommitRecords") && r.commitErr == nil
		if committed || !r.w.hasGroup() {
			d = time.Until(r.restUntil)
		}
		r.resting = d > 0
	})
	wait(ctx, d)
	r.w.locked(func() { r.resting = false })
}

func (w *world) panicInHandler(s step) {
	if r := w.reader(s.Who); r != nil {
		w.locked(func() { r.panics = true })
	}
}

// mayPanic panics if a step has requested that. No program can recover a panic in a goroutine of Run or Serve. There,
// and in a worker, it ends the goroutine, as t.Fatal does.
func (r *reader) mayPanic(s step) {
	var due bool
	r.w.locked(func() { due, r.panics = r.panics && !r.w.calm, false })
	if !due {
		return
	}
	r.w.reach("panic")
	if s.runs() || s.How == "Serve" || s.How == "journal.Pipe" || s.pools() {
		runtime.Goexit()
	}
	panic(errPanic)
}

// recovering calls read as a supervisor does.
func recovering(read func() error) (err error) {
	defer func() {
		switch e := recover(); e {
		case nil:
		case errPanic:
			err = errPanic
		default:
			panic(e)
		}
	}()
	return read()
}

// returnFromServe lets the next handler of Serve return nil after its record, though it still has its partition.
// The program notices that after s.For, at the earliest.
func (w *world) returnFromServe(s step) {
	if r := w.reader(s.Who); r != nil {
		w.locked(func() { r.returns = true })
		w.disturb(s, noBroker, func() {})
	}
}

// unserved is a claim whose handler has returned early.
type unserved struct {
	claim *consumer.Claim
	since time.Time
}

// serve is the handler of Serve. With the habit "sarama", it drops its record and returns nil when it has to stop.
func (r *reader) serve(ctx context.Context, s step, claim *consumer.Claim) error {
	working := ctx
	if s.Habit == "sarama" {
		var cancel context.CancelFunc
		working, cancel = endingWith(ctx, claim.Ending())
		defer cancel()
	}
	for rec, err := range claim.Records(ctx) {
		if err != nil {
			r.report(err)
			continue
		}
		err := r.call(working, s, []consumer.Record{rec}, func() error { return r.handle(working, s, rec, nil) })
		if s.Habit == "sarama" && working.Err() != nil {
			r.w.reach("Serve returns with a record in hand")
			return nil
		}
		if err != nil || r.returnsEarly(claim) {
			return err
		}
	}
	return nil
}

// endingWith returns a child of ctx that also ends with other.
func endingWith(ctx, other context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(other, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

func (r *reader) returnsEarly(claim *consumer.Claim) bool {
	r.w.mu.Lock()
	defer r.w.mu.Unlock()
	if !r.returns || r.w.calm {
		return false
	}
	r.returns = false
	r.unserved = append(r.unserved, unserved{claim, time.Now()})
	return true
}

// withBatch calls handle with the records of a batch, in the order in which the handler leaves it. A handler sorts by
// key against deadlocks in its database, and clears the batch to use its memory again.
func withBatch[T any](r *reader, s step, batch []T, raw func(T) consumer.Record,
	handle func([]consumer.Record) error) error {
	if s.Habit == "sort" {
		slices.SortStableFunc(batch, func(a, b T) int { return bytes.Compare(raw(b).Key, raw(a).Key) })
	}
	var list []consumer.Record
	for _, item := range batch {
		list = append(list, raw(item))
	}
	if r.w.plants("a batch is reversed in secret") {
		slices.Reverse(list)
	}
	err := handle(list)
	if _, named := err.(consumer.BatchErrors); s.Habit == "clear" && !named {
		clear(batch)
	}
	return err
}

func itself(rec consumer.Record) consumer.Record { return rec }
