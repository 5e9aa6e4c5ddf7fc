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
		g.work.Go(func() { g.matcher.Run(g.ctx, g.Config.Client, every, g.onMatched) }) // ends with g.ctx
	}
}

// onMatched subscribes to the topics of a mixed subscription, if they have changed.
func (g *Group) onMatched(names []string) {
	g.seat.mu.Lock()
	changed := g.seat.matched == nil || !slices.Equal(names, g.seat.matched)
	g.seat.matched = names
	member := g.seat.member
	g.seat.changed.Notify()
	g.seat.mu.Unlock()
	switch { // an error means that the member has ended; the next one starts with g.seat.matched
	case !changed || member == nil:
	case len(names) == 0:
		_ = member.SubscribePattern(noTopic)
	default:
		_ = member.Subscribe(names...)
	}
}

// awaitMatched waits for the first topics of a mixed subscription, so that the member joins only once.
func (g *Group) awaitMatched(ctx context.Context) error {
	if s := g.Config.Subscribed.Load(); s == nil || !s.Mixed() {
		return nil
	}
	s := &g.seat
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.matched == nil && s.member == nil && !s.closed {
		if s.changed.Wait(ctx, &s.mu) != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}

// memberTopics returns what a new member subscribes to. g.seat.mu is held.
func (g *Group) memberTopics() (names []string, re2 string) {
	switch s := g.Config.Subscribed.Load(); {
	case !s.Mixed():
		return s.Topics, s.RE2
	case len(g.seat.matched) == 0:
		return nil, noTopic
	}
	return g.seat.matched, ""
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
	g.seat.mu.Lock()
	g.seat.matched = nil // the member may no longer have these names
	g.seat.mu.Unlock()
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
