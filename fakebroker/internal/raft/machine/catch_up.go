package machine

// A static voter is known only by its node id. On an empty data directory it looks like the voter that it was, and has forgotten
// what that one had promised. Two such voters of three would elect each other, and the third would drop its log. So a voter that
// began with an empty log is "catching up" until it has all that is committed, and meanwhile:
//
//   - it is elected only by all voters, not by a majority. One voter with a longer log says no. A new cluster is the case in which
//     none has any.
//   - it votes for a log only when it has heard where the logs of all other voters end, and none is longer. It hears that from their
//     own requests for votes. So its vote counts only if the rest cannot elect a leader by themselves.
//
// A dynamic quorum needs none of this: an empty directory has a new id, and is no voter.

// CatchingUp tells whether this voter may lack records that it has once promised to keep.
func (m *Machine) CatchingUp() bool { return m.log.CatchingUp }

// needsAllVotes is also true of a founder that has no record yet: voters that are catching up trust an empty log to need all votes.
func (m *Machine) needsAllVotes() bool {
	return m.log.CatchingUp || m.log.End == 0 && m.KRaftVersion() == 0 && !m.o.NewCluster
}

// heardLog notes where the log of a candidate ends.
func (m *Machine) heardLog(id int32, end CheckpointID) {
	if !m.log.CatchingUp || m.Voters().find(id) == nil {
		return
	}
	if m.logEnds == nil {
		m.logEnds = map[int32]CheckpointID{}
	}
	m.logEnds[id] = end
}

// vouches tells whether a log that ends here has everything that this replica may have forgotten.
func (m *Machine) vouches(end CheckpointID) bool {
	if !m.log.CatchingUp || end.Offset == 0 { // a candidate without records needs all votes itself
		return true
	}
	for _, v := range m.others() {
		if other, heard := m.logEnds[v.ID]; !heard || !end.upTo(other) {
			return false
		}
	}
	return true
}

// elected is told that the leader of the present epoch is known. If this replica has voted for it with both logs empty, the
// cluster is new, and nothing was forgotten.
func (m *Machine) elected(leader int32) {
	if m.founding == (Election{m.election.Epoch, leader, noVote}) {
		m.caughtUp()
	}
}

// reached is told what the leader calls committed, after this log has been found to agree with the leader's.
func (m *Machine) reached(leaderHigh int64) {
	if leaderHigh > 0 && m.log.End >= leaderHigh {
		m.caughtUp()
	}
}

func (m *Machine) caughtUp() {
	if m.log.CatchingUp {
		m.log.CatchingUp, m.logEnds, m.out.CaughtUp = false, nil, true
	}
}
