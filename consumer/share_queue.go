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
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
	memberseam "github.com/ottla-kafka/ottla/groupmember/seam"
	"github.com/ottla-kafka/ottla/wire/compress"
)

// A queue reads for a member of a share group. Each broker that leads some of its partitions has a shareSession with a goroutine of
// its own. All end with close.
//
//	ShareMember ──partitions──► spread ──► shareSession (one for each leader) ──loans──► ready ──take──► shareReader
//	                                          ▲                                                              │
//	                                          └───────────────────────────answers────────────────────────────┘
type queue struct {
	c      *Consumer
	group  string
	grows  bool            // fetches may be larger than max.poll.records
	ctx    context.Context // ends with close
	cancel context.CancelCauseFunc
	work   sync.WaitGroup

	// Set by join.
	member *groupmember.ShareMember
	lane   seam.Purpose // connections of its own: a broker frees records when the connection ends
	free   func()
	untold func() // ends the news about leaders

	mu       sync.Mutex    // guards sessions, loans and readers, too
	changed  chan struct{} // closed when something changes that wait waits for
	closing  bool          // nothing is handed out any more
	ending   bool          // sessions send their last answers
	err      error         // why nothing can be read any more
	sessions []*shareSession
	ready    []lot // wait for a reader
	spares   [][]Record
	resting  int // sessions without a request under way
	waiting  int // loans in ready
	readers  []*shareReader
	idle     int       // readers that wait for records
	taken    time.Time // when a reader last took a record
	pace     machine.Pace
	lock     time.Duration // how long records are ours
	watch    *time.Timer   // calls keepLocks
	watchAt  time.Time     // zero while it does not run
	refused  []error       // for Confirm or Close
	warned   time.Time     // of handlers that fail
}

func newQueue(c *Consumer) *queue {
	q := &queue{c: c, group: c.cfg.ShareGroup, changed: make(chan struct{}), lock: 30 * time.Second}
	q.grows = c.cfg.Group.AcquireMode == "auto" && c.cfg.MaxPollRecords == DefaultConfig().MaxPollRecords
	q.ctx, q.cancel = context.WithCancelCause(context.Background())
	return q
}

// broadcast wakes all who wait for a change. q.mu is held.
func (q *queue) broadcast() {
	close(q.changed)
	q.changed = make(chan struct{})
}

// wait lets go of q.mu until something has changed, or ctx ends.
func (q *queue) wait(ctx context.Context) error {
	changed := q.changed
	q.mu.Unlock()
	defer q.mu.Lock()
	select {
	case <-changed:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// join joins the group, unless that has happened. q.mu is held.
func (q *queue) join() (err error) {
	if q.closing {
		return ErrClosed
	}
	if q.member != nil {
		return nil
	}
	c := q.c
	q.member, err = groupmember.StartShare(c.cl, groupmember.Group(q.group), groupmember.Topics(c.cfg.Topics...), groupmember.Rack(c.cfg.Rack), memberseam.Owned)
	if err != nil {
		return err
	}
	q.lane, q.free = seam.Lane(c.cl, seam.Fetch)
	q.untold = seam.OnTopology(c.cl, func(*client.Topology) { q.spread() })
	q.work.Go(q.warnIfAtEnd) // both end with q.ctx
	q.work.Go(func() {
		for _, err := range q.member.Assignments(q.ctx) {
			if q.spread(); err != nil {
				q.mu.Lock()
				q.fail(err)
				q.mu.Unlock()
			}
		}
	})
	return nil
}

func (q *queue) subscribe(topics []string) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if err := q.join(); err != nil {
		return err
	}
	q.c.warnIfMissing(topics)
	return q.member.Subscribe(topics...)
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

// fail ends all loops. q.mu is held.
func (q *queue) fail(err error) {
	q.err = cmp.Or(q.err, fmt.Errorf("consumer: %w", err))
	q.broadcast()
}

// spread gives each partition to the session with its leader.
func (q *queue) spread() {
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
	q.pokeAll()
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

func (q *queue) pokeAll() {
	for _, s := range q.sessions {
		s.poke()
	}
}

// close waits for readers, answers for what is done, releases the rest, and leaves the group.
func (q *queue) close(ctx context.Context) error {
	defer q.cancel(ErrClosed)
	q.mu.Lock()
	joined := q.member != nil && !q.closing
	q.closing, q.refused = true, nil
	q.broadcast()
	if !joined {
		q.mu.Unlock()
		return nil
	}
	busy := q.drain(ctx)
	q.ending = true
	q.pokeAll()
	for slices.ContainsFunc(q.sessions, func(s *shareSession) bool { return !s.over }) && q.wait(ctx) == nil {
	}
	q.mu.Unlock()
	q.cancel(ErrClosed)
	q.work.Wait()
	q.untold()
	q.free()
	unleft := q.member.Shutdown(ctx)
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.watch != nil {
		q.watch.Stop()
	}
	return errors.Join(busy, errors.Join(q.refused...), unleft)
}

// drain waits for the readers. It leaves a tenth of the time for the last answers. q.mu is held.
func (q *queue) drain(ctx context.Context) error {
	limit := closeDrain
	if end, ok := ctx.Deadline(); ok {
		limit = time.Until(end) / 10 * 9
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	self := goroutineID() // a loop may call Close
	for slices.ContainsFunc(q.readers, func(r *shareReader) bool { return r.id != self && r.loan != nil }) {
		if err := q.wait(ctx); err != nil {
			return fmt.Errorf("consumer: a handler or loop has not returned, so its record is released: %w", err)
		}
	}
	return nil
}
