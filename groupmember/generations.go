package groupmember

import (
	"context"
	"iter"
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
)

// Lifetime has the partitions that a rebalance brought. Generations yields it.
type Lifetime struct {
	Assignment
	m      *Member
	claims map[TopicPartition]*claim
}

// Generations yields a Lifetime after each rebalance. The first has all partitions that the member holds. If several rebalances
// end while the body of the loop runs, they are one Lifetime. The loop ends with ctx or with the member, and the last error
// says why. Run one loop at a time, because each partition is yielded once.
func (m *Member) Generations(ctx context.Context) iter.Seq2[*Lifetime, error] {
	return func(yield func(*Lifetime, error) bool) {
		seen := 0
		for {
			if ctx.Err() != nil { // checked first, so that no Lifetime is taken and then dropped
				yield(nil, context.Cause(ctx))
				return
			}
			m.mu.Lock()
			rounds, ended := m.rounds, m.ended
			changed := m.changed.Next()
			var life *Lifetime
			if rounds > seen {
				life = m.lifetime()
			}
			m.mu.Unlock()
			switch {
			case life != nil:
				seen = rounds
				if !yield(life, nil) {
					return
				}
				continue
			case ended:
				yield(nil, context.Cause(m.ctx))
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	}
}

// lifetime returns a Lifetime with the claims that Generations has not yielded yet. m.mu is held.
func (m *Member) lifetime() *Lifetime {
	l := &Lifetime{m: m, claims: map[TopicPartition]*claim{}}
	l.Generation, l.All = m.generationOf(m.machine.Generation()), slices.Clone(m.machine.Owned())
	for tp, c := range m.claims {
		if !c.yielded && c.revocation == nil {
			c.yielded = true
			l.claims[tp] = c
			l.Added = append(l.Added, tp)
		}
	}
	slices.SortFunc(l.Added, machine.ComparePartitions)
	return l
}

// Go runs f for each partition of Added, each in its own goroutine. The ctx of f ends when the member loses the partition or
// has to give it up. Its cause is ErrRevoked, ErrLost, ErrFenced or ErrClosed.
//
// The group gets a partition back when f has returned. Until then f may still commit. So when ctx ends, finish what you have
// begun, commit with another context, and return.
func (l *Lifetime) Go(f func(ctx context.Context, tp TopicPartition)) {
	for _, tp := range l.Added {
		ctx, release := l.Hold(tp)
		go func() { // ends with f, whose context ends with the claim
			defer release()
			f(ctx, tp)
		}()
	}
}

// Hold is for programs that start goroutines of their own, in place of Go. It returns the partition's context, and release,
// which you must call when the work on the partition has stopped.
func (l *Lifetime) Hold(tp TopicPartition) (ctx context.Context, release func()) {
	c := l.claims[tp]
	if c == nil {
		return l.m.Claim(tp), func() {}
	}
	l.m.mu.Lock()
	live := l.m.claims[tp] == c
	if live {
		l.m.hold(c)
	}
	l.m.mu.Unlock()
	if !live {
		return c.ctx, func() {}
	}
	return c.ctx, sync.OnceFunc(func() { l.m.release(c) })
}
