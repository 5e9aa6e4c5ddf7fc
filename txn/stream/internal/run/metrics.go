package run

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// metrics lists the tasks of this Run for client.Metrics.
func (i *instance) metrics() (list []seam.StreamTask) {
	i.statuses.mu.Lock()
	defer i.statuses.mu.Unlock()
	for _, e := range i.statuses.tasks {
		if s := i.statuses.status(e); e.instance == i {
			list = append(list, seam.StreamTask{Application: i.app, Task: s.Task, Restoring: s.Restoring,
				Lag: s.Lag, Dropped: s.Dropped, Rows: s.Rows, Bytes: s.Bytes, OutOfOrder: s.OutOfOrder})
		}
	}
	return list
}

// wait makes w a wait of this application.
func (i *instance) wait(w client.Wait) client.Wait {
	w.Role = "stream"
	w.Group = i.app
	w.Partition = -1
	return w
}

// patience is how long a task with work may go without a commit before that is a wait. It includes the delays that
// the program has chosen. The instance must have its layout.
func (i *instance) patience() time.Duration {
	return i.CommitEvery + time.Duration(machine.StillAfter+i.layout.Plan.ChosenDelay())*time.Millisecond
}

// waits lists the start of this Run, and its tasks that do not move. A restore moves for as long as it reads.
func (i *instance) waits() (list []client.Wait) {
	i.statuses.mu.Lock()
	defer i.statuses.mu.Unlock()
	if len(i.statuses.tasks) == 0 && !i.joined.Load() { // a start has many steps, and none of them may be long
		list = append(list, i.wait(client.Wait{}))
	}
	for _, e := range i.statuses.tasks {
		moved := time.UnixMilli(e.movedAt)
		switch {
		case e.instance != i:
		case e.wait.Err != nil:
			w := i.wait(e.wait)
			w.Err = fmt.Errorf("task %d: %w", e.Task, w.Err)
			list = append(list, w)
		case e.movedAt == 0: // another instance still runs it
		case time.Since(moved) >= i.patience():
			list = append(list, i.wait(client.Wait{Since: moved})) // the table adds what it depends on
		}
	}
	return list
}

// unhealthyAfter is the default of max.poll.interval.ms, after which a stuck consumer is a problem, too.
const unhealthyAfter = 5 * time.Minute

// problems lists why this Run cannot work, for client.Health: a call hangs, or the Run cannot join or start. A task
// that waits for the cluster or for another system is no problem, because a restart would not help.
func (i *instance) problems() []string {
	running, list := i.hungTasks()
	for _, w := range seam.Waits(i.cl) {
		outside := w.Role == "member" && w.Cause != "rebalance"
		isSlow := w.Cause == "slow" || w.Cause == "no-response" // Health's own request tells whether a broker responds
		starting := w.Role == "stream" && running == 0 && !isSlow
		cannotRun := w.Group == i.app && (outside || starting)
		if cannotRun && time.Since(w.Since) > time.Minute {
			return append(list, fmt.Sprintf("the stream application %q cannot run its tasks: %v", i.app, w.Err))
		}
	}
	return list
}

// hangs returns an error for client.Live if a call of a task has not returned.
func (i *instance) hangs() error {
	if _, hung := i.hungTasks(); len(hung) > 0 {
		return errors.New(hung[0])
	}
	return nil
}

// hungTasks counts the running tasks, and describes those in which a call has lasted for unhealthyAfter.
func (i *instance) hungTasks() (running int, hung []string) {
	i.statuses.mu.Lock()
	defer i.statuses.mu.Unlock()
	for _, e := range i.statuses.tasks {
		if e.instance != i || !e.running {
			continue
		}
		running++
		if e.hungFor >= unhealthyAfter {
			hung = append(hung, fmt.Sprintf("task %d of the stream application %q has made no progress for %s: "+
				"a call has not returned", e.Task, i.app, e.hungFor))
		}
	}
	slices.Sort(hung)
	return running, hung
}
