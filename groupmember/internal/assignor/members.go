package assignor

import (
	"cmp"
	"slices"

	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
)

type (
	partition    = machine.TopicPartition
	topicRacks   = machine.TopicRacks
	subscription = machine.Subscription
)

// ordered is Kafka's order of members: static ones by instance id, then dynamic ones by member id. It makes results
// independent of the order in which members are given, and lets a static member keep its place over restarts.
func ordered(members []subscription) []subscription {
	out := slices.Clone(members)
	slices.SortFunc(out, func(a, b subscription) int {
		return cmp.Or(trueFirst(a.InstanceID != "", b.InstanceID != ""),
			cmp.Compare(a.InstanceID, b.InstanceID), cmp.Compare(a.MemberID, b.MemberID))
	})
	return out
}

// byName is the topics in order of their names.
func byName(topics []topicRacks) []topicRacks {
	out := slices.Clone(topics)
	slices.SortFunc(out, func(a, b topicRacks) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// empty returns an assignment with an empty list for each member.
func empty(members []subscription) map[string][]partition {
	out := make(map[string][]partition, len(members))
	for _, m := range members {
		out[m.MemberID] = []partition{}
	}
	return out
}

// racksMatter reports whether looking at racks can change anything: some member is in a rack that has replicas, and not
// every partition has replicas in all racks.
func racksMatter(members []subscription, topics ...topicRacks) bool {
	all := map[string]bool{}
	for _, t := range topics {
		for _, racks := range t.Racks {
			for _, r := range racks {
				all[r] = true
			}
		}
	}
	delete(all, "")
	if !slices.ContainsFunc(members, func(m subscription) bool { return all[m.Rack] }) {
		return false
	}
	for _, t := range topics {
		for _, racks := range t.Racks {
			for r := range all {
				if !slices.Contains(racks, r) {
					return true
				}
			}
		}
	}
	return false
}

// near reports whether a member is in the rack of one of the replicas, or has no rack.
func near(m *subscription, racks []string) bool {
	return m.Rack == "" || slices.Contains(racks, m.Rack)
}
