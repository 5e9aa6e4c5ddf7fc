package group

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/group/assignor"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A reconciliation moves one member's current assignment towards its target assignment.
type reconciliation struct {
	c      *consumerGroup
	member *consumerMember
	// target is the member's target assignment at targetEpoch.
	target      assignor.Partitions
	targetEpoch int32
	// owned holds the partitions that the member reports. It is nil if the request has no such list.
	owned ownedParts
	// reads reports whether the member subscribes to a topic. It is set while the target is older than the
	// subscription, and filters the target. If it is nil, the target applies as it is.
	reads func(wire.UUID) bool
	// gone lists members whose partitions count as free: the previous member id of the same static member.
	gone []string
}

// ownedParts is the set of partitions that a member reports as owned.
type ownedParts map[wire.UUID]map[int32]bool

func ownedOf(list []message.ConsumerGroupHeartbeatRequestTopicPartitions) ownedParts {
	o := make(ownedParts, len(list))
	for i := range list {
		t := make(map[int32]bool, len(list[i].Partitions))
		for _, p := range list[i].Partitions {
			t[p] = true
		}
		o[list[i].TopicId] = t
	}
	return o
}

// within reports whether everything owned is in p.
func (o ownedParts) within(p parts) bool {
	for topic, partitions := range o {
		for partition := range partitions {
			if _, ok := p[topic][partition]; !ok {
				return false
			}
		}
	}
	return true
}

// run returns the updated member, or the same pointer if nothing changes.
func (r *reconciliation) run() *consumerMember {
	x := r.member
	switch x.state {
	case memberUnrevoked:
		if r.owns(x.revoking) {
			return x
		}
	case memberStable:
		if x.epoch == r.targetEpoch && !r.unsubscribed() {
			return x
		}
	}
	return r.next()
}

// owns reports whether the member may still own a partition of p. That is true if it reported nothing.
func (r *reconciliation) owns(p parts) bool {
	if r.owned == nil {
		return true
	}
	for topic, partitions := range p {
		for partition := range partitions {
			if r.owned[topic][partition] {
				return true
			}
		}
	}
	return false
}

func (r *reconciliation) unsubscribed() bool {
	if r.reads == nil {
		return false
	}
	for topic := range r.member.assigned {
		if !r.reads(topic) {
			return true
		}
	}
	return false
}

// next computes the member's next assignment. Revocation comes first, and the member keeps its epoch until it confirms
// that. It then gets the target epoch and all target partitions that are free.
func (r *reconciliation) next() *consumerMember {
	kept := make(parts)
	revoking := make(parts)
	for topic, partitions := range r.member.assigned {
		want := r.wanted(topic)
		for partition, since := range partitions {
			if want[partition] {
				kept.put(topic, partition, since)
			} else {
				revoking.put(topic, partition, since)
			}
		}
	}

	x := *r.member
	x.assigned = kept
	if len(revoking) > 0 && r.owns(revoking) {
		x.state = memberUnrevoked
		x.revoking = revoking
		return &x
	}

	x.state = memberStable
	x.revoking = nil
	for topic := range r.target {
		for partition := range r.wanted(topic) {
			if _, has := r.member.assigned[topic][partition]; has {
				continue
			}
			if r.c.ownedByOther(topic, partition, append(r.gone, x.id)...) {
				x.state = memberUnreleased
			} else {
				x.assigned.put(topic, partition, r.targetEpoch)
			}
		}
	}
	if x.epoch != r.targetEpoch {
		x.previous, x.epoch = x.epoch, r.targetEpoch
	}
	if r.same(&x) {
		return r.member
	}
	return &x
}

func (r *reconciliation) same(x *consumerMember) bool {
	old := r.member
	return x.epoch == old.epoch && x.previous == old.previous && x.state == old.state &&
		sameParts(x.assigned, old.assigned) && sameParts(x.revoking, old.revoking)
}

// wanted returns the target partitions of a topic, or nil if the member no longer subscribes to it.
func (r *reconciliation) wanted(topic wire.UUID) map[int32]bool {
	if r.reads != nil && !r.reads(topic) {
		return nil
	}
	want := make(map[int32]bool, len(r.target[topic]))
	for _, p := range r.target[topic] {
		want[p] = true
	}
	return want
}

func (p parts) put(topic wire.UUID, partition, since int32) {
	if p[topic] == nil {
		p[topic] = make(map[int32]int32)
	}
	p[topic][partition] = since
}
