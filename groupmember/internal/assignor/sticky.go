package assignor

import (
	"slices"

	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
)

// Assign balances as well as the subscriptions allow, and moves as few partitions as it can. The previous assignment
// comes from UserData, because eager members revoke everything before they join.
func (Sticky) Assign(topics []topicRacks, members []subscription) (map[string][]partition, error) {
	members = slices.Clone(members)
	for i := range members {
		members[i].Owned, members[i].Generation = parseStickyUserData(members[i].UserData)
	}
	return newSolver(topics, members).solve(), nil
}

// Assign is like Sticky's, but leaves a partition that changes owners unassigned. Its old owner revokes it, and the
// next rebalance gives it to the new one.
func (CooperativeSticky) Assign(topics []topicRacks, members []subscription) (map[string][]partition, error) {
	out := newSolver(topics, members).solve()
	claims := map[partition][]string{}
	for i := range members {
		for _, tp := range members[i].Owned {
			claims[tp] = append(claims[tp], members[i].MemberID)
		}
	}
	for id, list := range out {
		out[id] = slices.DeleteFunc(list, func(tp partition) bool {
			owners := claims[tp]
			return len(owners) > 0 && !slices.Contains(owners, id)
		})
	}
	return out, nil
}

// UserData is what the member has, with its generation, in StickyAssignor's own layout (version 1): an array of
// topics with partitions, then the generation.
func (Sticky) UserData(last []partition, generation int32) []byte {
	if generation < 0 {
		return nil
	}
	last = slices.SortedFunc(slices.Values(last), partition.Compare)
	var topics [][]partition
	for i, tp := range last {
		if i == 0 || last[i-1].Topic != tp.Topic {
			topics = append(topics, nil)
		}
		topics[len(topics)-1] = append(topics[len(topics)-1], tp)
	}
	b := wire.AppendInt32(nil, int32(len(topics)))
	for _, list := range topics {
		b = wire.AppendInt32(wire.AppendString(b, list[0].Topic), int32(len(list)))
		for _, tp := range list {
			b = wire.AppendInt32(b, tp.Partition)
		}
	}
	return wire.AppendInt32(b, generation)
}

// UserData is the generation, for leaders that do not read it from the subscription (before Kafka 3.2).
func (CooperativeSticky) UserData(_ []partition, generation int32) []byte {
	return wire.AppendInt32(nil, generation)
}

// parseStickyUserData reads versions 0 (without generation) and 1. What cannot be read counts as nothing: the member
// then just has no claim.
func parseStickyUserData(b []byte) ([]partition, int32) {
	r := wire.NewReader(b)
	var out []partition
	for n := r.Int32(); n > 0 && r.Err() == nil; n-- {
		topic := r.String()
		for k := r.Int32(); k > 0 && r.Err() == nil; k-- {
			out = append(out, partition{Topic: topic, Partition: r.Int32()})
		}
	}
	generation := int32(-1)
	if r.Err() == nil && r.Remaining() >= 4 {
		generation = r.Int32()
	}
	if r.Err() != nil {
		return nil, machine.NoGeneration
	}
	return out, generation
}

// claims finds the previous owners of each partition: the members that report it with the newest generation. It ignores
// partitions that no longer exist or are no longer subscribed.
func (s *solver) claims() {
	newest := make([]int32, len(s.parts))
	for m := range s.members {
		for _, tp := range s.members[m].Owned {
			p, exists := s.index[tp]
			generation := s.members[m].Generation
			if !exists || !s.may[m][s.parts[p].topic] {
				continue
			}
			outdated := len(s.previous[p]) > 0 && generation < newest[p]
			if s.home(p, m) || outdated {
				continue
			}
			if generation > newest[p] {
				s.previous[p] = s.previous[p][:0]
			}
			newest[p] = generation
			s.previous[p] = append(s.previous[p], m)
		}
	}
}
