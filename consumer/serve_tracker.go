package consumer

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

// A partition is a claim as the handler of Serve uses it.
type partition[T any] interface {
	// Of returns the claim.
	Of() *claims.Claim
	// Next finishes the handler's record, and waits for the next record or error. ok is false when the loop must end.
	Next(ctx context.Context) (item T, err error, ok bool)
	// Left notes that the handler has left a loop with that ctx.
	Left(ctx context.Context)
	// Finish finishes the handler's record, and returns the offset to commit, or why the partition is gone.
	Finish() (claims.Offset, error)
}

// serve implements Consumer.Serve.
func serve[T any](ctx context.Context, from *pumpSource[T], handle func(context.Context, partition[T]) error) error {
	s := &server[T]{handle: handle}
	leave, err := s.start(ctx, from, s)
	if err != nil {
		return err
	}
	defer leave()
	return s.finish(s.stop(s.feed(), s.wakeAll))
}

// server is the state of one call of Serve. It is the sink of its pump, and has one goroutine for each claim.
type server[T any] struct {
	pump[T]
	handle func(context.Context, partition[T]) error
	shared streak.Shared[T]
}

const (
	serveBuffer = 1000 // records that may wait for one handler
	maxErrors   = 16   // errors of its partition that may wait for one handler
)

// feed moves records from the reader to their claims until the reader returns an error.
func (s *server[T]) feed() error {
	for {
		rd, failed, err := s.g.Config.Reader.Next(s.live, true)
		switch {
		case err != nil:
		case failed == nil:
			s.g.Ticks.Add(1)
			s.offer(rd, serveBuffer)
		case failed.Topic == "":
			err = s.logOrEnd(failed)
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
	err := s.from.Explain(f)
	s.g.Mu.Lock()
	defer s.g.Mu.Unlock()
	cl := s.g.Claims[f.TopicPartition]
	if cl == nil {
		return
	}
	if t, ok := cl.Tracker.(*serveTracker[T]); ok && len(t.errs) < maxErrors {
		t.errs = append(t.errs, err)
		t.wake()
	}
}

func (s *server[T]) wakeAll() {
	for _, t := range trackersOf[*serveTracker[T]](s.g) {
		t.wake()
	}
}

func (s *server[T]) track(cl *claims.Claim) bufferTracker[T] {
	t := &serveTracker[T]{s: s, more: make(chan struct{}, 1)}
	s.shared.Describe = s.from.Describe
	t.work = streak.NewWork(cl.Done(), true, &s.shared)
	t.handling, t.cancelHandling = context.WithCancelCause(s.ctx)
	s.handlers.Go(t.serve) // ends with the handler, which t.handling and cl.ending signal
	return t
}

// bufferLimits divides the limit of fetching ahead among the handlers, since each of them needs records of its own.
func (s *server[T]) bufferLimits() (records, bytes int) {
	s.g.Config.Driver.SetReaders(len(s.g.Claims))
	return serveBuffer, s.g.Config.Driver.Share()
}

func (s *server[T]) check(w *claims.StallWatch, now time.Time) (found *claims.Stall, id string) {
	w.ForgetLoop()
	for _, t := range trackersOf[*serveTracker[T]](s.g) {
		if !s.stopping {
			t.warnHeldBack(now, func(machine.Job[T]) (string, error) { return t.whyHeldBack(now), nil })
		}
		if found == nil && t.hasRecord() && now.Sub(t.since) >= w.Limit {
			found = &claims.Stall{TopicPartition: t.TopicPartition, Offset: t.offset, For: now.Sub(t.since)}
			id = t.id
			t.since = now // report it again only after another limit
		}
	}
	return found, id
}

// restHandlers resets the stall detection of the handlers of Serve. No lock is held.
func restHandlers[T any](g *claims.Group) {
	g.Mu.Lock()
	defer g.Mu.Unlock()
	for _, t := range trackersOf[*serveTracker[T]](g) {
		if t.hasRecord() {
			t.since = time.Now()
		}
	}
}

// serveTracker is a claim as Serve sees it. A record is done when the handler requests the next one.
type serveTracker[T any] struct {
	buffer[T]
	s              *server[T]
	handling       context.Context // passed to the handler; ends with the claim, or with Serve
	cancelHandling context.CancelCauseFunc
	more           chan struct{} // capacity 1: wakes the handler
	interrupted    bool          // the handler has left a loop whose ctx had ended; only its goroutine uses this

	id       string    // id of the handler's goroutine
	returned bool      // the handler has returned
	errs     []error   // errors of the partition that the handler has yet to get
	since    time.Time // when the handler got its record; zero if it has none
	seq      uint64    // of that record
	offset   int64
	taken    T // a place for that record, so that it need not be on the heap
}

func (t *serveTracker[T]) hasRecord() bool { return !t.since.IsZero() }
func (t *serveTracker[T]) Busy() bool      { return !t.returned }
func (t *serveTracker[T]) add(list []T, bytes, _ int) {
	t.maxRecords, t.maxBytes = t.s.bufferLimits() // the number of claims may have changed
	t.work.Add(list, bytes, false)
	t.wake()
}

func (t *serveTracker[T]) Drain() {
	t.buffer.Drain()
	t.wake()
}

func (t *serveTracker[T]) Status() claims.Status {
	s := t.buffer.Status()
	s.InHand = t.since
	s.Resting = t.returned
	s.Unread = t.refusing
	return s
}

func (t *serveTracker[T]) Reset() {
	t.buffer.Reset()
	t.errs = nil
	t.wake()
}

func (t *serveTracker[T]) Close(cause error) {
	t.buffer.Close(cause)
	t.cancelHandling(cause)
}

func (t *serveTracker[T]) wake() {
	select {
	case t.more <- struct{}{}:
	default:
	}
}

func (t *serveTracker[T]) whyHeldBack(now time.Time) string {
	if t.hasRecord() && now.Sub(t.since) >= t.s.hangsAfter() {
		return handlerHangs
	}
	return ""
}

// serve is the goroutine of the handler.
func (t *serveTracker[T]) serve() {
	g := t.s.g
	g.Mu.Lock() // also waits until the pump has attached t
	t.id = goroutine.ID()
	g.Mu.Unlock()
	err := fmt.Errorf("consumer: %s: %w", t.TopicPartition, errNoReturn) // kept if the handler calls runtime.Goexit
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
	wanted := t.Reading() && t.handling.Err() == nil && t.s.ctx.Err() == nil // a parent ends before its children
	if err == nil && wanted && !t.interrupted {
		t.finish()
	}
	t.returned = true
	t.since = time.Time{}
	if err != nil && wanted {
		t.s.fail(err)
	} else if wanted && !t.s.stopping {
		t.refuse()
	}
	t.Group.Changed.Notify()
	return t.refusing
}

// Next implements partition. No lock is held.
func (t *serveTracker[T]) Next(ctx context.Context) (item T, err error, ok bool) {
	g, s := t.Group, t.s
	for {
		g.Mu.Lock()
		t.finish()
		over := s.ctx.Err() != nil
		stopped := s.stopping && (len(t.errs) == 0 || over)
		switch {
		case !t.Reading() || ctx.Err() != nil || stopped:
			g.Mu.Unlock()
			if over {
				<-t.handling.Done() // so that the handler finds the cause in its ctx after the loop
			}
			return item, nil, false
		case len(t.errs) > 0:
			err = t.errs[0]
			t.errs = t.errs[1:]
			g.Mu.Unlock()
			return item, err, true
		}
		if job, ok := t.work.Take(); ok {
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
	t.Group.Ticks.Add(1)
	if !t.head.since.IsZero() && t.head.seq == t.seq { // only a record that a check has seen can have been slow
		t.s.longest = max(t.s.longest, time.Since(t.since))
	}
	if t.active() {
		t.work.Finish(t.seq)
		t.updateThrottle()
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
