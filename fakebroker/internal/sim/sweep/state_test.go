//go:build explore

package sweep

import (
	"cmp"
	"slices"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// reconcile mostly makes the fields of a request fit each other. Otherwise few would pass the first checks.
func (g *generator) reconcile(req message.Request) {
	if r, ok := req.(*message.AddPartitionsToTxnRequest); ok {
		r.Transactions, g.txn = nil, r.V3AndBelowTransactionalId
	}
	if mostly(g, false, true) {
		return
	}

	switch r := req.(type) {
	case *message.ConsumerGroupHeartbeatRequest:
		r.TopicPartitions = []message.ConsumerGroupHeartbeatRequestTopicPartitions{}
		if r.MemberEpoch > 0 {
			r.TopicPartitions = append(r.TopicPartitions, g.member().partitions...)
		}
		if r.MemberEpoch > 0 && g.IntN(4) > 0 { // nothing has changed
			r.SubscribedTopicNames, r.SubscribedTopicRegex, r.ServerAssignor, r.RebalanceTimeoutMs = nil, nil, nil, -1
		}
	case *message.StreamsGroupHeartbeatRequest:
		none := []message.StreamsGroupHeartbeatRequestTaskIds{}
		r.ActiveTasks, r.StandbyTasks, r.WarmupTasks = none, none, none
		if r.MemberEpoch != 0 {
			r.Topology, r.ActiveTasks = nil, append(none, g.member().tasks...)
		} else if r.Topology == nil {
			r.Topology = &message.StreamsGroupHeartbeatRequestTopology{
				Subtopologies: []message.StreamsGroupHeartbeatRequestSubtopology{{SubtopologyId: "0", SourceTopics: []string{"a"}}}}
		}
	case *message.ShareAcknowledgeRequest:
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				for i, b := range p.AcknowledgementBatches {
					p.AcknowledgementBatches[i].LastOffset = max(b.FirstOffset, b.LastOffset)
				}
			}
		}
	case *message.MetadataRequest:
		for i := range r.Topics {
			r.Topics[i].TopicId = wire.UUID{}
		}
	case *message.DeleteTopicsRequest:
		for i := range r.Topics {
			if g.IntN(2) == 0 {
				r.Topics[i].TopicId = wire.UUID{}
			} else {
				r.Topics[i].Name = nil
			}
		}
	case *message.DescribeQuorumRequest:
		r.Topics = []message.DescribeQuorumRequestTopicData{
			{TopicName: "__cluster_metadata", Partitions: []message.DescribeQuorumRequestPartitionData{{}}}}
	case *message.CreateDelegationTokenRequest:
		r.OwnerPrincipalType, r.OwnerPrincipalName = new("User"), new("ann")
	}
}

// learn keeps what later requests need from a response.
func (g *generator) learn(x *exchange, resp message.Response) {
	switch r := resp.(type) {
	case *message.MetadataResponse:
		for _, t := range r.Topics {
			if t.Name != nil && t.TopicId != (wire.UUID{}) {
				g.topicIDs[*t.Name] = t.TopicId
			}
		}
	case *message.CreateDelegationTokenResponse:
		if r.ErrorCode == 0 {
			g.hmac = r.Hmac
		}
	case *message.InitProducerIdResponse:
		if r.ErrorCode == 0 {
			g.producers[x.txn] = producerID{r.ProducerId, r.ProducerEpoch}
		}
	case *message.EndTxnResponse:
		if r.ErrorCode == 0 && x.version >= 5 {
			g.producers[x.txn] = producerID{r.ProducerId, r.ProducerEpoch}
		}
	case *message.FetchResponse:
		if r.SessionId != 0 {
			g.fetchSession.id, g.fetchSession.epoch = r.SessionId, x.request.(*message.FetchRequest).SessionEpoch+1
		}
	default:
		if x.sender != nil {
			g.learnAsMember(x, resp)
		}
	}
}

func (g *generator) learnAsMember(x *exchange, resp message.Response) {
	m := x.sender
	switch r := resp.(type) {
	case *message.JoinGroupResponse:
		switch errcode.Code(r.ErrorCode) {
		case errcode.None, errcode.MemberIdRequired:
			m.id = cmp.Or(r.MemberId, m.id)
			g.noteEpoch(x, 0, r.GenerationId)
		case errcode.UnknownMemberId:
			m.id = ""
		}
	case *message.ConsumerGroupHeartbeatResponse:
		g.noteEpoch(x, r.ErrorCode, r.MemberEpoch)
		if r.Assignment != nil {
			m.partitions = nil
			for _, t := range r.Assignment.TopicPartitions {
				m.partitions = append(m.partitions,
					message.ConsumerGroupHeartbeatRequestTopicPartitions{TopicId: t.TopicId, Partitions: t.Partitions})
			}
		}
	case *message.ShareGroupHeartbeatResponse:
		g.noteEpoch(x, r.ErrorCode, r.MemberEpoch)
	case *message.StreamsGroupHeartbeatResponse:
		g.noteEpoch(x, r.ErrorCode, r.MemberEpoch)
		if r.ActiveTasks != nil {
			m.tasks = nil
			for _, t := range r.ActiveTasks {
				m.tasks = append(m.tasks,
					message.StreamsGroupHeartbeatRequestTaskIds{SubtopologyId: t.SubtopologyId, Partitions: t.Partitions})
			}
		}
	case *message.ShareFetchResponse:
		m.noteSession(r.ErrorCode, x.request.(*message.ShareFetchRequest).ShareSessionEpoch)
	case *message.ShareAcknowledgeResponse:
		m.noteSession(r.ErrorCode, x.request.(*message.ShareAcknowledgeRequest).ShareSessionEpoch)
	}
}

func (g *generator) noteEpoch(x *exchange, code int16, epoch int32) {
	switch errcode.Code(code) {
	case errcode.None:
		x.sender.epoch = max(epoch, 0)
		if !slices.Contains(g.members[x.group], x.sender) {
			g.members[x.group] = append(g.members[x.group], x.sender)
		}
	case errcode.UnknownMemberId, errcode.FencedMemberEpoch, errcode.GroupIdNotFound:
		x.sender.epoch = 0
	}
}

func (m *member) noteSession(code int16, sent int32) {
	switch errcode.Code(code) {
	case errcode.None:
		m.sessionEpoch = sent + 1
	case errcode.ShareSessionNotFound, errcode.InvalidShareSessionEpoch:
		m.sessionEpoch = 0
	}
}
