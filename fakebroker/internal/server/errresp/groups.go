package errresp

import (
	"cmp"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ForGroup returns the response to a request for a group coordinator that failed as a whole, or nil for other APIs.
func ForGroup(req message.Request, version int16, code errcode.Code) message.Response {
	return groupAPIs.build(req, failure{version: version, code: int16(code)})
}

// groupAPIs are the APIs of the group coordinator.
var groupAPIs = table{
	wire.KeyFindCoordinator:        of(findCoordinator),
	wire.KeyJoinGroup:              of(joinGroup),
	wire.KeySyncGroup:              of(syncGroup),
	wire.KeyHeartbeat:              topLevelCode,
	wire.KeyLeaveGroup:             topLevelCode,
	wire.KeyListGroups:             topLevelCode,
	wire.KeyDescribeGroups:         of(describeGroups),
	wire.KeyDeleteGroups:           of(deleteGroups),
	wire.KeyOffsetCommit:           of(offsetCommit),
	wire.KeyOffsetFetch:            of(offsetFetch),
	wire.KeyOffsetDelete:           topLevelCode,
	wire.KeyConsumerGroupHeartbeat: topLevelCode,
	wire.KeyConsumerGroupDescribe:  of(consumerGroupDescribe),
	wire.KeyShareGroupHeartbeat:    topLevelCode,
	wire.KeyShareGroupDescribe:     of(shareGroupDescribe),

	wire.KeyStreamsGroupHeartbeat:                 of(streamsGroupHeartbeat),
	wire.KeyStreamsGroupDescribe:                  of(streamsGroupDescribe),
	wire.KeyStreamsGroupTopologyDescriptionUpdate: topLevelCode,
}

func findCoordinator(req *message.FindCoordinatorRequest, f failure) message.Response {
	return FindCoordinator(req, f.version, func(string) message.Coordinator {
		return NoCoordinator(errcode.Code(f.code), "")
	})
}

func joinGroup(req *message.JoinGroupRequest, f failure) message.Response {
	resp := message.NewJoinGroupResponse()
	resp.ErrorCode = f.code
	resp.MemberId = req.MemberId
	resp.ProtocolName = nil
	if f.version < 7 {
		resp.ProtocolName = new(string)
	}
	return resp
}

func syncGroup(_ *message.SyncGroupRequest, f failure) message.Response {
	return &message.SyncGroupResponse{ErrorCode: f.code, Assignment: []byte{}}
}

func describeGroups(req *message.DescribeGroupsRequest, f failure) message.Response {
	resp := message.NewDescribeGroupsResponse()
	for _, id := range req.Groups {
		resp.Groups = append(resp.Groups, message.DescribeGroupsResponseDescribedGroup{ErrorCode: f.code, GroupId: id,
			AuthorizedOperations: OperationsOmitted})
	}
	return resp
}

func deleteGroups(req *message.DeleteGroupsRequest, f failure) message.Response {
	resp := message.NewDeleteGroupsResponse()
	for _, id := range req.GroupsNames {
		resp.Results = append(resp.Results, message.DeletableGroupResult{ErrorCode: f.code, GroupId: id})
	}
	return resp
}

func consumerGroupDescribe(req *message.ConsumerGroupDescribeRequest, f failure) message.Response {
	resp := message.NewConsumerGroupDescribeResponse()
	for _, id := range req.GroupIds {
		resp.Groups = append(resp.Groups, message.ConsumerGroupDescribeResponseDescribedGroup{ErrorCode: f.code,
			GroupId: id, AuthorizedOperations: OperationsOmitted})
	}
	return resp
}

func shareGroupDescribe(req *message.ShareGroupDescribeRequest, f failure) message.Response {
	resp := message.NewShareGroupDescribeResponse()
	for _, id := range req.GroupIds {
		resp.Groups = append(resp.Groups, message.ShareGroupDescribeResponseDescribedGroup{ErrorCode: f.code,
			GroupId: id, AuthorizedOperations: OperationsOmitted})
	}
	return resp
}

func streamsGroupHeartbeat(_ *message.StreamsGroupHeartbeatRequest, f failure) message.Response {
	resp := message.NewStreamsGroupHeartbeatResponse()
	resp.ErrorCode, resp.Status = f.code, []message.Status{}
	return resp
}

func streamsGroupDescribe(req *message.StreamsGroupDescribeRequest, f failure) message.Response {
	resp := message.NewStreamsGroupDescribeResponse()
	for _, id := range req.GroupIds {
		resp.Groups = append(resp.Groups, message.StreamsGroupDescribeResponseDescribedGroup{ErrorCode: f.code,
			GroupId: id, AuthorizedOperations: OperationsOmitted})
	}
	return resp
}

func offsetCommit(req *message.OffsetCommitRequest, f failure) message.Response {
	resp := message.NewOffsetCommitResponse()
	for _, topic := range req.Topics {
		t := message.OffsetCommitResponseTopic{Name: topic.Name, TopicId: topic.TopicId}
		for _, p := range topic.Partitions {
			t.Partitions = append(t.Partitions, message.OffsetCommitResponsePartition{PartitionIndex: p.PartitionIndex, ErrorCode: f.code})
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

func offsetFetch(req *message.OffsetFetchRequest, f failure) message.Response {
	resp := message.NewOffsetFetchResponse()
	switch {
	case f.version >= 8:
		for _, g := range req.Groups {
			resp.Groups = append(resp.Groups,
				message.OffsetFetchResponseGroup{GroupId: g.GroupId, ErrorCode: f.code})
		}
	case f.version >= 2:
		resp.ErrorCode = f.code
	default:
		for _, topic := range req.Topics {
			t := message.OffsetFetchResponseTopic{Name: topic.Name}
			for _, p := range topic.PartitionIndexes {
				t.Partitions = append(t.Partitions, message.OffsetFetchResponsePartition{PartitionIndex: p,
					CommittedOffset: -1, CommittedLeaderEpoch: -1, Metadata: new(string), ErrorCode: f.code})
			}
			resp.Topics = append(resp.Topics, t)
		}
	}
	return resp
}

// FindCoordinator builds the response to req in a version, from the result of find for each key.
func FindCoordinator(req *message.FindCoordinatorRequest, version int16,
	find func(key string) message.Coordinator) *message.FindCoordinatorResponse {
	resp := message.NewFindCoordinatorResponse()
	if version >= 4 {
		for _, key := range req.CoordinatorKeys {
			c := find(key)
			c.Key = key
			resp.Coordinators = append(resp.Coordinators, c)
		}
		return resp
	}
	c := find(req.CoordinatorKey)
	resp.ErrorCode = c.ErrorCode
	// Kafka sends the code's name for lack of a message, even for NONE.
	resp.ErrorMessage = new(cmp.Or(*c.ErrorMessage, errcode.Code(c.ErrorCode).Name()))
	resp.NodeId = c.NodeId
	resp.Host = c.Host
	resp.Port = c.Port
	return resp
}

// NoCoordinator returns the FindCoordinator result for a key that has an error.
func NoCoordinator(code errcode.Code, text string) message.Coordinator {
	return message.Coordinator{NodeId: -1, Port: -1, ErrorCode: int16(code), ErrorMessage: &text}
}
