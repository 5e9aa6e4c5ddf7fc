package controller

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
)

// election says whom an election takes when it has a choice.
type election int8

const (
	stay       election = iota // the present leader if it may stay, else the first replica that is in sync
	preferred                  // the first replica if it is in sync, else as above
	anyReplica                 // as stay; when nobody is in sync any active replica, whatever it has
)

// elect chooses the leader among the replicas that are in sync; when there are none, among the eligible ones; when there are none of
// those either, the last known leader, uncleanly.
func (p *partitionChange) elect(elr []int32) (leader int32, unclean bool) {
	valid := func(id int32) bool {
		may := slices.Contains(p.isr, id) || len(p.isr) == 0 && slices.Contains(elr, id)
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
	// A reassignment leaves the replicas that it removes among the eligible ones. Nobody waits for those: they never come back.
	awaited := slices.ContainsFunc(elr, func(id int32) bool { return slices.Contains(p.replicas, id) })
	if last := p.old.LastKnownELR; p.elr && len(p.isr) == 0 && !awaited && len(last) == 1 && p.mayLead(last[0]) {
		return last[0], true
	}
	if p.election == anyReplica {
		if at := slices.IndexFunc(p.replicas, p.mayLead); at >= 0 {
			return p.replicas[at], true
		}
	}
	return image.NoLeader, false
}

// allowUnclean has a change elect any active replica when nobody else may lead, if the topic's configs allow that.
func (p *partitionChange) allowUnclean() {
	if p.uncleanToo {
		p.election = anyReplica
	}
}
