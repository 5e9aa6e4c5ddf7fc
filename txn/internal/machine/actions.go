package machine

import (
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// api is a kind of request this machine sends. Those up to endTxn change the state of a coordinator.
type api uint8

const (
	initProducerID api = iota
	addPartitions
	addOffsets
	commitOffsets
	endTxn
	describe
	produce // sent by the producer; here only to classify its errors
	findTxn
	findGroup
	apiCount
)

var apiNames = [apiCount]string{"InitProducerId", "AddPartitionsToTxn", "AddOffsetsToTxn", "TxnOffsetCommit", "EndTxn", "DescribeTransactions",
	"Produce", "FindCoordinator", "FindCoordinator"}

// action is the reaction to an error code, ordered by severity. For a response with several partitions, the most
// severe one applies.
type action uint8

const (
	success   action = iota
	retry            // retry the same request after a backoff
	retrySoon        // retry soon: the previous transaction is just ending
	moved            // another broker is the coordinator
	stale            // the group rejected the generation; the member may have a newer one
	abortable        // the transaction can only be aborted
	bump             // abortable, and needs an epoch bump; fatal if the broker has none
	fenced           // the transactional id has a newer epoch
	fatal            // the session is over
)

// coordinatorActions has the error codes that mean the same for each request up to endTxn. It and actions follow
// Kafka's own producer (4.4, TransactionManager), except where a comment says otherwise.
var coordinatorActions = map[errcode.Code]action{
	errcode.NotCoordinator:                     moved,
	errcode.CoordinatorNotAvailable:            moved,
	errcode.ConcurrentTransactions:             retrySoon,
	errcode.TransactionAbortable:               abortable,
	errcode.InvalidProducerEpoch:               fenced,
	errcode.ProducerFenced:                     fenced,
	errcode.InvalidTxnState:                    fatal,
	errcode.InvalidProducerIdMapping:           fatal,
	errcode.TransactionalIdAuthorizationFailed: fatal, // Kafka: initTransactions may be called again; here New may
}

// actions has each request's own error codes, which win over coordinatorActions. See classify for all other codes.
var actions = [apiCount]map[errcode.Code]action{
	initProducerID: {
		errcode.ClusterAuthorizationFailed: fatal, // Kafka: initTransactions may be called again; here New may
		errcode.TransactionAbortable:       retry, // Kafka: abortable, with no transaction there
	},
	addPartitions: {
		errcode.UnknownProducerId:        bump,
		errcode.TopicAuthorizationFailed: abortable,
		errcode.OperationNotAttempted:    abortable, // another partition of the request has the reason
	},
	addOffsets: {
		errcode.UnknownProducerId:        bump,
		errcode.GroupAuthorizationFailed: abortable,
		errcode.UnknownServerError:       retry, // see endTxn
	},
	commitOffsets: {
		errcode.RequestTimedOut:             moved,
		errcode.UnsupportedForMessageFormat: fatal,
		errcode.GroupAuthorizationFailed:    abortable,
		errcode.FencedInstanceId:            abortable,
		errcode.GroupIdNotFound:             abortable,
		// Kafka: abortable at once. Here the member's current generation is tried first. An epoch that changed in
		// flight, while the partitions stayed, is no reason to abort.
		errcode.IllegalGeneration:   stale,
		errcode.UnknownMemberId:     stale,
		errcode.RebalanceInProgress: stale,
		errcode.StaleMemberEpoch:    stale,
		errcode.FencedMemberEpoch:   stale,
		// Kafka: fatal, though nothing is wrong with the session.
		errcode.InvalidCommitOffsetSize:  abortable,
		errcode.OffsetMetadataTooLarge:   abortable,
		errcode.TopicAuthorizationFailed: abortable,
		errcode.InvalidGroupId:           abortable,
		errcode.UnknownServerError:       retry, // see endTxn
	},
	endTxn: {
		errcode.UnknownProducerId: bump,
		// Kafka: fatal. Some versions of Redpanda send it for temporary failures. The request may have been carried
		// out, and repeating it is as safe as after a lost response.
		errcode.UnknownServerError: retry,
	},
	produce: {
		errcode.ClusterAuthorizationFailed:         fatal,
		errcode.TransactionalIdAuthorizationFailed: fatal,
		errcode.ProducerFenced:                     fenced,
		errcode.InvalidProducerIdMapping:           fatal,
		errcode.UnsupportedVersion:                 fatal,
		// INVALID_PRODUCER_EPOCH does not fence here. The leader may lag the coordinator, whose response to the abort
		// decides (KIP-588).
		errcode.InvalidProducerEpoch: bump,
		errcode.TransactionAbortable: abortable,
	},
	findTxn: {
		errcode.TransactionalIdAuthorizationFailed: fatal,
	},
	findGroup: {
		errcode.GroupAuthorizationFailed: abortable,
		errcode.TransactionAbortable:     abortable,
		errcode.InvalidGroupId:           abortable,
	},
}

func classify(a api, c errcode.Code) action {
	if c == errcode.None {
		return success
	}
	if v, ok := actions[a][c]; ok {
		return v
	}
	if v, ok := coordinatorActions[c]; ok && a <= endTxn {
		return v
	}

	switch {
	case a == produce: // the producer has made its retries already
		return bump
	case c.Retriable():
		return retry
	case a == addPartitions:
		return abortable
	}
	return fatal
}

// errorFor returns the Error for a response with an error code. cause is the code, or wraps it.
func (e *Answered) errorFor(code errcode.Code, cause error) *Error {
	return &Error{Request: apiNames[e.Request.api], Broker: e.Broker, Hint: e.Request.hint(code), Err: cause}
}

// hint says what to do about a code in the response to r.
func (r *Request) hint(code errcode.Code) string {
	switch {
	case r.job != nil && code == errcode.GroupAuthorizationFailed:
		return hints[code] + " " + r.job.Group
	case r.api == commitOffsets && code == errcode.TopicAuthorizationFailed:
		var topics []string
		for _, o := range r.job.Offsets { // the accepted ones have been removed
			topics = append(topics, o.Topic)
		}
		slices.Sort(topics)
		return "the principal needs Read on the topics whose offsets it commits: " + strings.Join(slices.Compact(topics), ", ")
	}
	return hints[code]
}

// hints say what to do about a code, where it is not obvious.
var hints = map[errcode.Code]string{
	errcode.InvalidTransactionTimeout: "transaction.timeout.ms (txn.TransactionTimeout) is above the broker's " +
		"transaction.max.timeout.ms (15 minutes unless set); lower the one or raise the other",
	errcode.TransactionalIdAuthorizationFailed: "the principal needs Write on the transactional id",
	errcode.ClusterAuthorizationFailed: "the principal needs Write on the transactional id, and on brokers before 2.8 IdempotentWrite on the cluster; " +
		"Amazon MSK with IAM needs kafka-cluster:WriteDataIdempotently",
	errcode.TopicAuthorizationFailed: "the principal needs Write on the topic",
	errcode.GroupAuthorizationFailed: "the principal needs Read on the group",
	errcode.InvalidTxnState: "the coordinator has ended the transaction already: " +
		"transaction.timeout.ms ran out, or an administrator aborted it",
	errcode.InvalidProducerIdMapping: "the coordinator has forgotten the id, " +
		"which happens when it is not used for transactional.id.expiration.ms (7 days); make a new session",
	errcode.UnknownMemberId:      "the consumer is not a member of the group any more; what it read belongs to others",
	errcode.IllegalGeneration:    "the group has rebalanced; what was read may belong to others",
	errcode.FencedInstanceId:     "another member with the same group.instance.id has joined",
	errcode.TransactionAbortable: "abort and run the transaction again",
}
