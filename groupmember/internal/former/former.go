// Package former finds the members that an earlier process has left in a consumer group, and removes them. [Choose]
// decides, and a [Coordinator] sends the requests.
package former

import "slices"

// Member is what the coordinator tells about one member.
type Member struct {
	ID       string
	ClientID string
	Host     string
	// MayReturn is set for a static member that may have closed in order. With KIP-848 its epoch shows that. A classic
	// one sends nothing when it closes, so each of them may. Its successor replaces it at once anyway.
	MayReturn bool
}

// Choose returns the ids of the members that have clientID, except those in own and those that may return. hosts are
// the hosts of these members, sorted. Several hosts mean that processes share the id, so it returns no member then. The
// host of this process does not count, since its address may have changed with the restart.
func Choose(members []Member, clientID string, own []string) (ids, hosts []string) {
	for _, m := range members {
		if m.ClientID == clientID && !m.MayReturn && !slices.Contains(own, m.ID) {
			ids = append(ids, m.ID)
			hosts = append(hosts, m.Host)
		}
	}

	slices.Sort(hosts)
	hosts = slices.Compact(hosts)
	if len(hosts) > 1 {
		return nil, hosts
	}
	return ids, hosts
}
