package machine

import (
	"fmt"
	"slices"
	"time"
)

// revoke starts a revocation. The partitions stay in owned until the owner confirms it.
func (m *Member) revoke(parts []TopicPartition, eff *Effects) {
	if m.revoking != nil {
		panic(fmt.Sprintf("machine: revocation of %d partitions while %d are being revoked", len(parts), len(m.revoking.Parts)))
	}
	m.serial++
	m.revoking = &Revocation{Serial: m.serial, Parts: parts}
	eff.Revoke = m.revoking
}

// confirmed completes a revocation. It ignores the confirmation of an obsolete one.
func (m *Member) confirmed(ev Revoked) {
	if m.revoking == nil || m.revoking.Serial != ev.Serial {
		return
	}
	m.owned = without(m.owned, m.revoking.Parts)
	m.revoking, m.reason = nil, "the owner gave up what was revoked"
}

// assign adds the partitions of target to owned. It removes none.
func (m *Member) assign(target []TopicPartition, eff *Effects) {
	added := without(target, m.owned)
	m.owned = sorted(append(slices.Clone(m.owned), added...))
	eff.Assigned = &Assignment{Generation: m.generation, Added: added, All: m.owned}
}

// lose reports all partitions as lost, and drops the membership.
func (m *Member) lose(cause error, reason string, eff *Effects) {
	lost := m.owned
	if eff.Assigned != nil { // assigned in this same step by a late response: the owner never sees it
		lost = without(lost, eff.Assigned.Added)
		eff.Assigned = nil
	}
	if len(lost) > 0 {
		eff.Lost = append(eff.Lost, Loss{Parts: lost, Cause: cause})
		eff.Revoke = nil // the loss replaces a revocation of this same step
	}
	m.owned = nil
	m.revoking = nil
	m.alive = time.Time{}
	m.generation.ID = NoGeneration
	m.reason = reason
	m.rules.reset()
}

// expired reports whether the session timeout has passed, so that the coordinator may have reassigned the partitions.
func (m *Member) expired(now time.Time) bool {
	return !m.alive.IsZero() && !now.Before(m.alive.Add(m.cfg.Session))
}

// heard records that the coordinator had heard from the member at that time, which extends the session.
func (m *Member) heard(at time.Time) {
	m.takenSince = time.Time{}
	if at.After(m.alive) {
		m.alive = at
	}
}

// begin records the start of a rebalance, for its duration in Effects.Rebalanced.
func (m *Member) begin(now time.Time) {
	if m.began.IsZero() {
		m.began = now
	}
}

func (m *Member) finish(now time.Time, eff *Effects) {
	if !m.began.IsZero() {
		eff.Rebalanced = max(now.Sub(m.began), 1)
		m.began = time.Time{}
	}
}
