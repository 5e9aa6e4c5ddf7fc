package run

import (
	"fmt"
	"slices"
	"time"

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

// unhealthyAfter is the default of max.poll.interval.ms, after which a stuck consumer is a problem, too.
const unhealthyAfter = 5 * time.Minute

// problems lists the stuck or failing tasks of this Run for client.Health. A restore is no problem, however long it
// takes.
func (i *instance) problems() (list []string) {
	i.statuses.mu.Lock()
	defer i.statuses.mu.Unlock()
	for t, e := range i.statuses.tasks {
		if e.instance != i {
			continue
		}
		for _, problem := range t.retrier.Problems() {
			list = append(list, fmt.Sprintf("task %d of the stream application %q: %s", e.Task, i.layout.Plan.App, problem))
		}
		if stuck := time.Since(time.UnixMilli(e.movedAt)); e.running && stuck >= unhealthyAfter {
			list = append(list, fmt.Sprintf("task %d of the stream application %q has made no progress for %s: "+
				"the log's warnings say why", e.Task, i.layout.Plan.App, stuck.Round(time.Second)))
		}
	}
	slices.Sort(list)
	return list
}
