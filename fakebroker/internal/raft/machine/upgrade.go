package machine

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Upgrade raises kraft.version from 0 to 1: the leader writes the static voters to the log, with their directory ids.
// Each voter reports its id by UpdateRaftVoter, so all of them must be running. With validateOnly nothing is written.
func (m *Machine) Upgrade(now time.Time, epoch int32, validateOnly bool) (Effects, error) {
	if !m.Leads() || epoch != m.election.Epoch {
		return Effects{}, fmt.Errorf("%w: upgrade in epoch %d, this replica is %s in epoch %d", ErrNotLeader, epoch, m.role, m.election.Epoch)
	}
	if m.KRaftVersion() > 0 {
		return Effects{}, nil
	}
	voters := m.leading.introduced.with(m.o.Self)
	for _, id := range m.Voters().IDs() {
		switch v := voters.find(id); {
		case v == nil:
			return Effects{}, &UpgradeError{id, "has not reported its directory id yet: start it, wait a few seconds, and try again"}
		case v.MaxKRaftVersion < 1:
			return Effects{}, &UpgradeError{id, "supports only level 0"}
		}
	}
	if validateOnly {
		return Effects{}, nil
	}
	m.now = now
	m.note("kraft.version 0 -> 1 with the voters %v at offset %d", voters.IDs(), m.log.End)
	m.appendControls(VotersControls(voters)...)
	return m.finish(), nil
}

// An UpgradeError names the voter that keeps kraft.version at 0.
type UpgradeError struct {
	Voter int32
	Why   string
}

// Error is a sentence for the administrator.
func (e *UpgradeError) Error() string { return fmt.Sprintf("Controller %d %s.", e.Voter, e.Why) }

// Unwrap returns the code that the administrator gets.
func (e *UpgradeError) Unwrap() error { return errcode.InvalidUpdateVersion }
