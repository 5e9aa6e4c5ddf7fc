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

// server is the state of one call of Serve. It is the sink of its pump, and has one goroutine for each claim.
type server struct {
	pump
	handle func(context.Context, *Claim) error
	shared streak.Shared[Record]
}

const (
	serveBuffer = 1000 // records that may wait for one handler
	maxErrors   = 16   // errors of its partition that may wait for one handler
)

// feed moves records from the reader to their claims until the reader returns an error.
func (s *server) feed() error {
	for {
		rd, failed, err := s.c.reader.Next(s.live, true)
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
func (s *server) passOn(f *fetch.Failed) {
	err := s.c.partitionError(f)
	s.g.Mu.Lock()
	defer s.g.Mu.Unlock()
	cl := s.g.Claims[f.TopicPartition]
	if cl == nil {
		return
	}
	if t, ok := cl.Tracker.(*serveTracker); ok && len(t.errs) < maxErrors {
		t.errs = append(t.errs, err)
		t.wake()
	}
}

func (s *server) wakeAll() {
	for _, t := range trackersOf[*serveTracker](s.g) {
		t.wake()
	}
}

func (s *server) track(cl *claims.Claim) bufferTracker {
	t := &serveTracker{s: s, more: make(chan struct{}, 1)}
	s.shared.Describe = describeRecord
	t.work = streak.NewWork(cl.Done(), true, &s.shared)
	t.handling, t.cancelHandling = context.WithCancelCause(s.ctx)
	s.handlers.Go(t.serve) // ends with the handler, which t.handling and cl.ending signal
	return t
}

// bufferLimits divides the limit of fetching ahead among the handlers, since each of them needs records of its own.
func (s *server) bufferLimits() (records, bytes int) {
	s.c.driver.SetReaders(len(s.g.Claims))
	return serveBuffer, s.c.driver.Share()
}

func (s *server) check(w *claims.StallWatch, now time.Time) (found *claims.Stall, id string) {
	w.ForgetLoop()
	for _, t := range trackersOf[*serveTracker](s.g) {
		if !s.stopping {
			t.warnHeldBack(s.c, now, func(machine.Job[Record]) (string, error) { return t.whyHeldBack(now), nil })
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
func restHandlers(g *claims.Group) {
	g.Mu.Lock()
	defer g.Mu.Unlock()
	for _, t := range trackersOf[*serveTracker](g) {
		if t.hasRecord() {
			t.since = time.Now()
		}
	}
}

// serveTracker is a claim as Serve sees it. A record is done when the handler requests the next one.
type serveTracker struct {
	buffer
	s              *server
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
}

func (t *serveTracker) hasRecord() bool { return !t.since.IsZero() }
func (t *serveTracker) Busy() bool      { return !t.returned }
func (t *serveTracker) add(list []Record, bytes, _ int) {
	t.maxRecords, t.maxBytes = t.s.bufferLimits() // the number of claims may have changed
	t.work.Add(list, bytes, false)
	t.wake()
}

func (t *serveTracker) Drain() {
	t.buffer.Drain()
	t.wake()
}

func (t *serveTracker) Status() claims.Status {
	s := t.buffer.Status()
	s.InHand = t.since
	s.Resting = t.returned
	s.Unread = t.refusing
	return s
}

func (t *serveTracker) Reset() {
	t.buffer.Reset()
	t.errs = nil
	t.wake()
}

func (t *serveTracker) Close(cause error) {
	t.buffer.Close(cause)
	t.cancelHandling(cause)
}

func (t *serveTracker) wake() {
	select {
	case t.more <- struct{}{}:
	default:
	}
}

func (t *serveTracker) whyHeldBack(now time.Time) string {
	if t.hasRecord() && now.Sub(t.since) >= t.s.hangsAfter() {
		return handlerHangs
	}
	return ""
}

// serve is the goroutine of the handler.
func (t *serveTracker) serve() {
	g := t.s.g
	g.Mu.Lock() // also waits until the pump has attached t
	t.id = goroutine.ID()
	g.Mu.Unlock()
	err := fmt.Errorf("consumer: %s: %w", t.TopicPartition, errNoReturn) // kept if the handler calls runtime.Goexit
	defer func() {
		if t.ended(err) {
			t.c.cl.Logger().Warn("kafka consumer: a handler of Serve has returned nil, so its partition is not read "+
				"until it is assigned again", "group", g.Config.ID, "topic", t.Topic, "partition", t.Partition)
		}
	}()
	err = t.s.handle(t.handling, &Claim{t})
}

// ended applies the result of the handler, and reports whether that leaves the partition unread.
func (t *serveTracker) ended(err error) (unread bool) {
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

// next waits for the partition's next record or error. It returns false when the loop must end. No lock is held.
func (t *serveTracker) next(ctx context.Context) (Record, error, bool) {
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
			return Record{}, nil, false
		case len(t.errs) > 0:
			err := t.errs[0]
			t.errs = t.errs[1:]
			g.Mu.Unlock()
			return noRecord(t.TopicPartition), err, true
		}
		if job, ok := t.work.Take(); ok {
			t.seq, t.offset = job.Seq, job.Item.Offset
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
func (t *serveTracker) finish() {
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
	t.since = time.Time{}
	if t.c.cfg.UntilEnd {
		t.c.driver.WakeReader()
	}
}

// finishAndLocate marks the handler's record as done, and returns the offset to commit. No lock is held.
func (t *serveTracker) finishAndLocate() (Offset, error) {
	t.Group.Mu.Lock()
	t.finish()
	at := t.Done()
	offset := t.Incarnation.Offset(at)
	t.Group.Mu.Unlock()
	return offset, t.GoneErr()
}
