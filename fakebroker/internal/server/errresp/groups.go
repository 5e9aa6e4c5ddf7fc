package errresp

import (
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ForGroup is the answer to a request about groups that failed as a whole; nil for other APIs.
func ForGroup(body message.Request, version int16, code errcode.Code) message.Response {
	c := int16(code)
	switch req := body.(type) {
	case *message.JoinGroupRequest:
		resp := message.NewJoinGroupResponse()
		resp.ErrorCode, resp.MemberId, resp.ProtocolName = c, req.MemberId, nil
		if version < 7 {
			resp.ProtocolName = new(string)
		}
		return resp
	case *message.SyncGroupRequest:
		return &message.SyncGroupResponse{ErrorCode: c, Assignment: []byte{}}
	case *message.HeartbeatRequest:
		return &message.HeartbeatResponse{ErrorCode: c}
	case *message.LeaveGroupRequest:
		return &message.LeaveGroupResponse{ErrorCode: c}
	case *message.OffsetDeleteRequest:
		return &message.OffsetDeleteResponse{ErrorCode: c}
	case *message.ListGroupsRequest:
		return &message.ListGroupsResponse{ErrorCode: c}
	case *message.OffsetCommitRequest:
		return failedOffsetCommit(req, c)
	case *message.OffsetFetchRequest:
		return failedOffsetFetch(version, req, c)
	case *message.ConsumerGroupHeartbeatRequest:
		resp := message.NewConsumerGroupHeartbeatResponse()
		resp.ErrorCode = c
		return resp
	case *message.ShareGroupHeartbeatRequest:
		resp := message.NewShareGroupHeartbeatResponse()
		resp.ErrorCode = c
		return resp
	case *message.ShareGroupDescribeRequest:
		resp := message.NewShareGroupDescribeResponse()
		for _, id := range req.GroupIds {
			resp.Groups = append(resp.Groups, message.ShareGroupDescribeResponseDescribedGroup{ErrorCode: c, GroupId: id, AuthorizedOperations: OperationsOmitted})
		}
		return resp
	case *message.StreamsGroupHeartbeatRequest:
		resp := message.NewStreamsGroupHeartbeatResponse()
		resp.ErrorCode, resp.Status = c, []message.Status{}
		return resp
	case *message.StreamsGroupTopologyDescriptionUpdateRequest:
		resp := message.NewStreamsGroupTopologyDescriptionUpdateResponse()
		resp.ErrorCode = c
		return resp
	case *message.StreamsGroupDescribeRequest:
		resp := message.NewStreamsGroupDescribeResponse()
		for _, id := range req.GroupIds {
			d := message.StreamsGroupDescribeResponseDescribedGroup{}
			d.SetDefaults()
			d.GroupId, d.ErrorCode = id, c
			resp.Groups = append(resp.Groups, d)
		}
		return resp
	case *message.FindCoordinatorRequest:
		keys := req.CoordinatorKeys
		if version < 4 {
			keys = []string{req.CoordinatorKey}
		}
		return FindCoordinator(version, keys, func(string) message.Coordinator { return NoCoordinator(code, "") })
	case *message.DescribeGroupsRequest:
		resp := message.NewDescribeGroupsResponse()
		for _, id := range req.Groups {
			resp.Groups = append(resp.Groups, message.DescribeGroupsResponseDescribedGroup{ErrorCode: c, GroupId: id, AuthorizedOperations: OperationsOmitted})
		}
		return resp
	case *message.ConsumerGroupDescribeRequest:
		resp := message.NewConsumerGroupDescribeResponse()
		for _, id := range req.GroupIds {
			resp.Groups = append(resp.Groups, message.ConsumerGroupDescribeResponseDescribedGroup{ErrorCode: c, GroupId: id, AuthorizedOperations: OperationsOmitted})
		}
		return resp
	case *message.DeleteGroupsRequest:
		resp := message.NewDeleteGroupsResponse()
		for _, id := range req.GroupsNames {
			resp.Results = append(resp.Results, message.DeletableGroupResult{ErrorCode: c, GroupId: id})
		}
		return resp
	}
	return nil
}

func failedOffsetCommit(req *message.OffsetCommitRequest, c int16) *message.OffsetCommitResponse {
	resp := message.NewOffsetCommitResponse()
	for i := range req.Topics {
		t := message.OffsetCommitResponseTopic{Name: req.Topics[i].Name, TopicId: req.Topics[i].TopicId}
		for j := range req.Topics[i].Partitions {
			t.Partitions = append(t.Partitions, message.OffsetCommitResponsePartition{PartitionIndex: req.Topics[i].Partitions[j].PartitionIndex, ErrorCode: c})
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

func failedOffsetFetch(version int16, req *message.OffsetFetchRequest, c int16) *message.OffsetFetchResponse {
	resp := message.NewOffsetFetchResponse()
	switch {
	case version >= 8:
		for i := range req.Groups {
			resp.Groups = append(resp.Groups, message.OffsetFetchResponseGroup{GroupId: req.Groups[i].GroupId, ErrorCode: c})
		}
	case version >= 2:
		resp.ErrorCode = c
	default:
		for i := range req.Topics {
			t := message.OffsetFetchResponseTopic{Name: req.Topics[i].Name}
			for _, p := range req.Topics[i].PartitionIndexes {
				t.Partitions = append(t.Partitions, message.OffsetFetchResponsePartition{PartitionIndex: p, CommittedOffset: -1, CommittedLeaderEpoch: -1, Metadata: new(string), ErrorCode: c})
			}
			resp.Topics = append(resp.Topics, t)
		}
	}
	return resp
}

// FindCoordinator puts what find says about each key into the form of the request's version.
func FindCoordinator(version int16, keys []string, find func(key string) message.Coordinator) *message.FindCoordinatorResponse {
	resp := message.NewFindCoordinatorResponse()
	if version >= 4 {
		resp.Coordinators = make([]message.Coordinator, 0, len(keys))
		for _, key := range keys {
			c := find(key)
			c.Key = key
			resp.Coordinators = append(resp.Coordinators, c)
		}
		return resp
	}
	c := find(keys[0])
	text := *c.ErrorMessage
	if text == "" { // as Apache Kafka has it for NONE, too
		text = errcode.Code(c.ErrorCode).Name()
	}
	resp.ErrorCode, resp.ErrorMessage, resp.NodeId, resp.Host, resp.Port = c.ErrorCode, &text, c.NodeId, c.Host, c.Port
	return resp
}

func NoCoordinator(code errcode.Code, text string) message.Coordinator {
	return message.Coordinator{NodeId: -1, Port: -1, ErrorCode: int16(code), ErrorMessage: &text}
}
