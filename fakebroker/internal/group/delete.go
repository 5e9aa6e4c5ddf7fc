package group

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Delete requests the deletion of groups. The response is a []errcode.Code with one code per group.
type Delete struct{ Groups []string }

// delete removes groups without members, with their offsets.
func (m *Machine) delete(req Delete, out *coordinator.Result) []errcode.Code {
	out.Divisible = true // safe to write in parts: the client's retry deletes the rest
	codes := make([]errcode.Code, len(req.Groups))
	seen := make(map[string]bool)
	for i, id := range req.Groups {
		g := m.groups[id]
		switch {
		case g == nil:
			codes[i] = errcode.GroupIdNotFound
			continue
		case g.protocol.currentState() != Empty:
			codes[i] = errcode.NonEmptyGroup
			continue
		case seen[id]:
			continue
		}
		seen[id] = true
		removeAllOffsets(g, out)
		g.protocol.tombstones(out)
		m.changed(id, out)
	}
	return codes
}
