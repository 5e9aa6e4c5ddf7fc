package machine

// Role returns the replica's current role.
func (m *Machine) Role() Role { return m.role }

// Election is the epoch, its leader and the vote. The leader's id may be known while it cannot be reached yet.
func (m *Machine) Election() Election { return m.election }

// Log is what the replica knows of its log. It is the machine's own: read it before the next step, and do not change it.
func (m *Machine) Log() *History { return &m.log }

// HighWatermark is the first offset that is not committed, as far as this replica knows. It never goes back.
func (m *Machine) HighWatermark() int64 { return m.high }

// Leads reports whether this replica is the leader and a record of its epoch is committed. Only then does it know every
// committed record, so that a state machine that has read them may write.
func (m *Machine) Leads() bool { return m.role == Leader && m.leading.high >= 0 }

// Voters returns the voters in force: those of the last voters record, committed or not, or else the static ones.
func (m *Machine) Voters() Voters {
	if at := m.log.latest(); at != nil {
		return at.Voters
	}
	return m.o.Static
}

// KRaftVersion is 1 if the voters are stored in the log, and 0 for a static quorum.
func (m *Machine) KRaftVersion() int16 {
	if len(m.log.Voters) > 0 {
		return 1
	}
	return 0
}

// Stopped reports whether the graceful shutdown after Stop is complete. It is when another node leads, or this replica
// is an observer or the only voter.
func (m *Machine) Stopped() bool {
	e := m.election.Leader
	return m.stopping && (!m.isVoter() || m.alone() || (e != NoLeader && e != m.o.Self.ID))
}

// Kept reports the log start offset and the finished snapshots, oldest first, after snapshots were written or deleted.
func (m *Machine) Kept(start int64, checkpoints []Checkpoint) { m.log.keep(start, checkpoints) }

func (m *Machine) isVoter() bool { return m.Voters().Has(m.o.key()) }

// alone reports whether this replica is the only voter.
func (m *Machine) alone() bool { return len(m.Voters()) == 1 && m.isVoter() }

// others returns the voters except this node.
func (m *Machine) others() Voters { return m.Voters().without(m.o.Self.ID) }
