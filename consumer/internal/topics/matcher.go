package topics

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
)

// Matcher turns a Mixed subscription into names, because a group takes either names or one expression. It is safe for
// concurrent use.
type Matcher struct {
	look chan struct{} // capacity 1: triggers a search

	mu sync.Mutex // held while Run reports names, so that Set makes older searches void
	s  *Subscription
}

// NewMatcher makes a Matcher for a subscription.
func NewMatcher(s *Subscription) *Matcher { return &Matcher{s: s, look: make(chan struct{}, 1)} }

// Set changes the subscription. When it returns, Run reports no names of an earlier one.
func (m *Matcher) Set(s *Subscription) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.s = s
	select {
	case m.look <- struct{}{}:
	default:
	}
}

// Run searches for topics until ctx ends. After each search it reports their sorted names. report must not block.
func (m *Matcher) Run(ctx context.Context, cl *client.Client, every time.Duration, report func(names []string)) {
	for ctx.Err() == nil {
		m.mu.Lock()
		s := m.s
		m.mu.Unlock()
		if s.Mixed() {
			m.search(ctx, cl, s, report)
		}
		select {
		case <-ctx.Done():
		case <-m.look:
		case <-time.After(every):
		}
	}
}

func (m *Matcher) search(ctx context.Context, cl *client.Client, s *Subscription, report func([]string)) {
	found, err := Describe(ctx, cl, s)
	if err != nil {
		if ctx.Err() == nil {
			seam.Warn(cl, 0, "kafka consumer: topics cannot be listed", "pattern", s.RE2, "error", err)
		}
		return
	}
	names := slices.AppendSeq(append([]string{}, s.Topics...), maps.Keys(found))
	slices.Sort(names)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.s == s {
		report(slices.Compact(names))
	}
}
