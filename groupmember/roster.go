package groupmember

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
)

// roster has the running members of a process, which RemoveFormerMembers must not take for former ones. It spans all
// clients, since several may have one client id.
type roster struct {
	mu      sync.Mutex
	members map[*Member]struct{}
}

var thisProcess roster

// simulatedProcess has the roster of a client that counts as a process of its own; see seam.OwnProcess.
type simulatedProcess struct{ roster atomic.Pointer[roster] }

func separate(cl *client.Client) {
	seam.SharedOf[simulatedProcess](cl).roster.CompareAndSwap(nil, new(roster))
}

func rosterOf(cl *client.Client) *roster {
	if r := seam.SharedOf[simulatedProcess](cl).roster.Load(); r != nil {
		return r
	}
	return &thisProcess
}

func (r *roster) add(m *Member) (remove func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.members == nil {
		r.members = map[*Member]struct{}{}
	}
	r.members[m] = struct{}{}

	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.members, m)
	}
}

// memberIDs returns the ids of the running members in a group.
func (r *roster) memberIDs(group string) (ids []string) {
	r.mu.Lock()
	members := slices.Collect(maps.Keys(r.members))
	r.mu.Unlock()

	for _, m := range members {
		if m.cfg.GroupID != group || seam.ProcessHasEnded(m.cl) {
			continue
		}
		if id, runs := m.idIfRunning(); runs { // one that has ended leaves the roster a moment later
			ids = append(ids, id)
		}
	}
	return ids
}

// idIfRunning does not read m.ctx. The caller may be in another bubble of testing/synctest than m, and the runtime ends
// the process if it touches a channel of m.
func (m *Member) idIfRunning() (id string, runs bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.machine.Generation().MemberID, !m.ended
}
