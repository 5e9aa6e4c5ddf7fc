package consumer

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// This file has what Run and RunBatches do while another system is down. The caller holds g.Mu.

// followOutage starts, extends or ends an outage, according to the outcome of a handler call. The engine of the retry
// topics has an outage of its own, so its consumer keeps the state, and only the events go to the application's.
func (e *engine) followOutage(tp TopicPartition, probe bool, o *outcome) {
	if probe {
		e.probing = false
	}
	switch {
	case o.Down != nil:
		e.streaks.cutAll()
		e.suspected, e.downAt = o.Suspected, tp
		if now := time.Now(); e.outage.Failed(now, probe, o.Delay) {
			e.c.progress.BeginOutage(now.Add(-e.outage.Age(now)))
			e.owner.noteOutage(tp, e.outage.Age(now), o.Down)
		}
	case probe && o.Conclusive:
		e.endOutage(tp)
	}
}

func (e *engine) endOutage(tp TopicPartition) {
	e.c.progress.EndOutage()
	e.owner.noteOutageEnded(tp, e.outage.Age(time.Now()))
	e.outage = retry.Outage{}
	e.retryQueue = append(e.retryQueue, e.parked...)
	e.parked = nil
}

// dropStaleOutage ends an outage for which no record waits any more, as after a Seek. No probe would end it.
func (e *engine) dropStaleOutage() {
	e.parked = slices.DeleteFunc(e.parked, func(u *unit) bool { return !u.prune() })
	waits := e.probing || len(e.parked)+len(e.retryQueue)+len(e.runQueue)+len(e.held) > 0
	if e.outage.On() && !waits {
		e.endOutage(e.downAt)
	}
}

// takeSuspect fills u with the record that probes a suspected outage. Those that have failed may all be bad, so it
// parks all records that could start, and chooses among them.
func (e *engine) takeSuspect(u *unit) {
	e.parked, e.retryQueue = append(e.parked, e.retryQueue...), nil
	for len(e.runQueue) > 0 {
		fresh := &unit{}
		if e.batch != nil {
			e.gather(fresh)
		} else {
			e.takeOne(fresh)
		}
		e.parked = append(e.parked, fresh)
	}
	e.parked = slices.DeleteFunc(e.parked, func(p *unit) bool {
		e.holdPaused(p)
		return !p.prune()
	})
	var list []*retry.Suspect
	seen := map[any]bool{}
	for _, p := range e.parked {
		for i := range p.jobs {
			if key := p.jobs[i].key(); key == nil || !seen[key] {
				seen[key], list = true, append(list, &p.jobs[i].Suspect)
			}
		}
	}
	if len(list) == 0 {
		return
	}
	_, due := e.retrier.Suspicion()
	turn := retry.NextProbe(list, due).Turn
	for _, p := range e.parked {
		if i := slices.IndexFunc(p.jobs, func(j job) bool { return j.Turn == turn }); i >= 0 {
			p.jobs[i].alone = true
			*u = *p.splitOffAlone()[0]
		}
	}
	e.parked = slices.DeleteFunc(e.parked, func(p *unit) bool { return len(p.jobs) == 0 })
}

func (c *Consumer) noteOutage(tp TopicPartition, age time.Duration, err error) {
	c.note(machine.NoticeOutage, tp, fmt.Sprintf("down for %s; no attempt is counted", age.Round(time.Second)), err)
}

func (c *Consumer) noteOutageEnded(tp TopicPartition, age time.Duration) {
	c.note(machine.NoticeOutageEnded, tp, fmt.Sprintf("it was down for %s", age.Round(time.Millisecond)), nil)
}
