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
func (s *membership) startMatching() {
	g := s.g
	sub, every := g.Config.Subscribed.Load(), g.Config.Member.DiscoverEvery
	s.matcher = topics.NewMatcher(sub)
	if sub.Mixed() {
		g.work.Go(func() { s.matcher.Run(g.ctx, g.Config.Client, every, s.onMatched) }) // ends with g.ctx
	}
}

// onMatched subscribes to the topics of a mixed subscription, if they have changed.
func (s *membership) onMatched(names []string) {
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
func (s *membership) awaitMatched(ctx context.Context) error {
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
func (s *membership) memberTopics(of *topics.Subscription) (names []string, re2 string) {
	switch {
	case !of.Mixed():
		return of.Topics, of.RE2
	case len(s.matched) == 0:
		return nil, noTopic
	}
	return s.matched, ""
}

// Subscribe changes the subscription of a member.
func (s *membership) Subscribe(sub *topics.Subscription) error {
	g := s.g
	member, err := s.Subscriber()
	if err != nil {
		return err
	}

	g.starter.subscribing(sub.Topics)
	before := g.Config.Subscribed.Load()
	s.matcher.Set(sub)
	s.mu.Lock()
	s.matched = nil // the member may no longer have these names
	s.mu.Unlock()
	switch {
	case sub.Mixed():
	case sub.Pattern != nil:
		err = member.SubscribePattern(sub.RE2)
	default:
		err = member.Subscribe(sub.Topics...)
	}

	if err != nil {
		s.matcher.Set(before)
		return err
	}
	g.Config.Subscribed.Store(sub)
	return nil
}

// Subscriber returns the group member, and joins first if necessary. It fails if the partitions are assigned manually.
func (s *membership) Subscriber() (*groupmember.Member, error) {
	if s.g.Manual() {
		return nil, fmt.Errorf("%w: the partitions of this one are assigned", ErrNoGroup)
	}
	err := s.Joined()
	return s.current(), err
}
