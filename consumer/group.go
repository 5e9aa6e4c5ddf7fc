package consumer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/groupmember/seam"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// group is what a consumer with a group.id has beside the others: its membership, or what stands for one, and its claims. It
// is the driver of machine.Claim and machine.Work; what is fetched comes from the consumer's one reader as always.
//
// Goroutines: the member's (which calls Assigned, Revoked and Lost), one that looks after commits and stalls, one for each
// set of partitions that is being started or given up, and without a member one for its commits. All end with Close.
type group struct {
	c      *Consumer
	cfg    *GroupConfig
	ctx    context.Context // ends when Close is over; what may still be committed is by then
	cancel context.CancelCauseFunc
	soon   context.Context // ends when Close has no more time for what is in hand
	hurry  context.CancelFunc
	work   sync.WaitGroup

	draining  atomic.Int32 // partitions whose drain is waited for: readers poke then
	left      atomic.Bool  // stalled and left; the next ask comes back
	asked     atomic.Int64 // counts what was asked for and handed out, to see progress
	anyMissed atomic.Bool  // missed has something
	keep      atomic.Bool  // there is an intake: what is handed out stays in hand until a transaction settles it

	timed      sync.Mutex  // an automatic commit holds it from reading the offsets until the commit is in the queue
	mu         sync.Mutex  // never held across anything that waits, nor while the member is called
	member     membership  // nil before a member has begun
	alone      *standalone // the same, without a subscription; set once
	claims     map[TopicPartition]*claim
	engine     *engine                      // Run or Serve, nil when none
	lastRead   map[TopicPartition]wire.UUID // see rememberTopic
	gaveUp     error                        // with which Run or Serve has failed, until the next call that reads
	refusal    error                        // why the member has ended by itself; see rejoin
	origins    origins                      // which partitions are younger than the group
	intake     *intake                      // offsets are committed by transactions, nil when not
	transacted bool                         // nobody has read without an intake since the last one, so automatic commits rest
	changed    chan struct{}                // closed and replaced when something ended that a drain may wait for
	reading    string                       // goroutine of the loop, as goroutineID has it
	idle       bool                         // Close was called and no loop will ask for more
	committing bool                         // a commit by time is under way
	failure    error                        // of the last commits, for Close
	missed     map[TopicPartition]missed
	over       bool // Close waits for the goroutines: no more are started
}

func newGroup(c *Consumer) *group {
	g := &group{c: c, cfg: &c.cfg.Group, claims: map[TopicPartition]*claim{}, missed: map[TopicPartition]missed{}, changed: make(chan struct{}),
		lastRead: map[TopicPartition]wire.UUID{}}
	g.origins.g = g
	g.ctx, g.cancel = context.WithCancelCause(context.Background())
	g.soon, g.hurry = context.WithCancel(g.ctx)
	if !c.cfg.joins() {
		g.alone = &standalone{g: g, next: map[TopicPartition]*claim{}}
		g.member = g.c.observed(g.alone)
		g.work.Go(g.lookAfter) // ends with g.ctx
	}
	return g
}

// join starts the membership with the first call that needs it.
func (g *group) join() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.member != nil || g.c.driver.Closed() || g.ctx.Err() != nil {
		return nil
	}
	if g.c.cfg.Pattern != "" {
		g.origins.look(nil)
	} else {
		g.origins.look(g.c.cfg.Topics)
	}
	if err := g.start(); err != nil {
		return err
	}
	g.work.Go(g.lookAfter) // ends with g.ctx
	g.c.warnIfMissing(g.c.cfg.Topics)
	return nil
}

// rejoin starts another member if the last one was refused and a call has returned that error. An operator or the time may have
// healed it since. Only fencing is final: two processes would take the instance id from each other in turns.
func (g *group) rejoin() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.refusal == nil || errors.Is(g.refusal, ErrFenced) || g.closing() || !g.c.driver.Recover() {
		return nil
	}
	g.refusal = nil
	g.left.Store(false)
	return g.start()
}

// start starts a member with the present subscription. g.mu is held.
func (g *group) start() error {
	cfg := g.c.cfg.member()
	if s := g.c.subscribed.Load(); s != nil {
		cfg.Topics, cfg.Pattern = s.topics, s.re2
	}
	cfg.Listener = listener{g}
	cfg.OnEnd = g.ended
	seam.Owned(&cfg)
	m, err := groupmember.Start(g.c.cl, func(c *groupmember.Config) { *c = cfg })
	if err != nil {
		return fmt.Errorf("consumer: %w", err)
	}
	g.member = g.c.observed(m)
	return nil
}

// current is the member, or what is in its place; nil before the first one. g.mu is not held.
func (g *group) current() membership {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.member
}

// joined is the member, which it starts if need be, or what is in its place.
func (c *Consumer) joined() (*group, membership, error) {
	if c.queue != nil {
		return nil, nil, ErrSharing
	}
	if c.group == nil {
		return nil, nil, ErrNoGroup
	}
	if err := c.group.join(); err != nil {
		return nil, nil, err
	}
	c.group.mu.Lock()
	defer c.group.mu.Unlock()
	if c.group.member == nil {
		return nil, nil, ErrClosed
	}
	return c.group, c.group.member, nil
}

// ended is told why the membership is over: the loop under way or the next one ends with that.
func (g *group) ended(err error) {
	if err == nil {
		return
	}
	err = g.groupError("Join", err)
	if !errors.Is(err, errcode.SaslAuthenticationFailed) { // the client has a line about a login that fails
		g.c.cl.Logger().Warn("kafka consumer: the membership has ended", "group", g.cfg.ID, "error", err)
	}
	g.mu.Lock()
	g.refusal = err
	g.mu.Unlock()
	g.c.driver.Report(err, true)
}

// groupError dresses an error of the group.
func (g *group) groupError(op string, err error) error {
	var e *client.OpError
	if errors.As(err, &e) {
		return err
	}
	return fmt.Errorf("consumer: group %q: %s: %w", g.cfg.ID, op, err)
}

// spawn starts a goroutine that Close waits for; false when Close is past that, since its ctx ended before the member had
// ended.
func (g *group) spawn(f func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.over {
		return false
	}
	g.work.Go(f)
	return true
}

// poke lets whoever waits for a drain look again. g.mu is held.
func (g *group) poke() {
	close(g.changed)
	g.changed = make(chan struct{})
}

// until waits until a condition holds, which is looked at under g.mu whenever something changed.
func (g *group) until(ctx context.Context, holds func() bool) bool {
	for {
		g.mu.Lock()
		ok, changed := holds(), g.changed
		g.mu.Unlock()
		if ok {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

// sorted lists the claims by topic and partition. g.mu is held.
func (g *group) sorted() []*claim {
	return slices.SortedFunc(maps.Values(g.claims), func(a, b *claim) int { return compare(a.TopicPartition, b.TopicPartition) })
}

func compare(a, b TopicPartition) int {
	if n := strings.Compare(a.Topic, b.Topic); n != 0 {
		return n
	}
	return int(a.Partition) - int(b.Partition)
}

// note tells observers, logger and OnEvent of something that happened to the membership.
func (g *group) note(kind machine.NoticeKind, tp TopicPartition, reason string, err error) {
	g.c.note(kind, tp, reason, err)
}

// lookAfter commits what is done and looks for stalls, until the consumer is closed.
func (g *group) lookAfter() {
	every := max(g.cfg.AutoCommitInterval, 10*time.Millisecond)
	if !g.cfg.AutoCommit {
		every = time.Hour
	}
	commit := time.NewTicker(every)
	defer commit.Stop()
	watch := newStallWatch(g)
	look := time.NewTicker(watch.every)
	defer look.Stop()
	for {
		select {
		case <-g.ctx.Done():
			return
		case <-commit.C:
			if g.cfg.AutoCommit {
				g.commitAsync()
			}
		case now := <-look.C:
			watch.look(now)
		}
	}
}
