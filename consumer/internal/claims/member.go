package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/groupmember/seam"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// currentMember holds the group's member, which is replaced after an error. It knows no claim, so it has a mutex of its
// own. That mutex and Group.mu are never held together.
type currentMember struct {
	mu      sync.Mutex
	member  *groupmember.Member // nil until the consumer joins, and with manual assignment
	err     error               // the error that ended the member; see rejoin
	matched []string            // the topics of a mixed subscription; nil until they are known
	closed  bool                // no member will start any more
	changed wait.Signal         // wakes awaitMatched
}

// state returns the member, or nil, and the error that has ended it.
func (s *currentMember) state() (*groupmember.Member, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.member, s.err
}

func (s *currentMember) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.changed.Notify()
}

// Joined joins the group if necessary. After it has succeeded, the group can commit.
func (g *Group) Joined() error {
	if err := g.join(); err != nil {
		return err
	}
	if g.current() == nil && !g.Manual() {
		return fetch.ErrClosed
	}
	return nil
}

// Prepare joins the group for a call that reads, or joins again after an error. If it succeeds, the group can commit.
func (g *Group) Prepare(ctx context.Context) error {
	if s := g.Config.Subscribed.Load(); s != nil && s.Mixed() {
		if err := g.currentMember.awaitMatched(ctx); err != nil {
			return err
		}
	}
	return cmp.Or(g.Joined(), g.rejoin())
}

// subscribing records the metadata of topics before the consumer reads them; nil means all topics.
func (g *Group) subscribing(names []string) {
	if g.Config.From.Relative() { // otherwise the start does not depend on when it is looked up
		g.origins.Record(names)
	}
	g.subscribedAt.Store(new(time.Now()))
}

// join starts the membership, unless it has started already.
func (g *Group) join() error {
	g.currentMember.mu.Lock()
	defer g.currentMember.mu.Unlock()
	if g.currentMember.member != nil || g.Manual() || g.closing() { // Close would not see a member that starts now
		return nil
	}
	g.subscribing(g.Config.Member.Topics) // nil with a pattern
	if err := g.start(); err != nil {
		return err
	}
	g.startTimers()
	return nil
}

// rejoin starts a new member if the last one ended with an error that the application has seen. The cause, such as a
// missing ACL, may have been fixed since. Only fencing is final: two processes would keep taking the instance id from
// each other.
func (g *Group) rejoin() error {
	g.currentMember.mu.Lock()
	defer g.currentMember.mu.Unlock()
	recoverable := g.currentMember.err != nil && !errors.Is(g.currentMember.err, groupmember.ErrFenced)
	if !recoverable || g.closing() || !g.Config.Driver.Recover() {
		return nil
	}
	g.currentMember.err = nil
	g.left.Store(false)
	return g.start()
}

// start starts a member with the present subscription. g.currentMember.mu is held.
func (g *Group) start() error {
	cfg := *g.Config.Member
	cfg.Topics, cfg.Pattern = g.currentMember.memberTopics(g.Config.Subscribed.Load())
	cfg.Listener = listener{g}
	cfg.OnEnd = g.onMemberEnd
	seam.Owned(&cfg)
	m, err := groupmember.Start(g.Config.Client, func(c *groupmember.Config) { *c = cfg })
	if err != nil {
		return fmt.Errorf("consumer: %w", err)
	}
	g.currentMember.member = m
	g.currentMember.changed.Notify()
	return nil
}

// current returns the member. It is nil before the consumer has joined, and with manual assignment.
func (g *Group) current() *groupmember.Member {
	m, _ := g.currentMember.state()
	return m
}

// onMemberEnd is called when the member ends. A non-nil error ends the current or next reading loop.
func (g *Group) onMemberEnd(err error) {
	if err == nil {
		return
	}
	err = g.WrapError("Join", err)
	if !errors.Is(err, errcode.SaslAuthenticationFailed) { // the client has already logged the failed authentication
		clientseam.Warn(g.Config.Client, 0, "kafka consumer: the membership has ended", "group", g.Config.ID, "error", err)
	}
	g.currentMember.mu.Lock()
	g.currentMember.err = err
	g.currentMember.mu.Unlock()
	g.Config.Driver.Fail(err)
}
