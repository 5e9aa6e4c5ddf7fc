package group

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
)

// Departed removes all members of all groups. It is sent when the log is a copy of another cluster's, whose members
// never connect here. New members then need not wait for the old sessions to expire. Generations and offsets stay.
// There is no response.
type Departed struct{}

func (m *Machine) departed(now time.Time, out *coordinator.Result) {
	out.Divisible = true
	for _, g := range m.sorted() {
		why := Event{Cause: MemberLeft, Reason: "the members belong to the cluster that this one is a copy of"}
		if g.protocol.evictAll(now, why, out) {
			m.changed(g.id, out)
		}
	}
}
