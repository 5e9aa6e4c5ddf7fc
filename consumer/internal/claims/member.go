package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/groupmember/seam"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// membership holds the group's member, which is replaced after an error. It knows no claim, so it has a mutex of its
// own. That mutex and Group.mu are never held together.
type membership struct {
	g             *Group
	matcher       *topics.Matcher // nil with manual assignment
	hadAssignment atomic.Bool     // a static member has got its first one

	mu      sync.Mutex
	member  *groupmember.Member // nil until the consumer joins, and with manual assignment
	err     error               // the error that ended the member; see rejoin
	matched []string            // the topics of a mixed subscription; nil until they are known
	closed  bool                // no member will start any more
	changed wait.Signal         // wakes awaitMatched
}

// state returns the member, or nil, and the error that has ended it.
func (s *membership) state() (*groupmember.Member, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.member, s.err
}

func (s *membership) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.changed.Notify()
}

// Joined joins the group if necessary. After it has succeeded, the group can commit.
func (s *membership) Joined() error {
	if err := s.join(); err != nil {
		return err
	}
	if s.current() == nil && !s.g.Manual() {
		return fetch.ErrClosed
	}
	return nil
}

// Prepare joins the group for a call that reads, or joins again after an error. If it succeeds, the group can commit.
func (s *membership) Prepare(ctx context.Context) error {
	if sub := s.g.Config.Subscribed.Load(); sub != nil && sub.Mixed() {
		if err := s.awaitMatched(ctx); err != nil {
			return err
		}
	}
	return cmp.Or(s.Joined(), s.rejoin())
}

// join starts the membership, unless it has started already.
func (s *membership) join() error {
	g := s.g
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.member != nil || g.Manual() || g.closing() { // Close would not see a member that starts now
		return nil
	}
	g.starter.subscribing(g.Config.Member.Topics) // nil with a pattern
	if err := s.start(); err != nil {
		return err
	}
	g.startTimers()
	return nil
}

// rejoin starts a new member if the last one ended with an error that the application has seen. The cause, such as a
// missing ACL, may have been fixed since. Only fencing is final: two processes would keep taking the instance id from
// each other.
func (s *membership) rejoin() error {
	g := s.g
	s.mu.Lock()
	defer s.mu.Unlock()
	recoverable := s.err != nil && !errors.Is(s.err, groupmember.ErrFenced)
	if !recoverable || g.closing() || !g.Config.Driver.Recover() {
		return nil
	}
	s.err = nil
	g.left.Store(false)
	return s.start()
}

// start starts a member with the present subscription. s.mu is held.
func (s *membership) start() error {
	g := s.g
	cfg := *g.Config.Member
	cfg.Topics, cfg.Pattern = s.memberTopics(g.Config.Subscribed.Load())
	cfg.Listener = listener{g}
	cfg.OnEnd = s.onMemberEnd
	seam.Owned(&cfg)
	m, err := groupmember.Start(g.Config.Client, func(c *groupmember.Config) { *c = cfg })
	if err != nil {
		return fmt.Errorf("consumer: %w", err)
	}
	s.member = m
	s.changed.Notify()
	return nil
}

// current returns the member. It is nil before the consumer has joined, and with manual assignment.
func (s *membership) current() *groupmember.Member {
	m, _ := s.state()
	return m
}

func (s *membership) generation() groupmember.Generation {
	if m := s.current(); m != nil {
		return m.Generation()
	}
	return groupmember.Generation{ID: -1}
}

// onMemberEnd is called when the member ends. A non-nil error ends the current or next reading loop.
func (s *membership) onMemberEnd(err error) {
	g := s.g
	if err == nil {
		return
	}
	err = g.WrapError("Join", err)
	if !errors.Is(err, errcode.SaslAuthenticationFailed) { // the client has already logged the failed authentication
		clientseam.Warn(g.Config.Client, 0, "kafka consumer: the membership has ended", "group", g.Config.ID, "error", err)
	}
	s.mu.Lock()
	s.err = err
	s.mu.Unlock()
	g.Config.Driver.Fail(err)
}
