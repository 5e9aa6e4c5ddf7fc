package consumer

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// StallAction says what happens when a record takes longer than MaxPollInterval.
type StallAction int8

const (
	// StallLeave leaves the group, so that others get the partitions. Run and Serve end with a *StallError. A loop or Poll
	// returns it once, and then joins the group again.
	StallLeave StallAction = iota
	// StallWarn stays in the group. The log, OnEvent and OnStall say what happened.
	StallWarn
	// StallPanic ends the program with a panic that has the stack of the slow goroutine. It cannot be recovered.
	StallPanic
)

// Stall is a record that takes too long.
type Stall struct {
	TopicPartition
	Offset  int64         // of the record, or the first that Poll returned; -1 if there is none
	For     time.Duration // so far
	Stack   string        // of the goroutine that processes it; empty if unknown
	Claimed int           // partitions that this member has
}

// String is one line, without the stack.
func (s Stall) String() string {
	if s.Offset < 0 {
		return fmt.Sprintf("the program has not requested records in %s, with %d partitions assigned", s.For.Round(time.Millisecond), s.Claimed)
	}
	return fmt.Sprintf("%s offset %d has been processed for %s", s.TopicPartition, s.Offset, s.For.Round(time.Millisecond))
}

// StallError says that the member left the group because of a stall.
type StallError struct{ Stall Stall }

// Error says which record, for how long, and what to do.
func (e *StallError) Error() string {
	return fmt.Sprintf("consumer: left the group: %s, longer than max.poll.interval.ms allows; take fewer records at a time, raise MaxPollInterval, or use StallPolicy(StallWarn)", e.Stall)
}

// Unwrap makes the error match ErrStalled, and also ErrLost, since the partitions are gone.
func (e *StallError) Unwrap() error { return ErrStalled }

// stallWatch checks periodically whether the application exceeds max.poll.interval.ms.
type stallWatch struct {
	g        *group
	limit    time.Duration
	every    time.Duration
	seen     activity  // the loop's activity at the last check
	since    time.Time // when seen last changed; zero while the loop waits for data
	reported bool
}

func init() {
	hooks.Rest = func(of any) error {
		c := of.(*Consumer)
		if c.closing.Load() {
			return ErrClosed
		}
		c.group.ticks.Add(1)
		return nil
	}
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
	var s *Stall
	var id string
	switch {
	case len(g.claims) == 0 || g.left.Load() || g.closing():
		w.since = time.Time{}
	case g.pump != nil:
		s, id = g.pump.sink.check(w, now)
	default:
		s, id = w.loop(now)
	}
	if s != nil {
		s.Claimed = len(g.claims)
	}
	g.mu.Unlock()
	if s != nil {
		s.Stack = stackOf(id)
		w.report(*s)
	}
}

// loop checks Records, Batches and Poll for a stall. It also returns the id of the stalled goroutine. g.mu is held.
func (w *stallWatch) loop(now time.Time) (*Stall, string) {
	g := w.g
	at := activity{ticks: g.ticks.Load()}
	var held *claim
	for _, c := range g.sorted() {
		if c.cell != nil && c.cell.Held() {
			at.held += c.cell.Position().Offset
			if held == nil {
				held = c
			}
		}
	}
	switch {
	case g.c.reader.Waiting():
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
	s := &Stall{Offset: -1, For: now.Sub(w.since)}
	if held != nil {
		s.TopicPartition, s.Offset = held.TopicPartition, held.cell.Done().Offset
	}
	return s, g.readerID
}

// check implements sink.
func (e *engine) check(watch *stallWatch, now time.Time) (*Stall, string) {
	watch.since = time.Time{}
	e.releaseResumed()
	e.warnHeldBack(now)
	var slowest *worker
	for w := range e.workers {
		overdue := w.claim != nil && !w.reported && now.Sub(w.since) >= watch.limit
		if overdue && (slowest == nil || w.startedBefore(slowest)) {
			slowest = w
		}
	}
	if w := slowest; w != nil {
		w.reported = true
		return &Stall{TopicPartition: w.claim.TopicPartition, Offset: w.current(), For: now.Sub(w.since)}, w.id
	}
	return nil, ""
}

// report reports a stall and applies the StallPolicy.
func (w *stallWatch) report(s Stall) {
	g := w.g
	g.note(machine.NoticeStalled, s.TopicPartition, s.String(), nil)
	if g.cfg.OnStall != nil {
		callIsolated(func() { g.cfg.OnStall(s) })
	}
	switch g.cfg.StallPolicy {
	case StallPanic:
		panic("consumer: stalled: " + s.String() + "\n\n" + s.Stack)
	case StallLeave:
		if g.standalone != nil {
			return // with manual assignment there is no group to leave
		}
		m := g.current()
		m.Stall()
		g.left.Store(true)
		g.c.driver.Report(&StallError{s}, false)
	}
}

// goroutineID returns the start of the calling goroutine's stack trace, such as "goroutine 7 ". It identifies the
// goroutine in a dump of all stacks.
func goroutineID() string {
	var buf [64]byte
	line := buf[:runtime.Stack(buf[:], false)]
	if i := bytes.IndexByte(line, '['); i > 0 {
		return string(line[:i])
	}
	return ""
}

// maxStacks limits the size of the stack dump that stackOf searches.
const maxStacks = 4 << 20

// stackOf returns the stack of a goroutine, or "" if it is not in the dump.
func stackOf(id string) string {
	if id == "" {
		return ""
	}
	buf := make([]byte, 1<<16)
	for {
		n := runtime.Stack(buf, true)
		if n < len(buf) || len(buf) >= maxStacks {
			buf = buf[:n]
			break
		}
		buf = make([]byte, 2*len(buf))
	}
	for part := range strings.SplitSeq(string(buf), "\n\n") {
		if strings.HasPrefix(part, id) {
			return part
		}
	}
	return ""
}
