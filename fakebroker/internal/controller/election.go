package controller

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
)

// election is the kind of a leader election.
type election int8

const (
	stay       election = iota // the current leader if it may stay, else the first in-sync replica
	preferred                  // the first replica if it is in sync, else as stay
	anyReplica                 // as stay; if no replica is in sync, any active one (unclean)
)

// elect chooses a leader from the ISR or, if that is empty, from the eligible leader replicas. If there are none of
// those either, it elects the last known leader uncleanly.
func (p *partitionChange) elect(elr []int32) (leader int32, unclean bool) {
	valid := func(id int32) bool {
		may := slices.Contains(p.isr, id) || (len(p.isr) == 0 && slices.Contains(elr, id))
		return may && p.mayLead(id)
	}
	if p.election == preferred && valid(p.replicas[0]) {
		return p.replicas[0], false
	}
	if valid(p.old.Leader) {
		return p.old.Leader, false
	}
	if at := slices.IndexFunc(p.replicas, valid); at >= 0 {
		return p.replicas[at], false
	}
	// A reassignment leaves its removed replicas in the ELR. Do not wait for those: they never come back.
	awaited := slices.ContainsFunc(elr, func(id int32) bool { return slices.Contains(p.replicas, id) })
	last := p.old.LastKnownELR
	noCandidate := p.elr && len(p.isr) == 0 && !awaited
	if noCandidate && len(last) == 1 && p.mayLead(last[0]) {
		return last[0], true
	}
	if p.election == anyReplica {
		if at := slices.IndexFunc(p.replicas, p.mayLead); at >= 0 {
			return p.replicas[at], true
		}
	}
	return image.NoLeader, false
}

// allowUnclean permits an unclean election in this change, if the topic has unclean.leader.election.enable.
func (p *partitionChange) allowUnclean() {
	if p.uncleanAllowed {
		p.election = anyReplica
	}
}
