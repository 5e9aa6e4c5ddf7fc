package groupmember

import (
	"context"

	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
)

// claim is one period in which this member owns a partition.
type claim struct {
	TopicPartition
	ctx        context.Context
	cancel     context.CancelCauseFunc
	holds      int         // running functions of Lifetime.Go, and commits in flight
	commits    int         // those of holds that are commits
	yielded    bool        // Generations has yielded it
	revocation *revocation // set while it is being revoked
}

// revocation counts what must finish before partitions are released: the Listener's done, the functions that work on
// them, and their commits.
type revocation struct {
	serial  uint64
	waits   int
	commits int // those of waits that are commits
	// closed: a commit ended when only commits were left. No more are accepted, or callers whose commits overlap
	// would keep the partitions for ever.
	closed bool
}

// addClaims creates the claims of newly assigned partitions. m.mu is held.
func (m *Member) addClaims(parts []TopicPartition) {
	for _, tp := range parts {
		c := &claim{TopicPartition: tp}
		c.ctx, c.cancel = context.WithCancelCause(context.Background())
		m.claims[tp] = c
	}
}

// revoking starts a revocation, and ends the contexts of its claims. m.mu is held.
func (m *Member) revoking(rev *machine.Revocation, cause error) *revocation {
	r := &revocation{serial: rev.Serial, waits: 1}
	for _, tp := range rev.Parts {
		c := m.claims[tp]
		c.revocation = r
		r.waits += c.holds
		r.commits += c.commits
		c.cancel(cause)
	}
	m.revoked = r
	return r
}

// lost ends the claims of lost partitions at once. m.mu is held.
func (m *Member) lost(l machine.Loss) {
	for _, tp := range l.Parts {
		if c := m.claims[tp]; c != nil {
			c.cancel(l.Cause)
			c.revocation = nil
			delete(m.claims, tp)
		}
	}
	m.revoked = nil
}

// hold delays the revocation of a claim until release is called. m.mu is held.
func (m *Member) hold(c *claim) {
	c.holds++
	if c.revocation != nil {
		c.revocation.waits++
	}
}

// release undoes hold.
func (m *Member) release(c *claim) {
	m.mu.Lock()
	c.holds--
	r := c.revocation
	m.mu.Unlock()
	if r != nil {
		m.countDown(r)
	}
}

// holdForCommit is hold for a commit. It reports false if it is too late for one. m.mu is held.
func (m *Member) holdForCommit(c *claim) bool {
	if r := c.revocation; r != nil {
		if r.closed {
			return false
		}
		r.commits++
	}
	c.commits++
	m.hold(c)
	return true
}

// releaseCommit undoes holdForCommit.
func (m *Member) releaseCommit(c *claim) {
	m.mu.Lock()
	c.holds--
	c.commits--
	r := c.revocation
	if r != nil {
		r.closed = r.closed || r.waits == r.commits
		r.commits--
	}
	m.mu.Unlock()
	if r != nil {
		m.countDown(r)
	}
}

// countDown counts one finished part of a revocation. After the last, it confirms the revocation to the machine.
func (m *Member) countDown(r *revocation) {
	m.mu.Lock()
	r.waits--
	confirmed := r.waits == 0 && m.revoked == r
	if confirmed {
		m.revoked = nil
		for tp, c := range m.claims {
			if c.revocation == r {
				delete(m.claims, tp)
			}
		}
	}
	m.mu.Unlock()
	if confirmed {
		m.step(machine.Revoked{Serial: r.serial})
	}
}

// Claim returns a context that ends when the member loses a partition or has to give it up. Its cause is ErrRevoked, ErrLost,
// ErrFenced or ErrClosed. For a partition that the member does not hold, the context has ended already, with ErrNotOwned.
func (m *Member) Claim(tp TopicPartition) context.Context {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c := m.claims[tp]; c != nil {
		return c.ctx
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	cancel(ErrNotOwned)
	return ctx
}
