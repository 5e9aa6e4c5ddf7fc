package group

import (
	"cmp"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A memberCore is what the members of consumer, share and streams groups have in common. Members of share groups have
// no instance id and no rebalance timeout, and are always stable.
type memberCore struct {
	id                   string
	instance, rack       *string
	clientID, clientHost string
	rebalanceMs          int32

	epoch, previous int32
	state           memberState
}

func (x *memberCore) core() *memberCore { return x }

// update copies the fields of a heartbeat. Null fields mean no change.
func (x *memberCore) update(r coordinator.Request, instance, rack *string, rebalanceMs int32) {
	x.clientID, x.clientHost = r.ClientID, r.ClientHost
	x.instance = cmp.Or(instance, x.instance)
	x.rack = cmp.Or(rack, x.rack)
	if rebalanceMs != -1 {
		x.rebalanceMs = rebalanceMs
	}
}

// sameClient compares the fields that update sets.
func (x *memberCore) sameClient(y *memberCore) bool {
	return sameValue(x.instance, y.instance) && sameValue(x.rack, y.rack) &&
		x.clientID == y.clientID && x.clientHost == y.clientHost && x.rebalanceMs == y.rebalanceMs
}

// checkEpoch fences a member with a wrong epoch. Epoch 0 is always accepted, because the member is rejoining. With
// lostResponse, an older epoch is accepted too. That is the case if the member sends its previous epoch, and owns only
// what is still assigned to it.
func (x *memberCore) checkEpoch(groupType string, epoch int32, lostResponse bool) *refusal {
	const text = "The %s group member has a %s member epoch (%d) than the one known by the group coordinator (%d). " +
		"The member must abandon all its partitions and rejoin."
	switch {
	case epoch == joinEpoch || epoch == x.epoch:
		return nil
	case epoch > x.epoch:
		return refuse(errcode.FencedMemberEpoch, text, groupType, "greater", epoch, x.epoch)
	case lostResponse:
		return nil
	}
	return refuse(errcode.FencedMemberEpoch, text, groupType, "smaller", epoch, x.epoch)
}

// event returns an event of the history that the member has caused.
func (x *memberCore) event(cause Cause) Event {
	return Event{Cause: cause, Member: x.id, Instance: deref(x.instance)}
}

var memberStateNames = map[memberState]string{
	memberStable: "stable", memberUnrevoked: "unrevoked", memberUnreleased: "unreleased", memberUnknown: "unknown",
}

// view returns the member for Inspect, without subscription and assignment.
func (x *memberCore) view() Member {
	return Member{ID: x.id, InstanceID: deref(x.instance), ClientID: x.clientID, Host: x.clientHost,
		Epoch: x.epoch, State: memberStateNames[x.state]}
}
