package groupmember

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/groupmember/internal/former"
	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

const (
	// removalTimeout limits how long RemoveFormerMembers delays a join.
	removalTimeout = 5 * time.Second
	// A classic member looks so often whether its JoinGroup has arrived, with that pause in between.
	joinChecks, joinCheckPause = 20, 50 * time.Millisecond
)

// errFallsBack postpones a removal until the member has changed to the classic protocol.
var errFallsBack = errors.New("the cluster does not have the consumer protocol")

// checkClientID refuses RemoveFormerMembers with a client id that names no process.
func (c *Config) checkClientID(cl *client.Client) error {
	id := cl.Config().ClientID
	if !c.RemoveFormerMembers || (id != "" && id != client.DefaultConfig().ClientID) {
		return nil
	}
	return &client.FieldError{Key: "client.id", Value: id, Reason: "must name this process for RemoveFormerMembers, " +
		"or other processes would be removed: set client.ClientID, for example to the name of the pod"}
}

// removals lets a client remove the former members of each group only once. A member that is started again after an
// error would otherwise remove those of a running process with the same client id again and again.
type removals struct {
	mu      sync.Mutex
	running map[string]bool // by group; false when its removal is over
	changed wait.Signal
}

// once calls remove, unless a call for the group has returned true. It first waits for a call that is running.
func (r *removals) once(ctx context.Context, group string, remove func() (over bool)) {
	r.mu.Lock()
	for r.running[group] && ctx.Err() == nil {
		_ = r.changed.Wait(ctx, &r.mu) // it fails only with ctx
	}
	if _, begun := r.running[group]; begun {
		r.mu.Unlock()
		return
	}
	if r.running == nil {
		r.running = map[string]bool{}
	}
	r.running[group] = true
	r.mu.Unlock()

	over := remove()

	r.mu.Lock()
	defer r.mu.Unlock()
	r.running[group] = false
	if !over {
		delete(r.running, group)
	}
	r.changed.Notify()
}

// removeFormer carries out Effects.RemoveFormer. No failure keeps the member from joining.
//
// The crash may have had the same cause as a failover of the coordinator, which takes longer than removalTimeout. So the
// attempts go on beside the join, until the former members have expired anyway.
func (m *Member) removeFormer() {
	goesOn := false
	seam.SharedOf[removals](m.cl).once(m.ctx, m.cfg.GroupID, func() bool {
		err := m.removeWithRetries()
		if m.ctx.Err() != nil || errors.Is(err, errFallsBack) {
			return false
		}
		if err != nil {
			m.cl.Logger().Warn("kafka group member: cannot remove former members, so their partitions may wait for the "+
				"session timeout", "group", m.cfg.GroupID, "error", err)
		}
		goesOn = mayPass(err)
		return true
	})
	m.step(machine.FormerRemoved{})

	end := time.Now().Add(m.cfg.SessionTimeout)
	for goesOn && time.Now().Before(end) && wait.Sleep(m.ctx, m.cl.Config().RetryBackoff) == nil {
		goesOn = mayPass(m.removeWithRetries())
	}
}

// mayPass reports whether a removal has failed, and a later one may succeed.
func mayPass(err error) bool { return err != nil && !seam.Final(err) && !errors.Is(err, errFallsBack) }

// removeWithRetries tries until removalTimeout has passed. It has a connection for itself, so that a request without a
// response delays no heartbeat.
func (m *Member) removeWithRetries() error {
	ctx, cancel := context.WithTimeoutCause(m.ctx, removalTimeout, fmt.Errorf("%w within %s", client.ErrTimeout, removalTimeout))
	defer cancel()
	class, free := seam.Lane(m.cl, seam.Group)
	defer free()

	of := m.cl.Config()
	delays := backoff.Exponential{First: of.RetryBackoff, Most: of.RetryBackoffMax}
	coordinator := former.Coordinator{Client: m.cl, Group: m.cfg.GroupID, Broker: m.Coordinator(), Class: class}
	err := error(errcode.CoordinatorNotAvailable)
	if coordinator.Broker >= 0 {
		err = m.removeAt(ctx, coordinator)
	}
	for attempt := 1; err != nil && !seam.Final(err) && wait.Sleep(ctx, wait.Backoff(delays, attempt, of.Seed)) == nil; attempt++ {
		coordinator.Broker, err = seam.FindCoordinator(ctx, m.cl, client.GroupCoordinator, m.cfg.GroupID)
		if err == nil {
			err = m.removeAt(ctx, coordinator)
		}
	}
	return err
}

// removeAt is one attempt to find and remove the former members.
func (m *Member) removeAt(ctx context.Context, coordinator former.Coordinator) error {
	ids, hosts, err := m.findFormer(ctx, coordinator)
	if err != nil {
		return fmt.Errorf("describing the group: %w", err)
	}

	log := m.cl.Logger().With("group", m.cfg.GroupID, "client.id", m.cl.Config().ClientID)
	if len(hosts) > 1 {
		log.Warn("kafka group member: members on several hosts have this client id, so RemoveFormerMembers removes none",
			"hosts", hosts, "hint", "give each process its own client.ClientID, such as the name of its pod")
	}
	if len(ids) == 0 {
		return nil
	}

	if err := coordinator.Remove(ctx, ids); err != nil {
		return fmt.Errorf("removing %q: %w", ids, err)
	}
	log.Info("kafka group member: removed the members of an earlier process", "members", ids, "host", hosts[0])
	return nil
}

// findFormer returns the result of former.Choose. If that would empty the group, a classic member first gives its own
// JoinGroup time to arrive; package machine says why.
func (m *Member) findFormer(ctx context.Context, coordinator former.Coordinator) (ids, hosts []string, err error) {
	for check := 1; ; check++ {
		// A member of this process may end or get its id while the coordinator responds, so both times count.
		own := rosterOf(m.cl).memberIDs(m.cfg.GroupID)
		members, err := m.describe(ctx, coordinator)
		if err != nil {
			return nil, nil, err
		}
		own = append(own, rosterOf(m.cl).memberIDs(m.cfg.GroupID)...)

		ids, hosts = former.Choose(members, m.cl.Config().ClientID, own)
		empties := len(ids) > 0 && len(ids) == len(members)
		if !empties || m.Generation().Protocol != ProtocolClassic || check == joinChecks {
			return ids, hosts, nil
		}
		if err := wait.Sleep(ctx, joinCheckPause); err != nil {
			return nil, nil, err
		}
	}
}

// describe returns the members of the group, whose protocol need not be that of this member.
func (m *Member) describe(ctx context.Context, coordinator former.Coordinator) ([]former.Member, error) {
	members, err := coordinator.ConsumerMembers(ctx)
	switch {
	case former.Unsupported(err) && m.Generation().Protocol == ProtocolConsumer:
		return nil, errFallsBack
	case former.Unsupported(err) || errors.Is(err, errcode.GroupIdNotFound):
		return coordinator.ClassicMembers(ctx)
	}
	return members, err
}
