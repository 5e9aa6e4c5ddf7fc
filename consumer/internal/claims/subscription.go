package claims

import (
	"context"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/groupmember"
)

// noTopic is the pattern of a member whose mixed subscription has no topic yet. Names of topics have no spaces.
const noTopic = "no topic matches yet"

// startMatching starts to look for the topics of mixed subscriptions, if the configuration allows any.
func (g *Group) startMatching() {
	s, every := g.Config.Subscribed.Load(), g.Config.Member.DiscoverEvery
	g.matcher = topics.NewMatcher(s)
	if s.Mixed() {
		g.work.Go(func() { g.matcher.Run(g.ctx, g.Config.Client, every, g.currentMember.onMatched) }) // ends with g.ctx
	}
}

// onMatched subscribes to the topics of a mixed subscription, if they have changed.
func (s *currentMember) onMatched(names []string) {
	s.mu.Lock()
	changed := s.matched == nil || !slices.Equal(names, s.matched)
	s.matched = names
	member := s.member
	s.changed.Notify()
	s.mu.Unlock()
	switch { // an error means that the member has ended; the next one starts with s.matched
	case !changed || member == nil:
	case len(names) == 0:
		_ = member.SubscribePattern(noTopic)
	default:
		_ = member.Subscribe(names...)
	}
}

// awaitMatched waits for the first topics of a mixed subscription, so that the member joins only once.
func (s *currentMember) awaitMatched(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.matched == nil && s.member == nil && !s.closed {
		if s.changed.Wait(ctx, &s.mu) != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}

// memberTopics returns what a new member subscribes to. s.mu is held.
func (s *currentMember) memberTopics(of *topics.Subscription) (names []string, re2 string) {
	switch {
	case !of.Mixed():
		return of.Topics, of.RE2
	case len(s.matched) == 0:
		return nil, noTopic
	}
	return s.matched, ""
}

// Subscribe changes the subscription of a member.
func (g *Group) Subscribe(s *topics.Subscription) error {
	member, err := g.Subscriber()
	if err != nil {
		return err
	}

	g.subscribing(s.Topics)
	before := g.Config.Subscribed.Load()
	g.matcher.Set(s)
	g.currentMember.mu.Lock()
	g.currentMember.matched = nil // the member may no longer have these names
	g.currentMember.mu.Unlock()
	switch {
	case s.Mixed():
	case s.Pattern != nil:
		err = member.SubscribePattern(s.RE2)
	default:
		err = member.Subscribe(s.Topics...)
	}

	if err != nil {
		g.matcher.Set(before)
		return err
	}
	g.Config.Subscribed.Store(s)
	return nil
}

// Subscriber returns the group member, and joins first if necessary. It fails if the partitions are assigned manually.
func (g *Group) Subscriber() (*groupmember.Member, error) {
	if g.Manual() {
		return nil, fmt.Errorf("%w: the partitions of this one are assigned", ErrNoGroup)
	}
	err := g.Joined()
	return g.current(), err
}
