package machine

import "github.com/ottla-kafka/ottla/wire/errcode"

// trait is a set of facts that follow from an error code in a Produce response.
type trait uint8

const (
	// retriable: the same batch may succeed later.
	retriable trait = 1 << iota
	// rejected: the broker failed the batch before the append, so this attempt is not in the log. Without this trait
	// the batch may be there. For example, a broker also returns NOT_LEADER_OR_FOLLOWER if it loses leadership after
	// the append.
	rejected
	// staleMetadata: the client's metadata is out of date.
	staleMetadata
	// badSequence: the broker did not expect this sequence, epoch or producer id.
	badSequence
	// needsNewID: bumping the epoch is not enough; the producer needs a new producer id.
	needsNewID
	// tooLarge: the batch may succeed if it is split.
	tooLarge
	// badRecord: one record may have caused the error, so the others may succeed without it.
	badRecord
	// success: the batch is in the log.
	success
)

// traits lists the codes for which the "retriable" column of Kafka's error table is not enough. Any other code is
// retriable if that table says so, and leaves open whether the batch was written. Only tooLarge and badRecord depend on
// the records. The other errors concern the partition or the producer, and so each record alike.
var traits = map[errcode.Code]trait{
	errcode.None:                               success,
	errcode.DuplicateSequenceNumber:            success,
	errcode.OutOfOrderSequenceNumber:           retriable | rejected | badSequence,
	errcode.UnknownProducerId:                  retriable | rejected | badSequence,
	errcode.InvalidProducerEpoch:               retriable | rejected | badSequence | needsNewID,
	errcode.ProducerFenced:                     retriable | rejected | badSequence | needsNewID,
	errcode.InvalidProducerIdMapping:           retriable | rejected | badSequence | needsNewID,
	errcode.MessageTooLarge:                    rejected | tooLarge,
	errcode.RecordListTooLarge:                 rejected | tooLarge,
	errcode.NotEnoughReplicas:                  retriable | rejected,
	errcode.CorruptMessage:                     retriable | rejected | badRecord, // a missing key, before Kafka 2.4
	errcode.LeaderNotAvailable:                 retriable | rejected | staleMetadata,
	errcode.UnknownTopicOrPartition:            retriable | rejected | staleMetadata,
	errcode.UnknownTopicId:                     retriable | rejected | staleMetadata,
	errcode.InconsistentTopicId:                retriable | rejected | staleMetadata,
	errcode.NotLeaderOrFollower:                retriable | staleMetadata,
	errcode.FencedLeaderEpoch:                  retriable | staleMetadata,
	errcode.UnknownLeaderEpoch:                 retriable | staleMetadata,
	errcode.KafkaStorageError:                  retriable | staleMetadata,
	errcode.ReplicaNotAvailable:                retriable | staleMetadata,
	errcode.RequestTimedOut:                    retriable | staleMetadata, // the leader may be cut off, and replaced
	errcode.InvalidTopicException:              rejected,
	errcode.TopicAuthorizationFailed:           rejected,
	errcode.ClusterAuthorizationFailed:         rejected,
	errcode.InvalidRequiredAcks:                rejected,
	errcode.InvalidTimestamp:                   rejected | badRecord,
	errcode.InvalidRecord:                      rejected | badRecord,
	errcode.UnsupportedCompressionType:         rejected,
	errcode.UnsupportedForMessageFormat:        rejected,
	errcode.UnsupportedVersion:                 rejected,
	errcode.PolicyViolation:                    rejected,
	errcode.InvalidTxnState:                    rejected,
	errcode.InvalidRequest:                     rejected,
	errcode.ThrottlingQuotaExceeded:            retriable | rejected,
	errcode.ConcurrentTransactions:             retriable | rejected,
	errcode.TransactionAbortable:               rejected,
	errcode.TransactionalIdAuthorizationFailed: rejected,
}

func classify(c errcode.Code) trait {
	if t, ok := traits[c]; ok {
		return t
	}
	if c.Retriable() {
		return retriable
	}
	return 0
}
