package run

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// task is a partition of the tasks topic that a worker has.
type task struct {
	number     int32
	generation groupmember.Generation // in which it was assigned
	stop       func()                 // ends the restore, and waits for it
	inbox      *wait.Inbox            // of its worker

	// The restore sets these three. The worker reads them after stop.
	state     *machine.State
	committed machine.Offsets
	tasksEnd  int64 // its offset in the tasks topic, which follows the start record, so that the group shows no lag

	core        *machine.Task // nil during the restore
	poison      machine.Poison
	retrier     seam.Retrier
	outage      seam.Outage
	retryAt     time.Time // after RetryAfter
	failure     error     // that has begun the wait for retryAt, or has last shown the outage
	refreshedAt int64     // when all offsets were last committed

	isStartNoted bool // noteStart is running, or has succeeded

	checkedAt int64 // see checkProblems
	problem   client.Wait
	warned    []string
}

// resumes returns when a task that waits for a retry or for another system may continue.
func (t *task) resumes() time.Time {
	if next := t.outage.Next(); next.After(t.retryAt) {
		return next
	}
	return t.retryAt
}

// listener passes the changes of the assignment to the worker's goroutine.
type listener struct{ w *worker }

func (l listener) Assigned(a groupmember.Assignment) {
	l.w.inbox.Post(func() {
		for _, tp := range a.Added {
			l.w.add(tp.Partition, a.Generation)
		}
		l.w.joined.Store(true)
	})
}

func (l listener) Revoked(parts []client.TopicPartition, done func()) {
	l.w.due.Store(true)
	l.w.inbox.Post(func() {
		l.w.finish()
		for _, tp := range parts {
			l.w.drop(tp.Partition)
		}
		done()
	})
}

func (l listener) Lost(parts []client.TopicPartition, cause error) {
	l.w.interrupt(cause)
	l.w.inbox.Post(func() {
		l.w.warn(0, "a worker has lost its tasks", "tasks", parts, "error", cause)
		l.w.undo()
		for _, tp := range parts {
			l.w.drop(tp.Partition)
		}
	})
}

func (w *worker) find(number int32) (i int, found bool) {
	return slices.BinarySearchFunc(w.tasks, number, func(t *task, n int32) int { return cmp.Compare(t.number, n) })
}

// add begins to restore a task. The other tasks continue meanwhile.
func (w *worker) add(number int32, g groupmember.Generation) {
	if w.ctx.Err() != nil || w.err != nil {
		return
	}
	if number >= w.layout.Tasks {
		w.fail(fmt.Errorf("the topic %q had %d partitions, and now has more. Its partitions must not change: "+
			"reset the application with %s", w.layout.Plan.TasksTopic(), w.layout.Tasks, w.layout.Plan.ResetCommand()))
		return
	}

	if _, found := w.find(number); found {
		w.undo()
		w.drop(number)
	}
	ctx, cancel := context.WithCancel(w.ctx)
	ended := make(chan struct{})
	t := &task{number: number, generation: g, poison: machine.Poison{}, stop: func() { cancel(); <-ended }}
	t.inbox = &w.inbox
	t.retrier.ForTask(w.log.With("task", number), w.layout.Plan.DeadLetter != "")
	i, _ := w.find(number)
	w.tasks = slices.Insert(w.tasks, i, t)
	w.statuses.add(t, w.instance)
	w.statuses.restoring(t, 0)
	go func() { // ends with stop
		defer close(ended)
		err := w.restore(ctx, t)
		w.inbox.Post(func() {
			switch {
			case ctx.Err() != nil:
			case err != nil:
				w.fail(fmt.Errorf("task %d: %w", number, err))
			default:
				t.stop()
				w.start(t)
			}
		})
	}()
}

// restore fetches a task's offsets, which waits for pending transactions, and then its state.
func (w *worker) restore(ctx context.Context, t *task) (err error) {
	err = w.fetch(ctx, "the committed offsets", func() (err error) {
		t.committed, err = w.member.Committed(ctx, w.layout.Partitions(t.number)...)
		return err
	})
	if err != nil {
		return err
	}
	if err := w.checkGroupExists(ctx, t); err != nil {
		return err
	}
	own := t.committed[w.layout.Partitions(t.number)[0]]
	t.tasksEnd = own.At
	m, err := machine.ParseMetadata(own.Metadata)
	if err != nil {
		return err
	}

	ends, err := w.endsOf(ctx, w.layout.Changelogs(t.number))
	if err == nil {
		t.state, err = w.restorer.acquire(ctx, t.number, ends, func(left int64) { w.statuses.restoring(t, left) })
	}
	if err == nil {
		err = w.checkConsistency(ctx, t, m)
	}
	if err == nil {
		err = w.findStarts(ctx, t, m)
	}
	return err
}

// endsOf returns the high watermarks of changelogs.
func (i *instance) endsOf(ctx context.Context, logs []client.TopicPartition) (map[client.TopicPartition]int64, error) {
	ends := map[client.TopicPartition]int64{}
	if len(logs) == 0 {
		return ends, nil
	}
	return ends, i.fetch(ctx, "the ends of the changelogs", func() error {
		rows, err := i.adm.ListOffsets(ctx, admin.Latest, logs...)
		for _, o := range rows {
			ends[o.TopicPartition] = o.Offset
		}
		return err
	})
}

// start builds a task from its committed offsets and state, and reads its inputs from there.
func (w *worker) start(t *task) {
	core, err := machine.NewTask(w.layout, t.number, t.state, t.committed, t.poison, env{w, t})
	t.core = core
	if err != nil {
		w.fail(fmt.Errorf("task %d: %w", t.number, err))
		return
	}
	for _, in := range core.Inputs {
		if old := w.inputs[in.TopicPartition]; old != nil {
			if !in.Inherit(old.Input) {
				w.fail(w.consumer.Seek(in.TopicPartition, in.Start()))
			}
			old.Input = in
			continue
		}
		w.inputs[in.TopicPartition] = &input{Input: in}
		w.fail(w.consumer.Add(consumer.Assignment{TopicPartition: in.TopicPartition, Start: in.Start()}))
	}
}

// drop stops a task. It must have no changes in the open transaction.
func (w *worker) drop(number int32) {
	i, found := w.find(number)
	if !found {
		return
	}
	t := w.tasks[i]
	w.tasks = slices.Delete(w.tasks, i, i+1)
	t.stop()
	for _, tp := range w.layout.Partitions(number) {
		if w.inputs[tp] != nil {
			delete(w.inputs, tp)
			_ = w.consumer.Remove(tp) // it fails only if the consumer is closed
		}
	}
	if t.state != nil {
		t.state.RollBack()
		w.restorer.release(number, t.state)
	}
	w.statuses.remove(t)
}

// restoreAgain restores tasks anew, if the member still has them.
func (w *worker) restoreAgain(which func(*task) bool) {
	g := w.member.Generation() // before the look at the assignment
	assigned := w.member.Assignment()
	for _, t := range slices.Clone(w.tasks) {
		if !which(t) {
			continue
		}
		w.drop(t.number)
		isTask := func(tp client.TopicPartition) bool { return tp.Partition == t.number }
		if g.ID >= 0 && slices.ContainsFunc(assigned, isTask) {
			w.add(t.number, g)
		}
	}
}
