package controller

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
)

// partitionChange computes the next state of one partition, like Kafka's PartitionChangeBuilder. Every change of an
// existing partition goes through build, in this order: completing a reassignment, eligible leader replicas, election,
// leader epoch, record.
type partitionChange struct {
	image *image.Image
	topic *image.Topic
	old   *image.Partition

	replicas, adding, removing, isr []int32 // the target state
	recovery                        int8    // the target LeaderRecoveryState
	moved                           int32   // broker whose replica has a new log dir, or noBroker
	movedTo                         wire.UUID

	election       election
	uncleanAllowed bool             // unclean.leader.election.enable of the topic
	mayLead        func(int32) bool // the broker is active and its log dir is online, counting this change
	unclean        int32            // broker whose data may be incomplete, noBroker for none
	minISR         int
	elr            bool // eligible leader replicas (KIP-966) are enabled
	version        image.MetadataVersion
}

const noBroker int32 = -1

// LeaderRecoveryState: a leader that was elected uncleanly is recovering until it says that it has recovered.
const (
	recovered  int8 = 0
	recovering int8 = 1
)

// Values of PartitionChangeRecord that mean "unchanged".
const (
	sameLeader   int32 = -2
	sameRecovery int8  = -1
)

// build returns the record of the change, nil when everything stays as it is.
func (p *partitionChange) build() *logrecord.PartitionChangeRecord {
	p.completeReassignment()
	elr := p.eligible()

	r := logrecord.NewPartitionChangeRecord()
	r.PartitionId, r.TopicId = p.old.ID, p.topic.ID
	leader, unclean := p.elect(elr)
	if leader != p.old.Leader {
		r.Leader = leader
		if slices.Contains(elr, leader) {
			p.isr, elr = []int32{leader}, except(elr, []int32{leader})
		}
		if unclean {
			r.Isr, elr = []int32{leader}, nil
			if p.old.LeaderRecoveryState != recovering {
				r.LeaderRecoveryState = recovering
			}
		}
	}
	if r.Leader == sameLeader && !containsAll(p.replicas, p.old.Replicas) {
		r.Leader = p.old.Leader // a follower was removed: the new leader epoch fences it
	}
	if !p.elr {
		elr = nil
	}
	if r.Isr == nil && (len(p.isr) > 0 || p.elr) { // without ELR, the last in-sync replica stays in the ISR while offline
		set(&r.Isr, p.old.ISR, p.isr)
	}
	shrinks := r.Isr != nil && !containsAll(r.Isr, p.old.ISR)
	if r.Leader == sameLeader && shrinks && p.version.ShrinkBumpsEpoch() {
		r.Leader = p.old.Leader
	}
	set(&r.EligibleLeaderReplicas, p.old.ELR, elr)
	if p.elr {
		p.setLastKnown(r)
	}
	p.setAssignment(r)
	if p.recovery != p.old.LeaderRecoveryState {
		r.LeaderRecoveryState = p.recovery
	}
	if !changesSomething(r) {
		return nil
	}
	return r
}

// set writes a list into a record when it differs from what it was.
func set(field *[]int32, old, next []int32) {
	if !slices.Equal(old, next) {
		*field = append([]int32{}, next...)
	}
}

func changesSomething(r *logrecord.PartitionChangeRecord) bool {
	return r.Leader != sameLeader || r.LeaderRecoveryState != sameRecovery || r.Directories != nil ||
		r.Isr != nil || r.EligibleLeaderReplicas != nil || r.LastKnownElr != nil ||
		r.Replicas != nil || r.AddingReplicas != nil || r.RemovingReplicas != nil
}

// completeReassignment ends a reassignment whose new replicas are all in sync.
func (p *partitionChange) completeReassignment() {
	if len(p.adding)+len(p.removing) == 0 {
		return
	}
	isr, replicas := except(p.isr, p.removing), except(p.replicas, p.removing)
	switch {
	case len(p.removing) > 0 && (len(isr) == 0 || len(replicas) == 0):
	case !containsAll(isr, p.adding):
	case len(p.adding) < len(p.removing) && !containsAll(isr, replicas): // fewer replicas than before: all that stay must be in sync
	default:
		p.isr = isr
		p.replicas = replicas
		p.adding = nil
		p.removing = nil
	}
}

// eligible computes the eligible leader replicas for the target ISR. While the ISR is below min.insync.replicas,
// replicas that leave it stay eligible, because they have every acknowledged record. A broker that had an unclean
// shutdown is not eligible, and neither is one that is newly assigned the partition.
func (p *partitionChange) eligible() (elr []int32) {
	if !p.elr {
		return p.old.ELR
	}
	if len(p.isr) >= p.minISR {
		return nil
	}
	for _, id := range append(slices.Clone(p.old.ELR), p.old.ISR...) {
		anew := slices.Contains(p.replicas, id) && !p.old.HasReplica(id)
		listed := slices.Contains(p.isr, id) || slices.Contains(elr, id)
		if !listed && id != p.unclean && !anew {
			elr = append(elr, id)
		}
	}
	slices.Sort(elr)
	return elr
}

// setLastKnown records the last leader of a partition that loses its leader. That broker is elected if no replica is
// known to have all records.
func (p *partitionChange) setLastKnown(r *logrecord.PartitionChangeRecord) {
	switch {
	case r.Leader == image.NoLeader && len(p.old.LastKnownELR) == 0:
		r.LastKnownElr = []int32{p.old.Leader}
	case r.Leader >= 0 && len(p.old.LastKnownELR) > 0:
		r.LastKnownElr = []int32{}
	}
}

func (p *partitionChange) setAssignment(r *logrecord.PartitionChangeRecord) {
	set(&r.Replicas, p.old.Replicas, p.replicas)
	set(&r.RemovingReplicas, p.old.RemovingReplicas, p.removing)
	set(&r.AddingReplicas, p.old.AddingReplicas, p.adding)
	if !p.version.AssignedDirs() {
		return
	}
	dirs := make([]wire.UUID, len(p.replicas))
	for n, id := range p.replicas {
		switch {
		case id == p.moved:
			dirs[n] = p.movedTo
		case p.old.HasReplica(id):
			dirs[n] = p.old.Directory(id)
		default:
			dirs[n] = directory(p.image, id)
		}
	}
	if !slices.Equal(dirs, p.old.Directories) {
		r.Directories = dirs
	}
}

// except returns ids without some of them.
func except(ids, some []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(some, id) })
}

func containsAll[T comparable](ids, some []T) bool {
	return !slices.ContainsFunc(some, func(id T) bool { return !slices.Contains(ids, id) })
}
