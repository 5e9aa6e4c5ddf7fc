package run

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
)

// metrics lists the tasks of this Run for client.Metrics.
func (i *instance) metrics() (list []seam.StreamTask) {
	i.statuses.mu.Lock()
	defer i.statuses.mu.Unlock()
	for _, e := range i.statuses.tasks {
		if s := i.statuses.status(e); e.instance == i {
			list = append(list, seam.StreamTask{Application: i.layout.Plan.App, Task: s.Task, Restoring: s.Restoring,
				Lag: s.Lag, Dropped: s.Dropped, Rows: s.Rows, Bytes: s.Bytes})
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

// stillAfter is how long a task with work may go without a commit before that is a wait.
const stillAfter = 20 * time.Second

// waits lists the tasks of this Run that do not move. A restore is no wait, however long it takes.
func (i *instance) waits() (list []client.Wait) {
	i.statuses.mu.Lock()
	defer i.statuses.mu.Unlock()
	for _, e := range i.statuses.tasks {
		w, moved := e.wait, time.UnixMilli(e.movedAt)
		if w.Err == nil && time.Since(moved) >= stillAfter+i.CommitEvery {
			w = client.Wait{Since: moved, Cause: "slow", Err: errors.New("it has work, and commits nothing")}
		}
		if e.instance == i && e.running && w.Err != nil {
			w.Err = fmt.Errorf("task %d: %w", e.Task, w.Err)
			list = append(list, i.wait(w))
		}
	}
	return list
}

// unhealthyAfter is the default of max.poll.interval.ms, after which a stuck consumer is a problem, too.
const unhealthyAfter = 5 * time.Minute

// problems lists why this Run cannot work, for client.Health: it is outside its group, or none of its tasks moves.
func (i *instance) problems() (list []string) {
	for _, w := range seam.Waits(i.cl) {
		outside := w.Role == "member" && w.Group == i.app && w.Cause != "rebalance"
		if outside && time.Since(w.Since) > time.Minute {
			return []string{fmt.Sprintf("the stream application %q is outside its group: %v", i.app, w.Err)}
		}
	}

	i.statuses.mu.Lock()
	defer i.statuses.mu.Unlock()
	for _, e := range i.statuses.tasks {
		if e.instance != i {
			continue
		}
		stuck := time.Since(time.UnixMilli(e.movedAt))
		if !e.running || stuck < unhealthyAfter {
			return nil
		}
		list = append(list, fmt.Sprintf("task %d of the stream application %q has made no progress for %s: "+
			"the log's warnings say why", e.Task, i.app, stuck.Round(time.Second)))
	}
	slices.Sort(list)
	return list
}
