package group

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
)

// Departed says that no member of any group exists any more: the log is a copy of another cluster's, and the members stay with
// that one. Who joins here need not wait until their sessions end. Generations and offsets stay. There is no answer.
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
