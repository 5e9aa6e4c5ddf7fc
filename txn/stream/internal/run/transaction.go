package run

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/internal/hooks"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// transaction is the state of a worker's open transaction.
type transaction struct {
	began time.Time // zero while there is nothing to commit
	timer *time.Timer
	due   atomic.Bool // it is time to commit
	steps int

	tx       *txn.Tx // nil before the first write
	writeErr error   // of Begin or Submit; the transaction must be aborted

	handling context.Context // for handlers; nil until one asks for it
	cancel   atomic.Pointer[context.CancelCauseFunc]

	search      search
	aborts      int   // in a row
	pausedUntil int64 // after an abort
}

const (
	// maxSteps bounds the changes of a transaction where time does not, as in a test with virtual time.
	maxSteps = 250_000
	// maxPendingBytes bounds the bytes of rows that a transaction or a restore takes from a disk or keeps for it. The
	// commit copies them several times. Without the bound, memory would grow with the speed of the disk and with
	// CommitEvery.
	maxPendingBytes = 4 << 20
	// refreshEvery is how often all offsets are committed, in milliseconds. The group does not subscribe to the inputs,
	// so their offsets would expire after offsets.retention.minutes.
	refreshEvery = 5 * 60 * 1000
)

// env is the machine.Env of a task.
type env struct {
	w *worker
	t *task
}

func (e env) Yield() bool {
	e.w.steps++
	if e.w.Disk != nil && e.w.steps%16 == 0 && e.w.pendingBytes() > maxPendingBytes {
		e.w.due.Store(true)
	}
	return e.w.due.Load() || e.w.steps > maxSteps || e.w.isFull()
}

// Overdue leaves most of the transaction's timeout for the row that fires, and for the commit.
func (e env) Overdue() bool {
	w := e.w
	if !e.Yield() {
		return false
	}
	long := time.Since(w.began) > w.CommitEvery+(w.sessionTimeout-w.CommitEvery)/4
	large := w.steps > 2*maxSteps || w.pendingBytes() > 2*maxPendingBytes
	return long || large || w.ctx.Err() != nil
}

func (w *worker) pendingBytes() (bytes int64) {
	for _, t := range w.tasks {
		if t.core != nil {
			bytes += t.state.PendingBytes()
		}
	}
	return bytes
}

func (e env) Write(r producer.Record) error {
	err := e.w.write(r, nil)
	switch {
	case !errors.Is(err, producer.ErrRecordTooLarge):
	case r.Topic == e.w.layout.Plan.DeadLetter: // as if the broker had refused it
		e.w.writeErr = err
	default:
		return consumer.Permanent(err)
	}
	return err
}

func (e env) Decide(f *machine.Failure) {
	d := e.t.retrier.DecideOne(f.Err, f.Attempts)
	f.Fate = machine.Fate{Diverted: d.IsDead(), Retried: d.Retries(), Down: d.AwaitsOutage(), Delay: d.Wait,
		Attempts: d.Attempts}
}

func (e env) Succeeded() { e.t.retrier.DecideOne(nil, 0) }

// Context implements Record.Context.
func (e env) Context() context.Context {
	w := e.w
	if w.handling == nil {
		ctx, cancel := context.WithCancelCause(w.ctx)
		w.handling = ctx
		w.cancel.Store(&cancel)
		if tx := w.begin(); tx != nil {
			context.AfterFunc(tx.Context(), func() { cancel(context.Cause(tx.Context())) }) // it ends with the transaction
		}
		if err := w.abortableError(); err != nil {
			cancel(err)
		}
	}
	return w.handling
}

// interrupt makes a handler return, and ends the transaction soon. Any goroutine may call it.
func (w *worker) interrupt(cause error) {
	w.due.Store(true)
	if cancel := w.cancel.Load(); cancel != nil {
		(*cancel)(cause)
	}
}

// open starts the time of a transaction. isDue takes it back if nothing has changed.
func (w *worker) open() {
	if !w.began.IsZero() {
		return
	}
	w.began, w.steps = time.Now(), 0
	w.due.Store(w.ctx.Err() != nil)
	if w.timer == nil {
		w.timer = time.AfterFunc(w.CommitEvery, func() { w.due.Store(true) })
	} else {
		w.timer.Reset(w.CommitEvery)
	}
}

func (w *worker) isDue() bool {
	changed := w.changed()
	if len(changed) == 0 && w.tx == nil {
		w.close()
		return false
	}
	urgent := func(t *task) bool { return t.core.Urgent || t.core.Responds }
	long := w.steps > maxSteps || time.Since(w.began) >= w.CommitEvery || w.isFull()
	return long || w.due.Load() || slices.ContainsFunc(changed, urgent)
}

// deadline returns when the open transaction is due.
func (w *worker) deadline(now int64) int64 {
	if w.began.IsZero() {
		return now + idleWait
	}
	return now + (w.CommitEvery - time.Since(w.began)).Milliseconds()
}

// close forgets the transaction.
func (w *worker) close() {
	if w.timer != nil {
		w.timer.Stop()
	}
	if cancel := w.cancel.Swap(nil); cancel != nil {
		(*cancel)(txn.ErrEnded)
	}
	w.began = time.Time{}
	w.tx = nil
	w.writeErr = nil
	w.handling = nil
}

func (t *task) needsRefresh(now int64) bool { return now-t.refreshedAt >= refreshEvery }

// changed returns the tasks that are part of the transaction.
func (w *worker) changed() (tasks []*task) {
	now := clock()
	for _, t := range w.tasks {
		if t.core != nil && (t.core.Changed() || t.needsRefresh(now)) {
			tasks = append(tasks, t)
		}
	}
	return tasks
}

func (w *worker) begin() *txn.Tx {
	if w.tx == nil && w.writeErr == nil {
		w.watchdog.writing.Store(true)
		w.tx, w.writeErr = w.session.Begin(w.life)
		w.watchdog.writing.Store(false)
	}
	return w.tx
}

func (w *worker) write(r producer.Record, done func(producer.Ack, error)) error {
	w.begin()
	if w.writeErr != nil {
		return w.writeErr
	}
	w.watchdog.writing.Store(true)
	err := w.tx.Submit(w.life, r, done)
	w.watchdog.writing.Store(false)
	if hooks.IsFull(w.tx) {
		w.due.Store(true)
	}
	if errors.Is(err, producer.ErrRecordTooLarge) {
		hooks.ForgetRejected(w.tx) // the application's policy for failed records decides, and reports that
	} else if err != nil {
		w.writeErr = err
	}
	return err
}

// abortableError returns why the transaction cannot be committed, or nil.
func (w *worker) abortableError() error {
	switch {
	case w.writeErr != nil:
		return w.writeErr
	case w.tx != nil && w.tx.Err() != nil:
		return w.tx.Err()
	case slices.ContainsFunc(w.tasks, (*task).lost):
		return groupmember.ErrLost
	case w.handling != nil && w.ctx.Err() == nil:
		return context.Cause(w.handling)
	}
	return nil
}

func (t *task) lost() bool { return t.generation.Lost() }

// finish commits the transaction, or aborts it if that fails.
func (w *worker) finish() {
	changed := w.changed()
	if len(changed) == 0 && w.tx == nil {
		w.close()
		return
	}
	var items map[machine.Origin]int
	if w.search.limit > 0 {
		items = w.origins()
	}
	if err := w.commit(changed); err != nil {
		w.abort(err)
		return
	}
	w.search.acquit(items, clock())
	w.aborts = 0
	w.close()
}

func (w *worker) commit(tasks []*task) error {
	w.begin()
	if w.abortableError() != nil {
		return w.abortableError()
	}
	now, offsets := clock(), machine.Offsets{}
	positions := map[*machine.Table]*atomic.Int64{}
	for _, t := range tasks {
		maps.Copy(offsets, t.core.Offsets(t.needsRefresh(now), t.tasksEnd))
		for _, table := range t.state.Tables {
			positions[table] = new(atomic.Int64)
			if err := w.writeChanges(table, positions[table]); err != nil {
				return err
			}
		}
	}

	source := func() (string, groupmember.Generation, machine.Offsets, error) {
		g := w.member.Generation() // before the look at the tasks
		if g.ID < 0 {              // the broker would take the commit as that of no member, and check nothing
			return "", g, nil, groupmember.ErrLost
		}
		return w.app, g, offsets, w.abortableError()
	}
	if err := hooks.SendOffsets(w.life, w.tx, source, w.abortableError); err != nil {
		return err
	}
	if err := w.tx.Commit(w.life); err != nil {
		return err
	}

	for table, position := range positions {
		table.Reached(position.Load())
	}
	for _, t := range tasks {
		if t.needsRefresh(now) {
			t.refreshedAt = now
			w.hadOffsets.Store(true)
			w.noteStart(t)
		}
		for _, tp := range w.layout.Partitions(t.number) {
			if o, ok := offsets[tp]; ok {
				t.committed[tp] = o
			}
		}
		w.count(t)
		w.fail(t.core.Committed(now))
	}
	return nil
}

// writeChanges writes each changed row to the changelog. position gets the offset after the last one.
func (w *worker) writeChanges(table *machine.Table, position *atomic.Int64) (err error) {
	acknowledged := func(ack producer.Ack, _ error) { position.Store(ack.Offset + 1) }
	table.Changes(func(key, value []byte, at int64, last bool) {
		r := producer.Record{Topic: table.Topic, Key: key, Value: value}.To(table.Partition)
		if value != nil { // a tombstone has the clock's time, because a broker may refuse that of an old row
			r.Timestamp = time.UnixMilli(at)
		}
		switch {
		case err != nil:
		case last:
			err = w.write(r, acknowledged)
		default:
			err = w.write(r, nil)
		}
	})
	if errors.Is(err, producer.ErrRecordTooLarge) {
		err = fmt.Errorf("a row of %s is too large. Keep less for each key, or raise the topic's max.message.bytes and "+
			"the producer's MaxRequestSize with the option Session: %w", table.TopicPartition, err)
	}
	return err
}

// abort aborts the transaction after an error of Kafka, and pauses before the work is done again.
func (w *worker) abort(cause error) {
	w.yieldID(cause)
	if isRefusal(cause) && w.items() > 0 && w.ctx.Err() == nil {
		number, final := w.trace(cause)
		w.rollBack(txn.Class(cause) != txn.Abortable)
		if final != nil {
			w.endWith(number, final)
		}
		return
	}
	// A broker that has aborted the transaction for its age only reports a wrong epoch.
	overdue := !w.began.IsZero() && time.Since(w.began) >= w.sessionTimeout
	if hooks.IsPermanent(cause) || errors.Is(cause, producer.ErrRecordTooLarge) || w.life.Err() != nil {
		w.fail(cause)
	} else if overdue || errors.Is(cause, txn.ErrTimedOut) {
		w.narrow()
		w.warn(0, "a transaction has timed out, and its work is done again. If a handler takes that long, "+
			"raise txn.TransactionTimeout with the option Session", "error", cause)
	} else {
		w.warn(0, "a transaction was aborted, and its work is done again", "error", cause)
	}
	w.aborts++
	delays := backoff.Exponential{First: 50 * time.Millisecond, Most: 5 * time.Second}
	w.pausedUntil = clock() + wait.Backoff(delays, w.aborts, w.cl.Config().Seed).Milliseconds()
	w.rollBack(txn.Class(cause) != txn.Abortable)
}

// undo aborts the transaction, and puts its tasks back to their committed offsets.
func (w *worker) undo() { w.rollBack(false) }

// rollBack implements undo. sessionOver means that the session has ended, so that the outcome may be unknown.
func (w *worker) rollBack(sessionOver bool) {
	if w.tx != nil && !sessionOver {
		err := w.tx.Abort(w.life)
		w.yieldID(err)
		sessionOver = err != nil
	}
	w.close()
	if w.ctx.Err() != nil || w.err != nil {
		w.restoreAgain(func(*task) bool { return true }) // a worker that stops only drops them
		return
	}
	if sessionOver {
		w.session.Abandon() // the next one ends its transaction
		w.fail(w.unlessStopped(w.newSession()))
	}
	w.restoreAgain(func(t *task) bool { return sessionOver || t.lost() })
	for _, t := range w.tasks {
		if t.core != nil && (t.core.Changed() || t.core.Items > 0) {
			t.state.RollBack()
			w.start(t)
		}
	}
}
