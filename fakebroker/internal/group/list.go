package group

import (
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/wire/message"
)

// Group types as ListGroups names them.
const (
	classicType  = "classic"
	consumerType = "consumer"
	streamsType  = "streams"
)

// list handles ListGroups for this partition. Filters ignore case, and an empty filter matches all groups.
func (m *Machine) list(req *message.ListGroupsRequest) *message.ListGroupsResponse {
	resp := &message.ListGroupsResponse{Groups: []message.ListedGroup{}}
	for _, g := range m.sorted() {
		if g.dead() {
			continue
		}
		l := message.ListedGroup{GroupId: g.id, GroupState: string(g.protocol.currentState())}
		l.GroupType, l.ProtocolType = g.protocol.types()
		if passes(req.StatesFilter, l.GroupState) && passes(req.TypesFilter, l.GroupType) {
			resp.Groups = append(resp.Groups, l)
		}
	}
	return resp
}

func passes(filter []string, value string) bool {
	return len(filter) == 0 || slices.ContainsFunc(filter, func(f string) bool { return strings.EqualFold(f, value) })
}
