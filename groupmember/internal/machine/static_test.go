package machine_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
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

// stayFenced refuses the member for a while, or until it ends. A JoinGroup without its id would fence a successor.
func (s *script) stayFenced(id string, d time.Duration) {
	for until := s.now.Add(d); s.now.Before(until) && !s.eff.Ended; {
		s.wake()
		require.Equal(s, id, s.request().Body.(*message.JoinGroupRequest).MemberId)
		s.answer(wire.KeyJoinGroup, &message.JoinGroupResponse{ErrorCode: fenced})
	}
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
				s.stayFenced(id, session/2)
				s.wake()
				s.answer(wire.KeyJoinGroup, &message.JoinGroupResponse{ErrorCode: int16(errcode.CoordinatorLoadInProgress)})
				s.stayFenced(id, session)
				require.NoError(t, s.eff.Err)
				s.wake()
				s.answer(wire.KeyJoinGroup, &message.JoinGroupResponse{ErrorCode: int16(errcode.UnknownMemberId)})
				s.wake()
				require.Empty(t, s.request().Body.(*message.JoinGroupRequest).MemberId)
			}
		})
	}
}

func TestAStaticMemberEndsIfTheOtherOneOutlivesASession(t *testing.T) {
	s := joiningStatic(t)
	s.giveID("pod-1")
	s.failOver()
	s.answer(wire.KeyJoinGroup, &message.JoinGroupResponse{ErrorCode: fenced})
	s.stayFenced("pod-1", 2*session)
	require.ErrorIs(t, s.eff.Err, machine.ErrFenced)
}

func TestAJoiningStaticMemberEndsWhenItsOwnCoordinatorFencesIt(t *testing.T) {
	s := joiningStatic(t)
	s.giveID("pod-1")
	s.answer(wire.KeySyncGroup, &message.SyncGroupResponse{ErrorCode: fenced})
	require.ErrorIs(t, s.eff.Err, machine.ErrFenced)
}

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

// Both protocols tell of the wait once for each coordinator, since each one begins it anew.
func TestTheWaitForAnInstanceIDIsReportedAndRestartsWithTheCoordinator(t *testing.T) {
	for protocol, taken := range map[machine.Protocol]errcode.Code{
		machine.Classic:  errcode.FencedInstanceId,
		machine.Consumer: errcode.UnreleasedInstanceId,
	} {
		t.Run(protocol.String(), func(t *testing.T) {
			s := step(t, protocol, func(c *machine.Config) { c.InstanceID = "pod" })
			s.step(machine.CoordinatorFound{Broker: 1})
			refuse := func(code errcode.Code) {
				s.answer(wire.KeyConsumerGroupHeartbeat, &message.ConsumerGroupHeartbeatResponse{ErrorCode: int16(code)})
			}
			if protocol == machine.Classic {
				s.giveID("pod-1")
				s.failOver()
				refuse = func(code errcode.Code) {
					s.answer(wire.KeyJoinGroup, &message.JoinGroupResponse{ErrorCode: int16(code)})
				}
			}
			reportsIn := func(d time.Duration) (reports int) {
				for until := s.now.Add(d); s.now.Before(until); s.wake() {
					refuse(taken)
					require.NoError(t, s.eff.Err)
					if s.eff.InstanceIDTaken {
						reports++
					}
				}
				return reports
			}
			require.Equal(t, 1, reportsIn(session))
			refuse(errcode.CoordinatorLoadInProgress)
			s.wake()
			require.Equal(t, 1, reportsIn(session))
		})
	}
}

func TestTheWaitForAnInstanceIDOutlastsAReloadThatTheMemberDoesNotSee(t *testing.T) {
	s := step(t, machine.Consumer, func(c *machine.Config) { c.InstanceID, c.Session = "pod", 45*time.Second })
	s.step(machine.CoordinatorFound{Broker: 1})
	taken := &message.ConsumerGroupHeartbeatResponse{ErrorCode: int16(errcode.UnreleasedInstanceId)}
	began := s.now
	for s.answer(wire.KeyConsumerGroupHeartbeat, taken); s.eff.Err == nil; s.answer(wire.KeyConsumerGroupHeartbeat, taken) {
		s.wake()
	}
	require.InDelta(t, 95, s.now.Sub(began).Seconds(), 5)
}
