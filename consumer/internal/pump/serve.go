package pump

import (
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// A Partition is a claim as the handler of Serve uses it.
type Partition[T any] interface {
	// Of returns the claim.
	Of() *claims.Claim
	// Next finishes the handler's record, and waits for the next record or error. ok is false when the loop must end.
	Next(ctx context.Context) (item T, err error, ok bool)
	// Left notes that the handler has left a loop with that ctx.
	Left(ctx context.Context)
	// Finish finishes the handler's record, and returns the offset to commit, or why the partition is gone.
	Finish() (claims.Offset, error)
}

// Serve implements Consumer.Serve.
func Serve[T any](ctx context.Context, from *Source[T], handle func(context.Context, Partition[T]) error) error {
	s := &server[T]{handle: handle}
	leave, err := s.Start(ctx, from, s)
	if err != nil {
		return err
	}
	defer leave()
	return s.Finish(s.stop(s.feed()))
}

// server is the state of one call of Serve. It is the sink of its pump, and has one goroutine for each claim.
type server[T any] struct {
	Pump[T]
	handle func(context.Context, Partition[T]) error
	shared streak.Shared[T]
}

const (
	serveBuffer = 1000 // records that may wait for one handler
	maxErrors   = 16   // errors of its partition that may wait for one handler
)

// feed moves records from the reader to their claims until the reader returns an error.
func (s *server[T]) feed() error {
	for {
		rd, failed, err := s.Group.Config.Reader.Next(s.Live, true)
		switch {
		case err != nil:
		case failed == nil:
			s.Group.Tick()
			s.Offer(rd, serveBuffer)
		case failed.Topic == "":
			err = s.EndsWith(failed)
		default:
			s.passOn(failed)
		}
		if err != nil {
			return err
		}
	}
}

// passOn gives the error of a partition to its handler.
func (s *server[T]) passOn(f *fetch.Failed) {
	err := partitionError{f, s.from.Explain(f)}
	s.Group.Mu.Lock()
	defer s.Group.Mu.Unlock()
	cl := s.Group.Claims[f.TopicPartition]
	if cl == nil {
		return
	}
	t, served := cl.Tracker.(*serveTracker[T])
	switch {
	case served && (len(t.errs) < maxErrors || f.Halted):
		t.errs = append(t.errs, err)
		t.wake()
	case s.Stopping:
		s.Group.Config.Driver.RepeatHalt(f)
	}
}

// partitionError is an error that waits for the handler of its partition.
type partitionError struct {
	failed *fetch.Failed
	err    error
}

// stop is Pump.Stop, and ends the loops of the handlers.
func (s *server[T]) stop(err error) error {
	s.Group.Mu.Lock()
	defer s.Group.Mu.Unlock()
	for _, t := range TrackersOf[*serveTracker[T]](s.Group) {
		t.wake()
	}
	return s.Stop(err)
}

func (s *server[T]) Track(cl *claims.Claim) Tracker[T] {
	t := &serveTracker[T]{s: s, more: make(chan struct{}, 1)}
	s.shared.Describe = s.from.Describe
	t.Work = streak.NewWork(cl.Done(), true, &s.shared)
	t.handling, t.cancelHandling = context.WithCancelCause(s.Ctx)
	s.Handlers.Go(t.serve) // ends with the handler, which t.handling and cl.ending signal
	return t
}

// BufferLimits divides the limit of fetching ahead among the handlers, since each of them needs records of its own.
func (s *server[T]) BufferLimits() (records, bytes int) {
	s.Group.Config.Driver.SetReaders(len(s.Group.Claims))
	return serveBuffer, s.Group.Config.Driver.Share()
}

func (s *server[T]) Check(w *claims.StallWatch, now time.Time) (found *claims.Stall, id string) {
	w.ForgetLoop()
	for _, t := range TrackersOf[*serveTracker[T]](s.Group) {
		if !s.Stopping {
			t.WarnHeldBack(now, func(machine.Job[T]) (string, error) { return t.whyHeldBack(now), nil })
		}
		if found == nil && t.hasRecord() && now.Sub(t.since) >= w.Limit {
			found = &claims.Stall{TopicPartition: t.TopicPartition, Offset: t.offset, For: now.Sub(t.since)}
			id = t.id
			t.since = now // report it again only after another limit
		}
	}
	return found, id
}

// RestHandlers resets the stall detection of the handlers of Serve. No lock is held.
func RestHandlers[T any](g *claims.Group) {
	g.Mu.Lock()
	defer g.Mu.Unlock()
	for _, t := range TrackersOf[*serveTracker[T]](g) {
		if t.hasRecord() {
			t.since = time.Now()
		}
	}
}

// serveTracker is a claim as Serve sees it. A record is done when the handler requests the next one.
type serveTracker[T any] struct {
	Buffer[T]
	s              *server[T]
	handling       context.Context // passed to the handler; ends with the claim, or with Serve
	cancelHandling context.CancelCauseFunc
	more           chan struct{} // capacity 1: wakes the handler
	interrupted    bool          // the handler has left a loop whose ctx had ended; only its goroutine uses this

	id       string // id of the handler's goroutine
	returned bool   // the handler has returned
	errs     []partitionError
	since    time.Time // when the handler got its record; zero if it has none
	seq      uint64    // of that record
	offset   int64
	taken    T // a place for that record, so that it need not be on the heap
}

func (t *serveTracker[T]) hasRecord() bool { return !t.since.IsZero() }
func (t *serveTracker[T]) Busy() bool      { return !t.returned }
func (t *serveTracker[T]) Add(list []T, bytes, _ int) {
	t.maxRecords, t.maxBytes = t.s.BufferLimits() // the number of claims may have changed
	t.Work.Add(list, bytes, false)
	t.wake()
}

func (t *serveTracker[T]) Drain() {
	t.Buffer.Drain()
	t.wake()
}

func (t *serveTracker[T]) Status() claims.Status {
	s := t.Buffer.Status()
	s.InHand = t.since
	s.Resting = t.returned
	s.Unread = t.refusing
	return s
}

func (t *serveTracker[T]) Reset() {
	t.Buffer.Reset()
	t.errs = nil
	t.wake()
}

func (t *serveTracker[T]) Close(cause error) {
	t.Buffer.Close(cause)
	for _, e := range t.errs {
		t.Group.Config.Driver.RepeatHalt(e.failed)
	}
	t.errs = nil
	t.cancelHandling(cause)
}

func (t *serveTracker[T]) wake() {
	select {
	case t.more <- struct{}{}:
	default:
	}
}

func (t *serveTracker[T]) whyHeldBack(now time.Time) string {
	if t.hasRecord() && now.Sub(t.since) >= t.s.HangsAfter() {
		return HandlerHangs
	}
	return ""
}

// serve is the goroutine of the handler.
func (t *serveTracker[T]) serve() {
	g := t.s.Group
	g.Mu.Lock() // also waits until the pump has attached t
	t.id = goroutine.ID()
	g.Mu.Unlock()
	err := fmt.Errorf("consumer: %s: %w", t.TopicPartition, ErrNoReturn) // kept if the handler calls runtime.Goexit
	defer func() {
		if t.ended(err) {
			g.Config.Client.Logger().Warn("kafka consumer: a handler of Serve has returned nil, so its partition is not read "+
				"until it is assigned again", "group", g.Config.ID, "topic", t.Topic, "partition", t.Partition)
		}
	}()
	err = t.s.handle(t.handling, t)
}

// ended applies the result of the handler, and reports whether that leaves the partition unread.
func (t *serveTracker[T]) ended(err error) (unread bool) {
	t.Group.Mu.Lock()
	defer t.Group.Mu.Unlock()
	wanted := t.Reading() && t.handling.Err() == nil && t.s.Ctx.Err() == nil // a parent ends before its children
	if err == nil && wanted && !t.interrupted {
		t.finish()
	}
	t.returned = true
	t.since = time.Time{}
	if err != nil && wanted {
		t.s.Fail(err)
	} else if wanted && !t.s.Stopping {
		t.refuse()
	}
	t.Group.WakeDrains()
	return t.refusing
}

// Next implements partition. No lock is held.
func (t *serveTracker[T]) Next(ctx context.Context) (item T, err error, ok bool) {
	g, s := t.Group, t.s
	for {
		g.Mu.Lock()
		t.finish()
		over := s.Ctx.Err() != nil
		stopped := s.Stopping && (len(t.errs) == 0 || over)
		switch {
		case !t.Reading() || ctx.Err() != nil || stopped:
			g.Mu.Unlock()
			if over {
				<-t.handling.Done() // so that the handler finds the cause in its ctx after the loop
			}
			return item, nil, false
		case len(t.errs) > 0:
			err = t.errs[0].err
			t.errs = t.errs[1:]
			g.Mu.Unlock()
			return item, err, true
		}
		if job, ok := t.Work.Take(); ok {
			t.taken = job.Item
			t.seq, t.offset = job.Seq, s.from.offsetOf(&t.taken)
			t.since = time.Now()
			g.Mu.Unlock()
			return job.Item, nil, true
		}
		g.Mu.Unlock()
		select {
		case <-t.more:
		case <-ctx.Done():
		}
	}
}

// finish marks the handler's record as done.
func (t *serveTracker[T]) finish() {
	if !t.hasRecord() {
		return
	}
	t.Group.Tick()
	if !t.head.since.IsZero() && t.head.seq == t.seq { // only a record that a check has seen can have been slow
		t.s.Longest = max(t.s.Longest, time.Since(t.since))
	}
	if t.Active() {
		t.Work.Finish(t.seq)
		t.UpdateThrottle()
	}
	var none T
	t.taken = none
	t.since = time.Time{}
	if t.from.UntilEnd {
		t.Group.Config.Driver.WakeReader()
	}
}

// Finish implements partition. No lock is held.
func (t *serveTracker[T]) Finish() (claims.Offset, error) {
	t.Group.Mu.Lock()
	t.finish()
	at := t.Done()
	offset := t.Incarnation.Offset(at)
	t.Group.Mu.Unlock()
	return offset, t.GoneErr()
}

func (t *serveTracker[T]) Of() *claims.Claim        { return t.Claim }
func (t *serveTracker[T]) Left(ctx context.Context) { t.interrupted = ctx.Err() != nil }
