package run

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// watchdog notices a step that does not return. Heartbeats continue without the worker, so nothing else would.
type watchdog struct {
	mu        sync.Mutex
	task      *task
	stageTask *machine.StageTask // nil between steps
	since     time.Time
	timer     *time.Timer
	stalled   bool // the member has left the group
	work      *seam.Work

	writing atomic.Bool // the step is in a call of the transaction, which may wait for the cluster
}

// stuckEvery is how often a step that does not return is checked.
const stuckEvery = 10 * time.Second

// watch notes the stage task that is about to step.
func (w *worker) watch(t *task, st *machine.StageTask) {
	d := &w.watchdog
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stageTask == nil {
		d.since = time.Now()
		if d.timer == nil {
			d.work = seam.Track(w.cl, w.wait(client.Wait{Cause: "processing"}))
			d.timer = time.AfterFunc(stuckEvery, w.stuck)
		} else {
			d.timer.Reset(stuckEvery)
		}
	}
	d.task = t
	d.stageTask = st
}

// rest ends the watch. A member that has left the group joins it again.
func (w *worker) rest() {
	d := &w.watchdog
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stageTask != nil {
		d.timer.Stop()
		d.work.Moved()
	}
	if d.stalled {
		w.member.Resume()
	}
	d.stageTask, d.stalled = nil, false
}

func (w *worker) stuck() {
	d := &w.watchdog
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stageTask == nil {
		return
	}
	d.timer.Reset(stuckEvery)

	took := time.Since(d.since).Round(time.Second)
	if !d.writing.Load() {
		w.statuses.update(d.task, func(e *entry) { e.hungFor = took })
	}
	if !d.stalled && took >= w.member.Config().RebalanceTimeout {
		d.stalled = true
		w.member.Stall()
	}
	d.work.Waiting(fmt.Errorf("a handler has not returned for %s, or its results cannot be written. All tasks of its "+
		"worker wait; inputs=%q left_the_group=%t", took, d.stageTask.String(), d.stalled))
}
