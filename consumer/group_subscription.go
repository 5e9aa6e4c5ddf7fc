package consumer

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
func (g *group) startMatching() {
	s, every := g.cfg.Subscribed.Load(), g.cfg.Member.DiscoverEvery
	g.matcher = topics.NewMatcher(s)
	if s.Mixed() {
		g.work.Go(func() { g.matcher.Run(g.ctx, g.cfg.Client, every, g.onMatched) }) // ends with g.ctx
	}
}

// onMatched subscribes to the topics of a mixed subscription, if they have changed.
func (g *group) onMatched(names []string) {
	g.mu.Lock()
	changed := g.matched == nil || !slices.Equal(names, g.matched)
	g.matched = names
	member, _ := unobserved(g.member).(*groupmember.Member)
	g.changed.Notify()
	g.mu.Unlock()
	switch { // an error means that the member has ended; the next one starts with g.matched
	case !changed || member == nil:
	case len(names) == 0:
		_ = member.SubscribePattern(noTopic)
	default:
		_ = member.Subscribe(names...)
	}
}

// awaitMatched waits for the first topics of a mixed subscription, so that the member joins only once.
func (g *group) awaitMatched(ctx context.Context) error {
	if s := g.cfg.Subscribed.Load(); s == nil || !s.Mixed() {
		return nil
	}
	if g.waitUntil(ctx, func() bool { return g.matched != nil || g.member != nil || g.closed }) {
		return nil
	}
	return context.Cause(ctx)
}

// memberTopics returns what a new member subscribes to. g.mu is held.
func (g *group) memberTopics() (names []string, re2 string) {
	switch s := g.cfg.Subscribed.Load(); {
	case !s.Mixed():
		return s.Topics, s.RE2
	case len(g.matched) == 0:
		return nil, noTopic
	}
	return g.matched, ""
}

// subscribe changes the subscription of a member.
func (g *group) subscribe(s *topics.Subscription) error {
	member, err := g.subscriber()
	if err != nil {
		return err
	}
	g.subscribing(s.Topics)
	before := g.cfg.Subscribed.Load()
	g.matcher.Set(s)
	g.mu.Lock()
	g.matched = nil // the member may no longer have these names
	g.mu.Unlock()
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
	g.cfg.Subscribed.Store(s)
	return nil
}

// subscriber returns the group member, and joins first if necessary. It fails if the partitions are assigned manually.
func (g *group) subscriber() (*groupmember.Member, error) {
	if err := g.joined(); err != nil {
		return nil, err
	}
	member, ok := unobserved(g.current()).(*groupmember.Member)
	if !ok {
		return nil, fmt.Errorf("%w: the partitions of this one are assigned", errNoGroup)
	}
	return member, nil
}
