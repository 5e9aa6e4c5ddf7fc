package groupmember

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

func (m *StreamsMember) heartbeat(ctx context.Context, epoch int32, unsure bool) (heartbeatResult, error) {
	h := m.h
	req := m.request(epoch, unsure)
	raw, err := h.send(ctx, req)
	if err != nil {
		return heartbeatResult{}, err
	}
	resp := raw.(*message.StreamsGroupHeartbeatResponse)
	if err := h.responseError(req, resp.ErrorCode, resp.ErrorMessage); err != nil || epoch < 0 {
		return heartbeatResult{}, err
	}
	var assigned map[TaskID]TaskRole
	if resp.ActiveTasks != nil {
		assigned = rolesOf(resp.ActiveTasks, resp.StandbyTasks, resp.WarmupTasks)
	} else if unsure {
		assigned, err = m.lookUp(ctx)
		if err != nil {
			return heartbeatResult{}, err
		}
	}
	m.reportStatus(resp.Status)
	h.mu.Lock()
	defer h.mu.Unlock()
	if assigned != nil {
		m.assigned = assigned
		m.reconcile()
	}
	if req.TaskOffsets != nil {
		m.report = time.Now().Add(time.Duration(resp.TaskOffsetIntervalMs) * time.Millisecond)
	}
	m.peerEpoch = resp.EndpointInformationEpoch
	if resp.PartitionsByUserEndpoint != nil {
		m.peers = nil
		for _, p := range resp.PartitionsByUserEndpoint {
			m.peers = append(m.peers, Peer{Endpoint{p.UserEndpoint.Host, p.UserEndpoint.Port}, flatten(p.ActivePartitions), flatten(p.StandbyPartitions)})
		}
	}
	return heartbeatResult{resp.MemberEpoch, resp.HeartbeatIntervalMs, len(m.assigned) == 0}, nil
}

// request builds a heartbeat with the tasks that the member owns. The joining heartbeat also has the topology and the
// member's settings.
func (m *StreamsMember) request(epoch int32, unsure bool) *message.StreamsGroupHeartbeatRequest {
	h := m.h
	h.mu.Lock()
	defer h.mu.Unlock()
	req := message.NewStreamsGroupHeartbeatRequest()
	req.GroupId = h.cfg.GroupID
	req.MemberId = h.id
	req.MemberEpoch = epoch
	req.EndpointInformationEpoch, req.ShutdownApplication = m.peerEpoch, m.stopAll
	if unsure {
		req.EndpointInformationEpoch = -1 // a new coordinator restarts this epoch
	}
	req.ActiveTasks = m.owned(TaskActive)
	req.StandbyTasks = m.owned(TaskStandby)
	req.WarmupTasks = m.owned(TaskWarmup)
	if h.cfg.InstanceID != "" {
		req.InstanceId = &h.cfg.InstanceID
	}
	for _, t := range m.tasks {
		if t.reported && !t.gone && !time.Now().Before(m.report) {
			o := message.StreamsGroupHeartbeatRequestTaskOffset{SubtopologyId: t.ID.Subtopology, Partition: t.ID.Partition, Offset: t.offset}
			req.TaskOffsets = append(req.TaskOffsets, o)
			o.Offset = t.end
			req.TaskEndOffsets = append(req.TaskEndOffsets, o)
		}
	}
	if epoch != 0 {
		return req
	}
	req.Topology = m.topology
	req.ProcessId = new(cmp.Or(m.app.Process, h.id))
	req.ClientTags = keyValues(m.app.Tags)
	req.RebalanceTimeoutMs = int32(min(h.cfg.RebalanceTimeout.Milliseconds(), math.MaxInt32))
	if h.cfg.Rack != "" {
		req.RackId = &h.cfg.Rack
	}
	if e := m.app.Endpoint; e != (Endpoint{}) {
		req.UserEndpoint = &message.StreamsGroupHeartbeatRequestEndpoint{Host: e.Host, Port: e.Port}
	}
	return req
}

// owned lists the tasks in one role that the member has not given up. h.mu is held.
func (m *StreamsMember) owned(role TaskRole) []message.StreamsGroupHeartbeatRequestTaskIds {
	list := []message.StreamsGroupHeartbeatRequestTaskIds{}
	for _, part := range m.topology.Subtopologies {
		ids := message.StreamsGroupHeartbeatRequestTaskIds{SubtopologyId: part.SubtopologyId}
		for _, t := range m.tasks {
			if t.Role == role && !t.gone && t.ID.Subtopology == part.SubtopologyId {
				ids.Partitions = append(ids.Partitions, t.ID.Partition)
			}
		}
		if ids.Partitions != nil {
			list = append(list, ids)
		}
	}
	return list
}

// lookUp fetches the member's assignment with StreamsGroupDescribe. Heartbeats carry an assignment only once, and that
// response may have been lost.
func (m *StreamsMember) lookUp(ctx context.Context) (map[TaskID]TaskRole, error) {
	req := message.NewStreamsGroupDescribeRequest()
	req.GroupIds = []string{m.h.cfg.GroupID}
	resp, err := m.h.send(ctx, req)
	if err != nil {
		return nil, err
	}
	for _, g := range resp.(*message.StreamsGroupDescribeResponse).Groups {
		if err := m.h.responseError(req, g.ErrorCode, g.ErrorMessage); err != nil {
			return nil, err
		}
		for _, x := range g.Members {
			if x.MemberId == m.h.id {
				return rolesOf(x.Assignment.ActiveTasks, x.Assignment.StandbyTasks, x.Assignment.WarmupTasks), nil
			}
		}
	}
	return nil, errcode.UnknownMemberId
}

func rolesOf[T message.StreamsGroupHeartbeatResponseTaskIds | message.StreamsGroupDescribeResponseTaskIds](active, standby, warmup []T) map[TaskID]TaskRole {
	roles := map[TaskID]TaskRole{}
	for role, list := range map[TaskRole][]T{TaskActive: active, TaskStandby: standby, TaskWarmup: warmup} {
		for _, t := range list {
			ids := message.StreamsGroupHeartbeatResponseTaskIds(t)
			for _, p := range ids.Partitions {
				roles[TaskID{ids.SubtopologyId, p}] = role
			}
		}
	}
	return roles
}

func flatten(topics []message.StreamsGroupHeartbeatResponseTopicPartition) (parts []TopicPartition) {
	for _, t := range topics {
		for _, p := range t.Partitions {
			parts = append(parts, TopicPartition{Topic: t.Topic, Partition: p})
		}
	}
	return parts
}

// reportStatus reports new statuses to the log and to OnStatus. Nil means that nothing has changed.
func (m *StreamsMember) reportStatus(list []message.Status) {
	if list == nil {
		return
	}
	var before, now []Status
	for _, s := range list {
		now = append(now, Status{StatusKind(s.StatusCode), s.StatusDetail})
	}
	m.h.change(func() { before, m.status = m.status, now })
	for _, s := range now {
		if slices.Contains(before, s) {
			continue
		}
		level := slog.LevelWarn
		if s.Kind == StatusAssignmentDelayed || s.Kind == StatusMissingInternalTopics {
			level = slog.LevelInfo
		}
		m.h.cl.Logger().Log(m.h.ctx, level, "kafka group member: "+s.Detail, "group", m.h.cfg.GroupID)
		if m.app.OnStatus != nil {
			m.app.OnStatus(s)
		}
	}
}
