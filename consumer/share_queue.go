package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
	memberseam "github.com/ottla-kafka/ottla/groupmember/seam"
	"github.com/ottla-kafka/ottla/wire/compress"
)

// A queue is the consumer of a share group (KIP-932). It has one shareSession, with its own goroutine, for each broker
// that leads one of its partitions. close ends them all.
//
//	ShareMember ──partitions──► shareSession (one for each leader) ──records──► ready ──take──► shareReader
//	                                 ▲                                                              │
//	                                 └──────────────────────acknowledgements────────────────────────┘
type queue struct {
	c      *Consumer
	group  string
	grows  bool            // fetches may be larger than max.poll.records
	ctx    context.Context // ends with close
	cancel context.CancelCauseFunc
	work   seam.Goroutines

	// Set by join.
	member  *groupmember.ShareMember
	lane    seam.Purpose // dedicated connections: a broker releases records when their connection closes
	free    func()
	unwatch func() // stops the callbacks for metadata changes

	mu          sync.Mutex // also protects the sessions, acquired records and readers
	changed     wait.Signal
	closing     bool  // no more records are delivered
	ending      bool  // the sessions send their last acknowledgements
	err         error // why nothing can be read any more; see recover
	errReturned bool  // a reader has returned err to the application
	sessions    []*shareSession
	ready       []fetchedSet // acquired records that wait for a reader
	spares      [][]Record
	resting     int // sessions without a request in flight
	waiting     int // number of records in ready
	readers     []*shareReader
	idle        int       // readers that wait for records
	taken       time.Time // when a reader last took a record
	pace        machine.Pace
	lock        time.Duration // duration of the acquisition lock
	watch       *time.Timer   // calls keepLocks
	watchAt     time.Time     // when watch fires; zero if it is not set
	refused     []error       // failed acknowledgements, for Confirm or Close
}

func newQueue(c *Consumer) *queue {
	q := &queue{c: c, group: c.cfg.ShareGroup, lock: 30 * time.Second}
	q.grows = c.cfg.Group.AcquireMode == "auto" && c.cfg.MaxPollRecords == DefaultConfig().MaxPollRecords
	q.ctx, q.cancel = context.WithCancelCause(context.Background())
	return q
}

// join joins the share group, unless it has joined already. q.mu is held.
func (q *queue) join() error {
	if q.closing {
		return ErrClosed
	}
	if q.member != nil {
		return nil
	}
	if err := q.start(); err != nil {
		return err
	}
	q.lane, q.free = seam.Lane(q.c.cl, seam.Fetch)
	q.unwatch = seam.OnTopology(q.c.cl, func(*client.Topology) { q.assignSessions() })
	q.work.Go(q.warnIfAtEnd) // ends with q.ctx
	return nil
}

// start starts a member. q.mu is held.
func (q *queue) start() error {
	topics := q.c.subscribed.Load().Topics
	m, err := groupmember.StartShare(q.c.cl, groupmember.Group(q.group), groupmember.Topics(topics...), groupmember.Rack(q.c.cfg.Rack), memberseam.Owned)
	if err != nil {
		return err
	}
	q.member = m
	q.work.Go(func() { // ends with the member or q.ctx
		var had int
		for parts, err := range m.Assignments(q.ctx) {
			if err == nil && len(parts) < had {
				q.c.cl.RefreshMetadata() // the topic may have been deleted, and no fetch will report that now
			}
			had = len(parts)
			q.assignSessions()
			q.mu.Lock()
			if err != nil && q.member == m {
				q.fail(err)
			}
			q.mu.Unlock()
		}
	})
	return nil
}

// recover clears the error that ended all readers, so that a new call can try again. A corrupt batch stays final,
// because each fetch would raise its delivery count. q.mu is held.
func (q *queue) recover() error {
	if !q.errReturned || len(q.readers) > 0 || errors.As(q.err, new(*CorruptError)) {
		return nil
	}
	q.err, q.errReturned = nil, false
	if q.member.Context().Err() != nil {
		return q.start() // the new member has a new id, so the share sessions restart
	}
	return nil
}

func (q *queue) subscribe(topics []string) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if err := q.join(); err != nil {
		return err
	}
	q.c.warnIfMissing(topics)
	err := q.member.Subscribe(topics...)
	if err == nil {
		q.c.subscribed.Store(listing(slices.Clone(topics)))
	}
	return err
}

func (q *queue) membership() Membership {
	q.mu.Lock()
	defer q.mu.Unlock()
	m := Membership{Group: q.group, Generation: groupmember.Generation{ID: -1}}
	if q.member != nil {
		m.Generation.MemberID = q.member.ID()
	}
	return m
}

// fail ends all readers with err. q.mu is held.
func (q *queue) fail(err error) {
	q.err = cmp.Or(q.err, fmt.Errorf("consumer: %w", err))
	q.changed.Notify()
}

// assignSessions moves each assigned partition to the share session of its leader.
func (q *queue) assignSessions() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closing {
		return
	}
	for _, s := range q.sessions {
		for _, p := range s.parts {
			p.wanted = false
		}
	}
	assigned, top := q.member.Assignment(), q.c.cl.Topology()
	for _, tp := range assigned {
		if leader, _, ok := top.Leader(tp.Topic, tp.Partition); ok {
			q.session(leader).part(top.Topic(tp.Topic).ID, tp).wanted = true
		}
	}
	q.wakeSessions()
}

func (q *queue) session(broker int32) *shareSession {
	for _, s := range q.sessions {
		if s.broker == broker {
			return s
		}
	}
	s := &shareSession{q: q, broker: broker, wake: make(chan struct{}, 1), codecs: compress.NewDecompressor()}
	q.sessions = append(q.sessions, s)
	q.work.Go(s.run) // ends with close
	return s
}

func (q *queue) wakeSessions() {
	for _, s := range q.sessions {
		s.wakeUp()
	}
}

// close waits for the readers, acknowledges the finished records, releases the rest, and leaves the group.
func (q *queue) close(ctx context.Context) error {
	defer q.cancel(ErrClosed)
	q.mu.Lock()
	joined := q.member != nil && !q.closing
	q.closing, q.refused = true, nil
	q.changed.Notify()
	if !joined {
		q.mu.Unlock()
		return nil
	}
	busy := q.drain(ctx)
	q.ending = true
	q.wakeSessions()
	q.awaitSessions(ctx)
	q.mu.Unlock()
	q.cancel(ErrClosed)
	_ = q.work.Wait(context.Background())
	q.unwatch()
	q.free()
	unleft := q.member.Shutdown(ctx)
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.watch != nil {
		q.watch.Stop()
	}
	return errors.Join(busy, errors.Join(q.refused...), unleft)
}

// finalAckTimeout limits the wait for the last acknowledgements when Close has a deadline.
const finalAckTimeout = 10 * time.Second

// awaitSessions waits until the sessions have sent their last acknowledgements. It uses at most half of the remaining
// time, so that a frozen broker cannot keep the member from leaving. q.mu is held.
func (q *queue) awaitSessions(ctx context.Context) {
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, min(time.Until(end)/2, finalAckTimeout))
		defer cancel()
	}
	running := func(s *shareSession) bool { return !s.over }
	for slices.ContainsFunc(q.sessions, running) && q.changed.Wait(ctx, &q.mu) == nil {
	}
}

// drain waits until the readers have finished their records. It leaves a tenth of the time for the last
// acknowledgements. q.mu is held.
func (q *queue) drain(ctx context.Context) error {
	limit := claims.CloseDrain
	if end, ok := ctx.Deadline(); ok {
		limit = time.Until(end) / 10 * 9
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	self := goroutine.ID() // a loop may call Close
	for slices.ContainsFunc(q.readers, func(r *shareReader) bool { return r.id != self && r.acquisition != nil }) {
		if err := q.changed.Wait(ctx, &q.mu); err != nil {
			return fmt.Errorf("consumer: a handler or loop has not returned, so its record is released: %w", err)
		}
	}
	return nil
}
