package groupmember

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
)

// Close ends the member. It gives up all partitions, waits for work and commits on them to finish, and leaves the group, so that
// the other members get the partitions at once. Close also works when all contexts of the program have ended. It takes at most
// client.CloseTimeout (30 s). Closing the client closes its members first. A RebalanceListener must not call Close.
//
// A static member (InstanceID) stays in the group, and gets its partitions back when it returns within SessionTimeout. It leaves
// only when a rebalance is waiting for its partitions. To make it leave, call Leave.
func (m *Member) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), m.cl.Config().CloseTimeout)
	defer cancel()
	return m.Shutdown(ctx)
}

// Shutdown is Close with a time limit of your own: the end of ctx. When ctx ends first, the member ends without leaving
// the group, which notices after SessionTimeout. The error says how many partitions stay unprocessed until then. If ctx
// has ended already, Shutdown does not wait.
//
// Close, Shutdown and Leave may be called several times, also at the same time. Then the shortest limit counts, and all
// calls return the same error.
func (m *Member) Shutdown(ctx context.Context) error { return m.close(ctx, machine.Leave{Stay: true}) }

// Leave is Shutdown, except that a static member leaves the group as well.
func (m *Member) Leave(ctx context.Context) error { return m.close(ctx, machine.Leave{}) }

// Abandon ends the member at once, as if the process had been killed. The group notices after SessionTimeout.
func (m *Member) Abandon() { m.step(machine.Abandon{}) }

func (m *Member) close(ctx context.Context, how machine.Leave) error {
	m.mu.Lock()
	if !m.leaving {
		m.leaving, m.leavesWith = true, len(m.machine.Owned())
	}
	m.mu.Unlock()
	if ctx.Err() == nil {
		m.step(how)
		gone := make(chan struct{})
		go func() { m.group.Wait(); <-m.called; close(gone) }() // those goroutines end when the machine has ended
		select {
		case <-gone:
			return m.notLeft()
		case <-ctx.Done():
		}
	}
	m.mu.Lock()
	if !m.ended && m.leaveErr == nil {
		m.leaveErr = fmt.Errorf("groupmember: group %q: closed without leaving the group, "+
			"which keeps %d partitions for this member until session.timeout.ms (%s) has passed: %w",
			m.cfg.GroupID, m.leavesWith, m.cfg.SessionTimeout, context.Cause(ctx))
	}
	m.mu.Unlock()
	m.step(machine.Abandon{})
	m.group.Wait()
	if err := m.notLeft(); err != nil {
		return err
	}
	select {
	case <-m.called:
		return nil // the member had ended already
	default:
		return fmt.Errorf("groupmember: group %q: the member has ended, but its RebalanceListener has not returned yet: %w", m.cfg.GroupID, context.Cause(ctx))
	}
}

// notLeft returns the error of a close that timed out before the group was left, or nil.
func (m *Member) notLeft() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.leaveErr
}

// attach registers the member with the client, which then closes it, unless a consumer owns it. The lock makes a
// concurrent Close of the client wait until detach is set.
func (m *Member) attach() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.ended && !m.cfg.owned {
		m.detach = seam.Attach(m.cl, seam.Member, m.Shutdown)
	}
}
