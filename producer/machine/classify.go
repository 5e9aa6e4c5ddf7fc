package machine

import "github.com/ottla-kafka/ottla/wire/errcode"

// trait is a set of facts that follow from an error code in a Produce response.
type trait uint8

const (
	// retriable: the same batch may succeed later.
	again trait = 1 << iota
	// rejected: the broker failed the batch before the append, so this attempt is not in the log. Without this trait
	// the batch may be there. For example, a broker also returns NOT_LEADER_OR_FOLLOWER if it loses leadership after
	// the append.
	refused
	// staleMetadata: the client's metadata is out of date.
	stale
	// badSequence: the broker did not expect this sequence, epoch or producer id.
	sequence
	// needsNewID: bumping the epoch is not enough; the producer needs a new producer id.
	newID
	// tooLarge: the batch may succeed if it is split.
	large
	// success: the batch is in the log.
	success
)

// traits lists the codes for which the "retriable" column of Kafka's error table is not enough. Any other code is
// retriable if that table says so, and leaves open whether the batch was written.
var traits = map[errcode.Code]trait{
	errcode.None:                               success,
	errcode.DuplicateSequenceNumber:            success,
	errcode.OutOfOrderSequenceNumber:           again | refused | sequence,
	errcode.UnknownProducerId:                  again | refused | sequence,
	errcode.InvalidProducerEpoch:               again | refused | sequence | newID,
	errcode.ProducerFenced:                     again | refused | sequence | newID,
	errcode.InvalidProducerIdMapping:           again | refused | sequence | newID,
	errcode.MessageTooLarge:                    refused | large,
	errcode.RecordListTooLarge:                 refused | large,
	errcode.NotEnoughReplicas:                  again | refused,
	errcode.CorruptMessage:                     again | refused,
	errcode.LeaderNotAvailable:                 again | refused | stale,
	errcode.UnknownTopicOrPartition:            again | refused | stale,
	errcode.UnknownTopicId:                     again | refused | stale,
	errcode.InconsistentTopicId:                again | refused | stale,
	errcode.NotLeaderOrFollower:                again | stale,
	errcode.FencedLeaderEpoch:                  again | stale,
	errcode.UnknownLeaderEpoch:                 again | stale,
	errcode.KafkaStorageError:                  again | stale,
	errcode.ReplicaNotAvailable:                again | stale,
	errcode.InvalidTopicException:              refused,
	errcode.TopicAuthorizationFailed:           refused,
	errcode.ClusterAuthorizationFailed:         refused,
	errcode.InvalidRequiredAcks:                refused,
	errcode.InvalidTimestamp:                   refused,
	errcode.InvalidRecord:                      refused,
	errcode.UnsupportedCompressionType:         refused,
	errcode.UnsupportedForMessageFormat:        refused,
	errcode.UnsupportedVersion:                 refused,
	errcode.PolicyViolation:                    refused,
	errcode.InvalidTxnState:                    refused,
	errcode.InvalidRequest:                     refused,
	errcode.ThrottlingQuotaExceeded:            again | refused,
	errcode.ConcurrentTransactions:             again | refused,
	errcode.TransactionAbortable:               refused,
	errcode.TransactionalIdAuthorizationFailed: refused,
}

func classify(c errcode.Code) trait {
	if t, ok := traits[c]; ok {
		return t
	}
	if c.Retriable() {
		return again
	}
	return 0
}
