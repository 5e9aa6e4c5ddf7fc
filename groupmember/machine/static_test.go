package machine_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/groupmember/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

const fenced = int16(errcode.FencedInstanceId)

func joiningStatic(t *testing.T) *script {
	s := step(t, machine.Classic, func(c *machine.Config) { c.InstanceID = "pod" })
	s.step(machine.CoordinatorFound{Broker: 1})
	return s
}

// answer responds to the request of that kind among those of the last step.
func (s *script) answer(key wire.Key, response message.Response) {
	for _, req := range s.sent {
		if req.Body.Key() == key {
			s.step(machine.Answered{Request: req, Response: response})
			return
		}
	}
	require.Fail(s, "no such request was sent", key)
}

func (s *script) giveID(id string) {
	s.answer(wire.KeyJoinGroup, &message.JoinGroupResponse{GenerationId: 5, MemberId: id, Leader: "other", ProtocolName: new("range")})
}

// failOver moves the coordinator while the member waits for its assignment.
func (s *script) failOver() {
	s.answer(wire.KeySyncGroup, &message.SyncGroupResponse{ErrorCode: int16(errcode.NotCoordinator)})
	s.wake()
	s.step(machine.CoordinatorFound{Broker: 2})
}

func (s *script) requireNewJoin() {
	require.NoError(s, s.eff.Err)
	s.wake()
	require.Empty(s, s.request().Body.(*message.JoinGroupRequest).MemberId)
}

// The new coordinator still has the id of the process before the restart.
func TestAStaticMemberOutlivesCoordinatorsThatLoseItsID(t *testing.T) {
	for key, response := range map[wire.Key]message.Response{
		wire.KeyHeartbeat: &message.HeartbeatResponse{ErrorCode: fenced},
		wire.KeyJoinGroup: &message.JoinGroupResponse{ErrorCode: fenced},
	} {
		t.Run(key.String(), func(t *testing.T) {
			s := joiningStatic(t)
			for _, id := range []string{"pod-1", "pod-2", "pod-3"} {
				s.giveID(id)
				s.failOver()
				s.answer(key, response)
				s.requireNewJoin()
			}
		})
	}
}

// A paused coordinator may read the JoinGroup of the process before the restart last.
func TestAStaticMemberWithoutAnAssignmentEndsWhenItIsFencedTwice(t *testing.T) {
	s := joiningStatic(t)
	s.giveID("pod-1")
	s.answer(wire.KeySyncGroup, &message.SyncGroupResponse{ErrorCode: fenced})
	s.requireNewJoin()
	s.answer(wire.KeyJoinGroup, &message.JoinGroupResponse{ErrorCode: fenced})
	require.ErrorIs(t, s.eff.Err, machine.ErrFenced)
}

// Otherwise an old process would fence its successor.
func TestAStaticMemberWithAnAssignmentEndsWhenItIsFencedAfterAFailover(t *testing.T) {
	s := joiningStatic(t)
	s.giveID("pod-1")
	s.answer(wire.KeySyncGroup, &message.SyncGroupResponse{})
	s.step(machine.Rejoin{Reason: "test"})
	s.giveID("pod-1")
	s.failOver()
	s.answer(wire.KeyJoinGroup, &message.JoinGroupResponse{ErrorCode: fenced})
	require.ErrorIs(t, s.eff.Err, machine.ErrFenced)
}
