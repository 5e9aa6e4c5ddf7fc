package groupmember

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
)

// TaskID names a task: one partition of the sources of one Subtopology.
type TaskID struct {
	Subtopology string
	Partition   int32
}

// String is the name that Kafka Streams uses, such as "0_3".
func (id TaskID) String() string { return fmt.Sprintf("%s_%d", id.Subtopology, id.Partition) }

func (id TaskID) compare(o TaskID) int {
	return cmp.Or(cmp.Compare(id.Subtopology, o.Subtopology), cmp.Compare(id.Partition, o.Partition))
}

// TaskRole says what a member does for a task.
type TaskRole string

// The roles.
const (
	TaskActive  TaskRole = "active"  // process the records; one member at a time has this role
	TaskStandby TaskRole = "standby" // keep a copy of the state, from the changelogs
	TaskWarmup  TaskRole = "warm-up" // restore the state, to become active; Apache Kafka 4.4 assigns none
)

// Task is one period in which a member owns a task in one role. When the role changes, this Task ends and another
// begins.
type Task struct {
	ID   TaskID
	Role TaskRole
	// Topics are the sources. The task reads partition ID.Partition of each topic that has so many.
	Topics []string

	m      *StreamsMember
	ctx    context.Context
	cancel context.CancelCauseFunc

	// Protected by h.mu.
	holds         int  // running functions of Go, commits in flight, and the body of the Tasks loop
	commits       int  // those of holds that are commits
	yielded, gone bool // Tasks has yielded it; the member no longer owns it
	reported      bool
	offset, end   int64
}

// Tasks yields each task that the member gets, once. Start the work with Task.Go. The loop ends with ctx or with the member, and
// the last error says why.
func (m *StreamsMember) Tasks(ctx context.Context) iter.Seq2[*Task, error] {
	return func(yield func(*Task, error) bool) {
		for more := true; more; {
			var t *Task
			err := m.h.await(ctx, func() bool {
				if i := slices.IndexFunc(m.tasks, func(t *Task) bool { return !t.yielded }); i >= 0 {
					t = m.tasks[i]
					t.yielded = true
					t.holds++
				}
				return t != nil
			})
			if err != nil {
				yield(nil, err)
				return
			}
			func() {
				defer t.release()
				more = yield(t, nil)
			}()
		}
	}
}

// Go runs f in its own goroutine. The ctx of f ends when the member loses the task or has to give it up. Its cause is ErrRevoked,
// ErrLost, ErrFenced or ErrClosed. The group gets the task back when f has returned. So finish what you have begun, commit with
// another context, and return.
func (t *Task) Go(f func(ctx context.Context)) {
	t.m.h.change(func() { t.holds++ })
	go func() { // ends with f, whose context ends with the task
		defer t.release()
		f(t.ctx)
	}()
}

func (t *Task) release() { t.m.h.change(func() { t.holds--; t.m.reconcile() }) }

// holdForCommit reports false if the task has ended and its work has stopped. Otherwise callers whose commits overlap
// would keep the task for ever.
func (t *Task) holdForCommit() (held bool) {
	t.m.h.change(func() {
		held = t.ctx.Err() == nil || t.holds > t.commits
		if held {
			t.holds++
			t.commits++
		}
	})
	return held
}

func (t *Task) releaseCommit() {
	t.m.h.change(func() {
		t.holds--
		t.commits--
		t.m.reconcile()
	})
}

// Report gives the group the progress of the task: the sum of its offsets in the changelogs, and the sum of their ends.
// The member sends the newest numbers every streams.task.offset.interval.ms.
func (t *Task) Report(offset, end int64) {
	t.m.h.mu.Lock()
	defer t.m.h.mu.Unlock()
	t.reported = true
	t.offset = offset
	t.end = end
}

// Commit stores offsets of an active task, by topic. It retries temporary failures until ctx ends or default.api.timeout.ms has
// passed. It fails with ErrNotOwned when the member has lost the task or has given it up.
func (t *Task) Commit(ctx context.Context, byTopic map[string]Offset) error {
	h := t.m.h
	list := map[TopicPartition]offsets.Offset{}
	for topic, o := range byTopic {
		if t.Role != TaskActive || !slices.Contains(t.Topics, topic) {
			return fmt.Errorf("groupmember: %s task %s does not process topic %s: %w", t.Role, t.ID, topic, ErrNotOwned)
		}
		list[TopicPartition{Topic: topic, Partition: t.ID.Partition}] = offsets.Offset{At: o.At, Epoch: o.Epoch(), Metadata: o.Metadata, TopicID: o.topic}
	}
	if !t.holdForCommit() {
		return fmt.Errorf("groupmember: group %q: commit of task %s: %w: %w",
			h.cfg.GroupID, t.ID, ErrNotOwned, context.Cause(t.ctx))
	}
	defer t.releaseCommit()
	of := h.cl.Config()
	ctx, cancel := context.WithTimeoutCause(ctx, of.APITimeout, fmt.Errorf("%w within default.api.timeout.ms (%s)", client.ErrTimeout, of.APITimeout))
	defer cancel()
	for {
		again, err := t.commitOnce(ctx, list)
		if err == nil {
			return nil
		}
		if again {
			signal(h.wake) // the next heartbeat brings the new epoch, or ends the task
			if wait.Sleep(ctx, of.RetryBackoff) == nil {
				continue
			}
			err = fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
		return fmt.Errorf("groupmember: group %q: commit of task %s: %w", h.cfg.GroupID, t.ID, err)
	}
}

func (t *Task) commitOnce(ctx context.Context, list map[TopicPartition]offsets.Offset) (again bool, err error) {
	h := t.m.h
	h.mu.Lock()
	gone, by := t.gone, offsets.Member{ID: h.id, InstanceID: h.cfg.InstanceID, Generation: h.schedule.Epoch, Epoch: true}
	h.mu.Unlock()
	if gone {
		return false, fmt.Errorf("%w: %w", ErrNotOwned, context.Cause(t.ctx))
	}
	outcome, err := offsets.Commit(ctx, h.cl, h.cfg.GroupID, by, list)
	for _, tp := range slices.SortedFunc(maps.Keys(outcome), machine.ComparePartitions) {
		if failed := outcome[tp]; failed != nil {
			again = again || overtaken(failed) || offsets.Again(failed)
			err = errors.Join(err, fmt.Errorf("%s: %w", tp, failed))
		}
	}
	return again, err
}

// reconcile cancels the tasks that are no longer assigned, and starts the new ones. A task starts only when the
// previous one with its id has finished. Each change triggers a heartbeat. h.mu is held.
func (m *StreamsMember) reconcile() {
	running := map[TaskID]bool{}
	m.tasks = slices.DeleteFunc(m.tasks, func(t *Task) bool {
		if m.h.leaving != 0 {
			t.cancel(ErrClosed)
		} else if m.assigned[t.ID] != t.Role {
			t.cancel(ErrRevoked)
		}
		running[t.ID] = t.ctx.Err() == nil || t.holds > 0
		if !running[t.ID] {
			t.gone = true
			signal(m.h.wake)
		}
		return !running[t.ID]
	})
	for _, id := range slices.SortedFunc(maps.Keys(m.assigned), TaskID.compare) {
		if !running[id] && m.h.leaving == 0 {
			t := &Task{ID: id, Role: m.assigned[id], Topics: slices.Clone(m.reads[id.Subtopology]), m: m}
			t.ctx, t.cancel = context.WithCancelCause(context.Background())
			m.tasks = append(m.tasks, t)
			signal(m.h.wake)
		}
	}
}

func (m *StreamsMember) drop(cause error) {
	m.assigned, m.peerEpoch = nil, -1
	for _, t := range m.tasks {
		t.gone = true
		t.cancel(cause)
	}
	m.reconcile()
}

func (m *StreamsMember) drain() bool {
	m.reconcile()
	return len(m.tasks) == 0
}
