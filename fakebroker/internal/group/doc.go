// Package group is the group coordinator. It manages membership, assignments and committed offsets for classic,
// consumer (KIP-848), share (KIP-932) and streams (KIP-1071) groups.
//
// # Structure
//
// A [Machine] serves one partition of __consumer_offsets. It is a pure state machine that package coordinator runs on
// one goroutine. Handle and Tick propose records and responses, and only replaying a record changes durable state. The
// Machine has no clock, lock or goroutine. Member ids come from Options, and no result depends on map order.
//
// The Machine decodes requests, finds groups and keeps their offsets and timers. Everything that depends on a group's
// type is behind the interface groupProtocol, which classicGroup, consumerGroup, shareGroup and streamsGroup implement.
// Their files start with the type's name. A group can change its type and keep its offsets: when it is empty, or online
// between classic and consumer. Package assignor has the server-side assignors.
//
// Consumer, share and streams groups embed a roster, which has their members, their epochs and their common rules.
//
// Classic groups differ in one way. Their rebalances happen in memory, and only the result is written.
//
// # Records, in the order in which a request writes them
//
//	JoinGroup (new group)     GroupMetadata, empty
//	SyncGroup (leader)        GroupMetadata with every member's assignment
//	last member leaves        GroupMetadata, empty, next generation
//	OffsetCommit              OffsetCommit per partition, version 4 (1 if the client sent a retention time)
//	TxnOffsetCommit           the same, in a batch of the producer's transaction; its marker comes later
//	ConsumerGroupHeartbeat    those that changed of MemberMetadata, RegularExpression*, GroupMetadata (epoch),
//	                          TargetAssignmentMember*, TargetAssignmentMetadata, CurrentMemberAssignment
//	ShareGroupHeartbeat       the same with Share records; ShareGroupStatePartitionMetadata for new partitions
//	StreamsGroupHeartbeat     those that changed of MemberMetadata, Topology, GroupMetadata (epoch),
//	                          TargetAssignmentMember*, TargetAssignmentMetadata, CurrentMemberAssignment
//	member leaves, is fenced  tombstones of the member's three records, GroupMetadata
//	DeleteGroups, expiry      tombstones of the offsets, then of the group
package group
