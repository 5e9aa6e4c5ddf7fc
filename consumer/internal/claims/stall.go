package claims

import (
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
)

// Stall is the consumer's Stall, which documents it.
type Stall struct {
	TopicPartition
	Offset  int64
	For     time.Duration
	Stack   string
	Claimed int
}

// StallWatch checks periodically whether the application exceeds max.poll.interval.ms.
type StallWatch struct {
	g        *Group
	Limit    time.Duration
	seen     activity  // the loop's activity at the last check
	since    time.Time // when seen last changed; zero while the loop waits for data
	reported bool
}

// activity is a fingerprint that changes whenever the reading loop makes progress.
type activity struct{ ticks, positions int64 }

// check checks for a record that has been in progress for too long, and applies the StallPolicy.
func (w *StallWatch) check() {
	if s, id := w.findStall(time.Now()); s != nil {
		s.Stack = goroutine.Stack(id)
		w.onStall(*s)
	}
}

// findStall returns a record that has been in progress for too long, if any, and the id of its goroutine.
func (w *StallWatch) findStall(now time.Time) (s *Stall, id string) {
	g := w.g
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case len(g.claims) == 0 || g.left.Load() || g.closing():
		w.ForgetLoop()
	case g.pump != nil:
		s, id = g.pump.Check(w, now)
	default:
		s, id = w.Loop(now)
	}
	if s != nil {
		s.Claimed = len(g.claims)
	}
	return s, id
}

// Loop checks Records, Batches and Poll for a stall. It also returns the id of the stalled goroutine. g.mu is held.
func (w *StallWatch) Loop(now time.Time) (*Stall, string) {
	g := w.g
	at := activity{ticks: g.ticks.Load()}
	var firstInProgress *Claim
	for _, cl := range g.sorted() {
		if cl.Cell != nil && cl.Cell.InProgress() {
			at.positions += cl.Cell.Position().Offset
			if firstInProgress == nil {
				firstInProgress = cl
			}
		}
	}

	switch {
	case g.Config.Reader.Waiting():
		w.since = time.Time{}
		return nil, ""
	case at != w.seen || w.since.IsZero():
		w.seen = at
		w.since = now
		w.reported = false
		return nil, ""
	case w.reported || now.Sub(w.since) < w.Limit:
		return nil, ""
	}

	w.reported = true
	s := &Stall{Offset: -1, For: now.Sub(w.since)}
	if firstInProgress != nil {
		s.TopicPartition, s.Offset = firstInProgress.TopicPartition, firstInProgress.Cell.Done().Offset
	}
	return s, g.readerID
}

// ForgetLoop makes the next call of Loop begin anew.
func (w *StallWatch) ForgetLoop() { w.since = time.Time{} }

// onStall reports a stall, and leaves the group if the policy says so.
func (w *StallWatch) onStall(s Stall) {
	g := w.g
	err := g.Config.OnStall(s)
	if err == nil || g.Manual() { // with manual assignment there is no group to leave
		return
	}
	g.SetReadErr(err)
	g.current().Stall()
	g.left.Store(true)
	g.Config.Driver.Report(TopicPartition{}, err)
}
