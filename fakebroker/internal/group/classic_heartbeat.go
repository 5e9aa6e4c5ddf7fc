package group

import (
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// heartbeat handles Heartbeat. It keeps the session alive, and returns REBALANCE_IN_PROGRESS when the member must
// rejoin.
func (m *Machine) heartbeat(now time.Time, req *message.HeartbeatRequest) *message.HeartbeatResponse {
	code := errcode.UnknownMemberId
	if req.GroupId == "" {
		code = errcode.InvalidGroupId
	} else if p, ok := m.protocolOf(req.GroupId).(classicAPI); ok {
		code = p.heartbeatClassic(now, req)
	}
	return &message.HeartbeatResponse{ErrorCode: int16(code)}
}

func (c *classicGroup) heartbeatClassic(now time.Time, req *message.HeartbeatRequest) errcode.Code {
	if code := c.validate(req.MemberId, req.GroupInstanceId); code != errcode.None {
		return code
	}
	if req.GenerationId != c.generation {
		return errcode.IllegalGeneration
	}
	if c.state == Empty {
		return errcode.UnknownMemberId
	}

	c.restartSession(now, c.member(req.MemberId))
	if c.state == PreparingRebalance {
		return errcode.RebalanceInProgress
	}
	return errcode.None
}
