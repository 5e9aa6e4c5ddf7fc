package core

import (
	"encoding/binary"
	"time"

	"github.com/ottla-kafka/ottla/wire"
)

// throttleSince has the first version whose response begins with throttle_time_ms. An API that is listed neither here
// nor in notThrottleFirst has the field first in all versions.
var throttleSince = map[wire.Key]int16{
	wire.KeyFetch: 1, wire.KeyListOffsets: 2, wire.KeyMetadata: 3, wire.KeyOffsetCommit: 3, wire.KeyOffsetFetch: 3,
	wire.KeyFindCoordinator: 1, wire.KeyJoinGroup: 2, wire.KeyHeartbeat: 1, wire.KeyLeaveGroup: 1, wire.KeySyncGroup: 1,
	wire.KeyDescribeGroups: 1, wire.KeyListGroups: 1, wire.KeyCreateTopics: 2, wire.KeyDeleteTopics: 1,
	wire.KeyOffsetForLeaderEpoch: 2,
}

// clientWaitsSince has the version from which the client has to wait for throttle_time_ms (KIP-219). In older
// versions the broker has delayed the response already. Requests that are not listed are newer than that rule.
var clientWaitsSince = map[wire.Key]int16{
	wire.KeyFetch: 8, wire.KeyListOffsets: 3, wire.KeyMetadata: 6, wire.KeyOffsetCommit: 4, wire.KeyOffsetFetch: 4,
	wire.KeyFindCoordinator: 2, wire.KeyJoinGroup: 3, wire.KeyHeartbeat: 2, wire.KeyLeaveGroup: 2, wire.KeySyncGroup: 2,
	wire.KeyDescribeGroups: 2, wire.KeyListGroups: 2, wire.KeyCreateTopics: 3, wire.KeyDeleteTopics: 2,
	wire.KeyInitProducerId: 1, wire.KeyAddPartitionsToTxn: 1, wire.KeyAddOffsetsToTxn: 1, wire.KeyEndTxn: 1,
	wire.KeyTxnOffsetCommit: 1, wire.KeyDescribeConfigs: 2, wire.KeyAlterConfigs: 1, wire.KeyCreatePartitions: 1,
	wire.KeyDeleteGroups: 1, wire.KeyDeleteRecords: 1,
}

// notThrottleFirst lists the APIs whose response has throttle_time_ms later or not at all.
var notThrottleFirst = map[wire.Key]bool{
	wire.KeyProduce: true, wire.KeyApiVersions: true, wire.KeySaslHandshake: true, wire.KeySaslAuthenticate: true,
	wire.KeyCreateDelegationToken: true, wire.KeyRenewDelegationToken: true, wire.KeyExpireDelegationToken: true,
	wire.KeyDescribeDelegationToken: true, wire.KeyOffsetDelete: true, wire.KeyWriteTxnMarkers: true,
	wire.KeyVote: true, wire.KeyBeginQuorumEpoch: true, wire.KeyEndQuorumEpoch: true, wire.KeyDescribeQuorum: true,
	wire.KeyEnvelope:                  true,
	wire.KeyInitializeShareGroupState: true, wire.KeyReadShareGroupState: true, wire.KeyWriteShareGroupState: true,
	wire.KeyDeleteShareGroupState: true, wire.KeyReadShareGroupStateSummary: true,
}

// ThrottleOf returns the throttle time of a response (KIP-219), if that is its first field.
func ThrottleOf(k wire.Key, version int16, body []byte) time.Duration {
	if len(body) < 4 || body[0] != 0 || body[0]|body[1]|body[2]|body[3] == 0 {
		return 0 // not throttled, the usual case; a non-zero first byte would mean over 4 hours
	}
	if notThrottleFirst[k] || version < throttleSince[k] {
		return 0
	}
	return time.Duration(binary.BigEndian.Uint32(body)) * time.Millisecond
}

// ClientWaits reports whether the client has to wait for the throttle time of a response.
func ClientWaits(k wire.Key, version int16) bool { return version >= clientWaitsSince[k] }
