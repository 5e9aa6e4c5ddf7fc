package machine

// removal is how far a member has come in removing the members that an earlier process has left in the group.
//
//	noRemoval  -> removalDue  the member has chosen its protocol, and Config.RemoveFormer is set
//	removalDue -> removing    its next request would add it to the group
//	removalDue -> noRemoval   it has joined with its first request, as before Apache Kafka 2.2
//	removing   -> noRemoval   FormerRemoved
type removal uint8

const (
	noRemoval removal = iota
	removalDue
	removing
)

func (m *Member) planRemoval() {
	if m.cfg.RemoveFormer {
		m.removal = removalDue
	}
}

// awaitsRemoval starts the removal when it is due, and reports whether the join has to wait for it.
//
// A dynamic member of the classic protocol first gets its member id (KIP-394). The coordinator then expects it, so the
// group does not become empty. An empty group would delay the join by group.initial.rebalance.delay.ms (3 s).
func (m *Member) awaitsRemoval(eff *Effects) bool {
	if m.removal != removalDue {
		return m.removal == removing
	}

	joinsNext := m.generation.MemberID != "" || m.cfg.InstanceID != ""
	switch {
	case m.generation.ID != NoGeneration:
		m.removal = noRemoval
	case joinsNext:
		m.removal = removing
		eff.RemoveFormer = true
	}
	return m.removal == removing
}
