package machine

// A static voter is known only by its node id. With an empty data directory it looks like the same voter, but has lost
// the records that it had acknowledged. Two such voters of three could elect each other, and the third would drop its
// log. So a voter that began with an empty log is "catching up" until it has every committed record. Meanwhile:
//
//	- It needs the votes of all voters, not of a majority, so one voter with a longer log blocks it. In a new
//	  cluster no voter has a log.
//	- It votes for a candidate only if it knows the log ends of all other voters, and none is longer. It learns
//	  them from their Vote requests. So its vote matters only if the others cannot elect a leader without it.
//
// A dynamic quorum needs none of this: an empty directory has a new directory id, and so is not a voter.

// CatchingUp reports whether this voter may lack records that it once acknowledged.
func (m *Machine) CatchingUp() bool { return m.log.CatchingUp }

// needsAllVotes reports whether this replica needs a unanimous vote. That includes a founding voter without records,
// because voters that are catching up rely on every empty candidate needing all votes.
func (m *Machine) needsAllVotes() bool {
	return m.log.CatchingUp || (m.log.End == 0 && m.KRaftVersion() == 0 && !m.o.NewCluster)
}

// noteLogEnd records where a candidate's log ends.
func (m *Machine) noteLogEnd(id int32, end CheckpointID) {
	if !m.log.CatchingUp || m.Voters().find(id) == nil {
		return
	}
	if m.logEnds == nil {
		m.logEnds = map[int32]CheckpointID{}
	}
	m.logEnds[id] = end
}

// coversForgotten reports whether a log with this end has every record that this replica may have lost.
func (m *Machine) coversForgotten(end CheckpointID) bool {
	if !m.log.CatchingUp || end.Offset == 0 { // a candidate without records needs all votes itself
		return true
	}
	for _, v := range m.others() {
		if other, heard := m.logEnds[v.ID]; !heard || !end.atLeast(other) {
			return false
		}
	}
	return true
}

// elected is called when the leader of the current epoch becomes known. If this replica voted for it while both logs
// were empty, the cluster is new, and there is nothing to catch up on.
func (m *Machine) elected(leader int32) {
	if m.founding == (Election{m.election.Epoch, leader, noVote}) {
		m.caughtUp()
	}
}

// reached is called with the leader's high watermark, once this log is known to match the leader's. It ends catching up
// if the log is that long.
func (m *Machine) reached(leaderHigh int64) {
	if leaderHigh > 0 && m.log.End >= leaderHigh {
		m.caughtUp()
	}
}

func (m *Machine) caughtUp() {
	if m.log.CatchingUp {
		m.log.CatchingUp = false
		m.logEnds = nil
		m.out.CaughtUp = true
	}
}
