package run

import (
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// watchdog notices a step that does not return. Heartbeats go on without the worker, so nothing else would.
type watchdog struct {
	mu        sync.Mutex
	stageTask *machine.StageTask // nil between steps
	since     time.Time
	timer     *time.Timer
	stalled   bool // the member has left the group
}

// stuckEvery is how often a step that does not return is logged.
const stuckEvery = 30 * time.Second

// watch notes the stage task that is about to step.
func (w *worker) watch(st *machine.StageTask) {
	d := &w.watchdog
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stageTask == nil {
		d.since = time.Now()
		if d.timer == nil {
			d.timer = time.AfterFunc(stuckEvery, w.stuck)
		} else {
			d.timer.Reset(stuckEvery)
		}
	}
	d.stageTask = st
}

// rest ends the watch. A member that has left the group joins it again.
func (w *worker) rest() {
	d := &w.watchdog
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stageTask != nil {
		d.timer.Stop()
	}
	if d.stalled {
		w.member.Resume()
	}
	d.stageTask, d.stalled = nil, false
}

func (w *worker) stuck() {
	d := &w.watchdog
	d.mu.Lock()
	st, took := d.stageTask, time.Since(d.since).Round(time.Second)
	if st != nil {
		d.timer.Reset(stuckEvery)
		if !d.stalled && took >= w.member.Config().RebalanceTimeout {
			d.stalled = true
			w.member.Stall()
		}
	}
	stalled := d.stalled
	d.mu.Unlock()
	if st != nil {
		w.log.Warn("kafka streams: a handler has not returned, or its results cannot be written. All tasks of its worker wait",
			"inputs", st.String(), "for", took, "left_the_group", stalled)
	}
}
