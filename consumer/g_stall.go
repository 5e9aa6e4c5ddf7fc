package consumer

import (
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
)

// stall is the consumer's Stall, which documents it.
type stall struct {
	TopicPartition
	Offset  int64
	For     time.Duration
	Stack   string
	Claimed int
}

// stallWatch checks periodically whether the application exceeds max.poll.interval.ms.
type stallWatch struct {
	g        *group
	limit    time.Duration
	every    time.Duration
	seen     activity  // the loop's activity at the last check
	since    time.Time // when seen last changed; zero while the loop waits for data
	reported bool
}

// activity is a fingerprint that changes whenever the reading loop makes progress.
type activity struct{ ticks, held int64 }

func newStallWatch(g *group) *stallWatch {
	limit := g.cfg.MaxPollInterval
	return &stallWatch{g: g, limit: limit, every: min(max(limit/20, time.Millisecond), 5*time.Second)}
}

// check checks for a record that has been in progress for too long, and applies the StallPolicy.
func (w *stallWatch) check(now time.Time) {
	g := w.g
	g.mu.Lock()
	var s *stall
	var id string
	switch {
	case len(g.claims) == 0 || g.left.Load() || g.closing():
		w.since = time.Time{}
	case g.feeder != nil:
		s, id = g.feeder.Check(w, now)
	default:
		s, id = w.loop(now)
	}
	if s != nil {
		s.Claimed = len(g.claims)
	}
	g.mu.Unlock()
	if s != nil {
		s.Stack = goroutine.Stack(id)
		g.onStall(*s)
	}
}

// loop checks Records, Batches and Poll for a stall. It also returns the id of the stalled goroutine. g.mu is held.
func (w *stallWatch) loop(now time.Time) (*stall, string) {
	g := w.g
	at := activity{ticks: g.ticks.Load()}
	var held *claim
	for _, cl := range g.sorted() {
		if cl.cell != nil && cl.cell.Held() {
			at.held += cl.cell.Position().Offset
			if held == nil {
				held = cl
			}
		}
	}
	switch {
	case g.cfg.Reader.Waiting():
		w.since = time.Time{}
		return nil, ""
	case at != w.seen || w.since.IsZero():
		w.seen = at
		w.since = now
		w.reported = false
		return nil, ""
	case w.reported || now.Sub(w.since) < w.limit:
		return nil, ""
	}
	w.reported = true
	s := &stall{Offset: -1, For: now.Sub(w.since)}
	if held != nil {
		s.TopicPartition, s.Offset = held.TopicPartition, held.cell.Done().Offset
	}
	return s, g.readerID
}

// forgetLoop makes the next call of loop begin anew.
func (w *stallWatch) forgetLoop() { w.since = time.Time{} }

// onStall reports a stall, and leaves the group if the policy says so.
func (g *group) onStall(s stall) {
	err := g.cfg.OnStall(s)
	if err == nil || g.manual() { // with manual assignment there is no group to leave
		return
	}
	g.current().Stall()
	g.left.Store(true)
	g.cfg.Driver.Report(err, false)
}
