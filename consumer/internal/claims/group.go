package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/groupmember/seam"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Group holds the group membership and the claims (assigned partitions) of a consumer with a group.id. It drives
// machine.Claim and machine.Work. Records still come from the consumer's one fetch reader.
//
// Its goroutines are: the member's, which calls the rebalance listener; one for automatic commits and stall detection;
// one for each set of partitions that is being started or revoked; and, with manual assignment, one for commits. Close
// ends them all.
type Group struct {
	Config    Config
	ctx       context.Context // ends after the last commit of Close
	cancel    context.CancelCauseFunc
	drainCtx  context.Context // ends when Close can no longer wait for records in progress
	endDrains context.CancelFunc
	work      clientseam.Goroutines // refuses once Close waits for it, even if the member has not ended by then
	matcher   *topics.Matcher       // nil with manual assignment

	Draining  atomic.Int32 // partitions being drained; while positive, readers notify changed
	left      atomic.Bool  // the member left after a stall; the next read rejoins
	Ticks     atomic.Int64 // counts reads and finished records, for stall detection
	anyMissed atomic.Bool  // missed may have a range for forgetMissed
	inTxn     atomic.Bool  // txn is set: delivered records stay unfinished until their transaction ends

	autoCommitMu sync.Mutex  // held from reading the offsets of an automatic commit until it is queued
	Mu           sync.Mutex  // never held while waiting, nor while calling the member
	member       membership  // nil until the consumer joins
	standalone   *standalone // set once, for manually assigned partitions; member is then the same
	Claims       map[TopicPartition]*Claim
	Feeder       Feeder                       // set while Run or Serve is running, and from a call of Deliveries on
	lastRead     map[TopicPartition]wire.UUID // see rememberTopic
	RunErr       error                        // the error of the last Run or Serve, or a stall, until the next call that reads
	matched      []string                     // the topics of a mixed subscription; nil until they are known
	memberErr    error                        // the error that ended the member; see rejoin
	origins      *topics.Origins              // which partitions are younger than the group
	txn          *TxnOffsets                  // set while transactions commit the offsets
	transacted   bool                         // the last read was for a transaction, so automatic commits are off
	Changed      wait.Signal                  // wakes waitUntil
	readerID     string                       // goroutine.ID of the reading loop
	Idle         bool                         // Close was called, and no loop will request more records
	committing   bool                         // an automatic commit is in flight
	overtaken    wait.Every                   // limits the warnings of WarnIfOvertaken
	failure      error                        // errors of the final commits, for Close to return
	delivered    []*fetch.Cell                // partitions of the records that a loop has delivered last
	missed       map[TopicPartition]missed
	Closed       bool // Close has ended all claims, and nothing can be committed any more
}

// New makes a group. It joins with the first call that needs a member.
func New(cfg Config) *Group {
	g := &Group{Config: cfg, Claims: map[TopicPartition]*Claim{}, missed: map[TopicPartition]missed{},
		lastRead: map[TopicPartition]wire.UUID{}}
	g.ctx, g.cancel = context.WithCancelCause(context.Background())
	g.drainCtx, g.endDrains = context.WithCancel(g.ctx)
	g.origins = &topics.Origins{Client: cfg.Client, Ctx: g.ctx, Go: g.work.Go, Claims: g.countClaims}
	if cfg.Member != nil {
		g.origins.Group = cfg.ID
		g.startMatching()
	} else {
		g.standalone = &standalone{g: g, next: map[TopicPartition]*Claim{}}
		g.member = g.observed(g.standalone)
		g.work.Go(g.runTimers) // ends with g.ctx
	}
	return g
}

// Manual reports whether the application assigns the partitions.
func (g *Group) Manual() bool { return g.standalone != nil }

// Joined joins the group if necessary. After it has succeeded, g.current is not nil.
func (g *Group) Joined() error {
	if err := g.join(); err != nil {
		return err
	}
	if g.current() == nil {
		return fetch.ErrClosed
	}
	return nil
}

// Prepare joins the group for a call that reads, or joins again after an error.
func (g *Group) Prepare(ctx context.Context) error {
	if err := g.AwaitMatched(ctx); err != nil {
		return err
	}
	return cmp.Or(g.join(), g.rejoin())
}

// Note reports an event of the membership to observers, the logger and OnEvent.
func (g *Group) Note(kind machine.NoticeKind, tp TopicPartition, reason string, err error) {
	g.Config.Driver.Notify(machine.Notice{Kind: kind, TopicPartition: tp, Broker: -1, Old: nowhere, New: nowhere,
		Reason: reason, Err: err})
}

func (g *Group) countClaims() int {
	g.Mu.Lock()
	defer g.Mu.Unlock()
	return len(g.Claims)
}

// subscribing records the metadata of topics before the consumer reads them; nil means all topics.
func (g *Group) subscribing(names []string) {
	if g.Config.From.Relative() { // otherwise the start does not depend on when it is looked up
		g.origins.Record(names)
	}
}

// join starts the membership, unless it has started already.
func (g *Group) join() error {
	g.Mu.Lock()
	defer g.Mu.Unlock()
	if g.member != nil || g.closing() { // Close would not see a member that starts now
		return nil
	}
	g.subscribing(g.Config.Member.Topics) // nil with a pattern
	if err := g.start(); err != nil {
		return err
	}
	g.work.Go(g.runTimers) // ends with g.ctx
	g.Config.OnJoin()
	return nil
}

// rejoin starts a new member if the last one ended with an error that the application has seen. The cause, such as a
// missing ACL, may have been fixed since. Only fencing is final: two processes would keep taking the instance id from
// each other.
func (g *Group) rejoin() error {
	g.Mu.Lock()
	defer g.Mu.Unlock()
	recoverable := g.memberErr != nil && !errors.Is(g.memberErr, groupmember.ErrFenced)
	if !recoverable || g.closing() || !g.Config.Driver.Recover() {
		return nil
	}
	g.memberErr = nil
	g.left.Store(false)
	return g.start()
}

// start starts a member with the present subscription. g.Mu is held.
func (g *Group) start() error {
	cfg := *g.Config.Member
	cfg.Topics, cfg.Pattern = g.memberTopics()
	cfg.Listener = listener{g}
	cfg.OnEnd = g.onMemberEnd
	seam.Owned(&cfg)
	m, err := groupmember.Start(g.Config.Client, func(c *groupmember.Config) { *c = cfg })
	if err != nil {
		return fmt.Errorf("consumer: %w", err)
	}
	g.member = g.observed(m)
	return nil
}

// current returns the membership, or nil before the consumer has joined. g.Mu is not held.
func (g *Group) current() membership {
	g.Mu.Lock()
	defer g.Mu.Unlock()
	return g.member
}

// onMemberEnd is called when the member ends. A non-nil error ends the current or next reading loop.
func (g *Group) onMemberEnd(err error) {
	if err == nil {
		return
	}
	err = g.WrapError("Join", err)
	if !errors.Is(err, errcode.SaslAuthenticationFailed) { // the client has already logged the failed authentication
		g.Config.Client.Logger().Warn("kafka consumer: the membership has ended", "group", g.Config.ID, "error", err)
	}
	g.Mu.Lock()
	g.memberErr = err
	g.Mu.Unlock()
	g.Config.Driver.Report(err, true)
}

// waitUntil waits until holds returns true, and returns false if ctx ends first. It calls holds under g.Mu after each
// notification of g.changed.
func (g *Group) waitUntil(ctx context.Context, holds func() bool) bool {
	g.Mu.Lock()
	defer g.Mu.Unlock()
	for !holds() {
		if g.Changed.Wait(ctx, &g.Mu) != nil {
			return false
		}
	}
	return true
}

// Sorted lists the claims by topic and partition. g.Mu is held.
func (g *Group) Sorted() []*Claim {
	return slices.SortedFunc(maps.Values(g.Claims), func(cl, b *Claim) int { return topics.Compare(cl.TopicPartition, b.TopicPartition) })
}

// runTimers runs automatic commits and stall detection until the consumer is closed.
func (g *Group) runTimers() {
	every := max(g.Config.AutoCommitInterval, 10*time.Millisecond)
	if !g.Config.AutoCommit {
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
			if g.Config.AutoCommit {
				g.autoCommit()
			}
		case now := <-look.C:
			watch.check(now)
		}
	}
}
