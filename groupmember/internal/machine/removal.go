package machine

// removal is how far a member has come in removing the members that an earlier process has left in the group.
//
//	noRemoval  -> removalDue  the member has chosen its protocol, and Config.RemoveFormer is set
//	removalDue -> removing    the coordinator is known, and the protocol is Consumer
//	removalDue -> noRemoval   the same with Classic, whose join does not wait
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
// With KIP-848 it has to, so that the member gets the former one's partitions and its instance id. A classic member
// sends its JoinGroup at once, which the coordinator holds until the former members are gone. So the group never becomes
// empty, which would delay the join by group.initial.rebalance.delay.ms (3 s).
func (m *Member) awaitsRemoval(eff *Effects) bool {
	if m.removal == removalDue {
		eff.RemoveFormer = true
		m.removal = noRemoval
		if m.generation.Protocol == Consumer {
			m.removal = removing
		}
	}
	return m.removal == removing
}
