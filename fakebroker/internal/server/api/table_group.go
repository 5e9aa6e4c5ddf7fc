package api

import "github.com/ottla-kafka/ottla/wire"

// groupHandlers are the APIs for groups and committed offsets. If another broker coordinates the group, the response is
// NOT_COORDINATOR, and the client sends FindCoordinator.
var groupHandlers = map[wire.Key]handler{
	wire.KeyFindCoordinator:        handleFindCoordinator,
	wire.KeyJoinGroup:              handleJoinGroup,
	wire.KeySyncGroup:              handleByGroup,
	wire.KeyHeartbeat:              handleByGroup,
	wire.KeyLeaveGroup:             handleByGroup,
	wire.KeyOffsetCommit:           handleByGroup,
	wire.KeyOffsetFetch:            handleOffsetFetch,
	wire.KeyOffsetDelete:           handleByGroup,
	wire.KeyListGroups:             handleListGroups,
	wire.KeyDescribeGroups:         handleDescribeGroups,
	wire.KeyDeleteGroups:           handleDeleteGroups,
	wire.KeyConsumerGroupHeartbeat: handleConsumerGroupHeartbeat,
	wire.KeyConsumerGroupDescribe:  handleConsumerGroupDescribe,

	wire.KeyStreamsGroupHeartbeat:                 handleStreamsGroupHeartbeat,
	wire.KeyStreamsGroupDescribe:                  handleStreamsGroupDescribe,
	wire.KeyStreamsGroupTopologyDescriptionUpdate: handleStreamsTopologyDescription,
}
