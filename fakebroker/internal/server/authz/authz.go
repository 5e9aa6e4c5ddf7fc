package authz

import (
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// An authorizeFunc checks the permissions of a request. It calls next, the API's handler, with the allowed part. If
// nothing is allowed, it responds itself.
type authorizeFunc func(c *checker, r *request.Request, next func())

// checks has the authorization of each API. An API without an entry is denied to every client. A test keeps the table
// complete.
var checks = map[wire.Key]authorizeFunc{
	wire.KeyApiVersions:      unchecked,
	wire.KeySaslHandshake:    unchecked,
	wire.KeySaslAuthenticate: unchecked,

	// These handlers check permissions themselves. They are the hot path, and incremental fetches do not name their
	// topics.
	wire.KeyProduce: unchecked,
	wire.KeyFetch:   unchecked,

	wire.KeyListOffsets:          authorizeListOffsets,
	wire.KeyDeleteRecords:        authorizeDeleteRecords,
	wire.KeyOffsetForLeaderEpoch: authorizeOffsetForLeaderEpoch,
	wire.KeyDescribeProducers:    authorizeDescribeProducers,
	wire.KeyInitProducerId:       authorizeInitProducerID,

	wire.KeyFindCoordinator:        authorizeFindCoordinator,
	wire.KeyJoinGroup:              authorizeGroup,
	wire.KeySyncGroup:              authorizeGroup,
	wire.KeyHeartbeat:              authorizeGroup,
	wire.KeyLeaveGroup:             authorizeGroup,
	wire.KeyOffsetCommit:           authorizeOffsetCommit,
	wire.KeyOffsetFetch:            authorizeOffsetFetch,
	wire.KeyOffsetDelete:           authorizeOffsetDelete,
	wire.KeyListGroups:             authorizeListGroups,
	wire.KeyDescribeGroups:         authorizeDescribeGroups,
	wire.KeyDeleteGroups:           authorizeDeleteGroups,
	wire.KeyConsumerGroupHeartbeat: authorizeGroup,
	wire.KeyConsumerGroupDescribe:  authorizeConsumerGroupDescribe,

	wire.KeyStreamsGroupHeartbeat:                 authorizeGroup,
	wire.KeyStreamsGroupDescribe:                  authorizeStreamsGroupDescribe,
	wire.KeyStreamsGroupTopologyDescriptionUpdate: authorizeGroup,
	wire.KeyShareGroupHeartbeat:                   authorizeGroup,
	wire.KeyShareGroupDescribe:                    authorizeShareGroupDescribe,
	wire.KeyShareFetch:                            authorizeShareSession,
	wire.KeyShareAcknowledge:                      authorizeShareSession,
	wire.KeyDescribeShareGroupOffsets:             authorizeDescribeShareGroupOffsets,
	wire.KeyAlterShareGroupOffsets:                authorizeAlterShareGroupOffsets,
	wire.KeyDeleteShareGroupOffsets:               authorizeDeleteShareGroupOffsets,

	// These handlers check CLUSTER_ACTION themselves: their responses have error codes only for partitions.
	wire.KeyInitializeShareGroupState:  unchecked,
	wire.KeyReadShareGroupState:        unchecked,
	wire.KeyWriteShareGroupState:       unchecked,
	wire.KeyDeleteShareGroupState:      unchecked,
	wire.KeyReadShareGroupStateSummary: unchecked,

	wire.KeyAddPartitionsToTxn:   authorizeAddPartitionsToTxn,
	wire.KeyAddOffsetsToTxn:      authorizeAddOffsetsToTxn,
	wire.KeyEndTxn:               authorizeEndTxn,
	wire.KeyWriteTxnMarkers:      authorizeWriteTxnMarkers,
	wire.KeyTxnOffsetCommit:      authorizeTxnOffsetCommit,
	wire.KeyDescribeTransactions: authorizeDescribeTransactions,
	wire.KeyListTransactions:     authorizeListTransactions,

	wire.KeyMetadata:                authorizeMetadata,
	wire.KeyDescribeTopicPartitions: authorizeDescribeTopicPartitions,
	wire.KeyDescribeCluster:         authorizeDescribeCluster,
	wire.KeyCreateTopics:            authorizeCreateTopics,
	wire.KeyDeleteTopics:            authorizeDeleteTopics,
	wire.KeyCreatePartitions:        authorizeCreatePartitions,
	wire.KeyDescribeConfigs:         authorizeDescribeConfigs,
	wire.KeyIncrementalAlterConfigs: authorizeIncrementalAlterConfigs,
	wire.KeyAlterConfigs:            authorizeAlterConfigs,

	wire.KeyDescribeAcls:                 onCluster(acl.Describe),
	wire.KeyCreateAcls:                   onCluster(acl.Alter), // the right to change ACLs is the right to everything
	wire.KeyDeleteAcls:                   onCluster(acl.Alter),
	wire.KeyDescribeUserScramCredentials: authorizeDescribeScram,
	wire.KeyAlterUserScramCredentials:    onCluster(acl.Alter),
	wire.KeyDescribeClientQuotas:         onCluster(acl.DescribeConfigs),
	wire.KeyAlterClientQuotas:            onCluster(acl.AlterConfigs),

	// Every client may use its own tokens. These handlers check access to the tokens of others.
	wire.KeyCreateDelegationToken:   unchecked,
	wire.KeyRenewDelegationToken:    unchecked,
	wire.KeyExpireDelegationToken:   unchecked,
	wire.KeyDescribeDelegationToken: unchecked,

	// Kafka requires no permission for client metrics.
	wire.KeyGetTelemetrySubscriptions: unchecked,
	wire.KeyPushTelemetry:             unchecked,

	wire.KeyListConfigResources:         onCluster(acl.DescribeConfigs),
	wire.KeyListPartitionReassignments:  onCluster(acl.Describe),
	wire.KeyDescribeQuorum:              onCluster(acl.Describe),
	wire.KeyDescribeLogDirs:             onCluster(acl.Describe),
	wire.KeyUpdateFeatures:              onCluster(acl.Alter),
	wire.KeyElectLeaders:                onCluster(acl.Alter),
	wire.KeyAlterPartitionReassignments: onCluster(acl.Alter),
	wire.KeyUnregisterBroker:            onCluster(acl.Alter),
	wire.KeyUnregisterController:        onCluster(acl.Alter),
	wire.KeyAddRaftVoter:                onCluster(acl.Alter),
	wire.KeyRemoveRaftVoter:             onCluster(acl.Alter),
	wire.KeyAlterReplicaLogDirs:         onCluster(acl.Alter),

	// Requests between nodes.
	wire.KeyEnvelope:               onCluster(acl.ClusterAction),
	wire.KeyVote:                   onCluster(acl.ClusterAction),
	wire.KeyBeginQuorumEpoch:       onCluster(acl.ClusterAction),
	wire.KeyEndQuorumEpoch:         onCluster(acl.ClusterAction),
	wire.KeyFetchSnapshot:          onCluster(acl.ClusterAction),
	wire.KeyUpdateRaftVoter:        onCluster(acl.ClusterAction),
	wire.KeyAlterPartition:         onCluster(acl.ClusterAction),
	wire.KeyBrokerRegistration:     onCluster(acl.ClusterAction),
	wire.KeyBrokerHeartbeat:        onCluster(acl.ClusterAction),
	wire.KeyAllocateProducerIds:    onCluster(acl.ClusterAction),
	wire.KeyAssignReplicasToDirs:   onCluster(acl.ClusterAction),
	wire.KeyControllerRegistration: onCluster(acl.ClusterAction),
}

// checker is what the checks know of the node.
type checker struct {
	*cluster.Metadata
	atController bool
}

// Wrap returns a handler that checks the permissions of a request and passes the allowed part to next.
// atController is true for controller listeners, where logger levels need another permission.
func Wrap(meta *cluster.Metadata, atController bool, next request.Handler) request.Handler {
	c := &checker{meta, atController}
	return func(r *request.Request) {
		if !r.Restricted() || r.Key == wire.KeyProduce || r.Key == wire.KeyFetch { // their handlers check
			next(r)
			return
		}
		g, ok := checks[r.Key]
		if !ok {
			r.Close(fmt.Errorf("%s is denied to every client: package authz has no check for it", r.Key))
			return
		}
		g(c, r, func() { next(r) })
	}
}

// Covers reports whether the permissions of an API are defined. With an authorizer, no client can use one that has
// none.
func Covers(k wire.Key) bool { return checks[k] != nil }

func unchecked(_ *checker, _ *request.Request, next func()) { next() }

// onCluster returns the check for an API that requires one operation on the cluster.
func onCluster(o acl.Operation) authorizeFunc {
	return func(_ *checker, r *request.Request, next func()) {
		if r.MayCluster(o) {
			next()
			return
		}
		r.Reject(errcode.ClusterAuthorizationFailed)
	}
}

// keep reduces a list of a request to the items that may accepts, and returns the others.
func keep[T any](items *[]T, may func(*T) bool) (denied []T) {
	*items, denied = request.Split(*items, may)
	return denied
}

// filterTopics reduces a list of a request to the topics on which the client may do an operation, and continues with
// next. Before the response is sent, deny adds the errors of each other topic to it.
func filterTopics[T any, R message.Response](r *request.Request, topics *[]T, o acl.Operation, name func(*T) string,
	next func(), deny func(resp R, topic T)) {
	may := mayTopics(r, o)
	denied := keep(topics, func(t *T) bool { return may(name(t)) })
	amend(r, func(resp R) {
		for _, d := range denied {
			deny(resp, d)
		}
	})
	r.Continue(len(*topics), len(denied), next)
}

// amend is Request.Amend for a function that takes the response type of the API.
func amend[R message.Response](r *request.Request, f func(R)) {
	r.Amend(func(resp message.Response) { f(resp.(R)) })
}

// mayTopics returns a function that checks an operation on topics, once for each name.
func mayTopics(r *request.Request, o acl.Operation) func(name string) bool {
	return cached(func(name string) bool { return r.May(o, acl.TopicType, name) })
}

// cached returns a function that calls check once for each name. A request may repeat a topic for each of its
// partitions.
func cached(check func(name string) bool) func(name string) bool {
	results := make(map[string]bool)
	return func(name string) bool {
		allowed, known := results[name]
		if !known {
			allowed = check(name)
			results[name] = allowed
		}
		return allowed
	}
}
