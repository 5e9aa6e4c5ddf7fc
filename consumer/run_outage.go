package consumer

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/dispatch"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// followOutage applies the outcome of a handler call to the outage. g.Mu is held.
func (e *engine) followOutage(now time.Time, u *unit, o *outcome) {
	tp := trackerOf(&u.Jobs[0]).TopicPartition
	if o.Down != nil {
		e.streaks.cutAll(now)
		e.downAt = tp
	}
	e.reportOutage(now, tp, e.queue.FollowOutage(now, u, &o.Summary), o.Down)
}

// DropStale ends an outage for which no record waits any more. The pump calls it, too. g.Mu is held.
func (e *engine) DropStale(now time.Time) {
	e.reportOutage(now, e.downAt, e.queue.DropStaleOutage(now), nil)
}

// reportOutage reports news of the outage. The engine of the retry topics has an outage of its own, so its consumer
// keeps the state, and only the events go to the application's.
func (e *engine) reportOutage(now time.Time, tp TopicPartition, news dispatch.OutageNews, err error) {
	switch {
	case news.Lasts:
		e.c.progress.BeginOutage(now.Add(-news.Age), err)
		e.owner.noteOutage(tp, news.Age, err)
	case news.Ended:
		e.c.progress.EndOutage()
		if r := e.c.retries.Load(); r != nil {
			r.progress.Excuse() // it may have waited for the memory or the workers of the parked records
		}
		e.owner.noteOutageEnded(tp, news.Age)
	}
}

func (c *Consumer) noteOutage(tp TopicPartition, age time.Duration, err error) {
	c.note(machine.NoticeOutage, tp, fmt.Sprintf("down for %s; no attempt is counted", age.Round(time.Second)), err)
}

func (c *Consumer) noteOutageEnded(tp TopicPartition, age time.Duration) {
	c.note(machine.NoticeOutageEnded, tp, fmt.Sprintf("it was down for %s", age.Round(time.Millisecond)), nil)
}
