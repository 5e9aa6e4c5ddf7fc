package coordinators

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// AddPartitions serves one transaction of an AddPartitionsToTxn request. If a partition is invalid, it gets its error,
// the others get OPERATION_NOT_ATTEMPTED, and nothing goes to the coordinator.
func (c *Transactions) AddPartitions(t *message.AddPartitionsToTxnTransaction, version int16,
	done func([]message.AddPartitionsToTxnTopicResult)) {
	parts, codes, bad := PartitionsToAdd(c.opts.Metadata.Image(), t.Topics, version)
	if bad {
		done(errresp.TxnPartitionResults(t.Topics, codes))
		return
	}
	all := func(code errcode.Code) {
		if version < 2 {
			code = errresp.FencedForOldClient(code)
		}
		done(errresp.TxnPartitionErrors(t.Topics, int16(code)))
	}
	p := transaction.Producer{ID: t.ProducerId, Epoch: t.ProducerEpoch}
	if t.VerifyOnly {
		body := transaction.VerifyPartitions{ID: t.TransactionalId, Producer: p, Partitions: parts}
		c.Submit(body.ID, body, func(result any, code errcode.Code) {
			if code != errcode.None {
				all(code)
				return
			}
			done(errresp.TxnPartitionResults(t.Topics, result.([]errcode.Code)))
		})
		return
	}
	body := transaction.AddPartitions{ID: t.TransactionalId, Producer: p, Partitions: parts}
	if version >= 4 {
		body.Version = 2
	}
	c.Submit(body.ID, body, func(_ any, code errcode.Code) { all(code) })
}

// PartitionsToAdd lists the partitions of a request. bad is true if one is unknown, or is internal and named by a
// client. codes are then the error codes to return.
func PartitionsToAdd(img *image.Image, topics []message.AddPartitionsToTxnTopic,
	version int16) (parts []transaction.TopicPartition, codes []errcode.Code, bad bool) {
	for _, t := range topics {
		for _, index := range t.Partitions {
			p := transaction.TopicPartition{Topic: t.Name, Partition: index}
			code := errcode.OperationNotAttempted
			if version < 4 && image.Internal(t.Name) {
				code, bad = errcode.TopicAuthorizationFailed, true
			} else if _, exists := cluster.LeaderOf(img, p); !exists {
				code, bad = errcode.UnknownTopicOrPartition, true
			}
			parts, codes = append(parts, p), append(codes, code)
		}
	}
	return parts, codes, bad
}

// Verify checks with a transaction's coordinator that partitions are in the transaction, or adds them unless
// verifyOnly. A partition leader calls it before it appends. It is Kafka's AddPartitionsToTxnManager.
//
// done gets the code of each partition and must not block. The caller still has to adapt the codes to the producer's
// version.
func (c *Transactions) Verify(id string, producerID int64, epoch int16, topics []message.AddPartitionsToTxnTopic,
	verifyOnly bool, done func(map[string]map[int32]errcode.Code)) {
	t := &message.AddPartitionsToTxnTransaction{TransactionalId: id, ProducerId: producerID, ProducerEpoch: epoch,
		VerifyOnly: verifyOnly, Topics: topics}
	all := func(code errcode.Code) { done(codesByPartition(errresp.TxnPartitionErrors(topics, int16(code)))) }
	img := c.opts.Metadata.Image()
	leader, exists := cluster.LeaderOf(img, transaction.TopicPartition{Topic: cluster.TransactionsTopic,
		Partition: c.PartitionOf(id)})
	switch {
	case !exists:
		all(errcode.CoordinatorNotAvailable)
	case leader == c.opts.Metadata.NodeID || !c.opts.Brokers.Reachable(img, leader):
		c.AddPartitions(t, 5, func(results []message.AddPartitionsToTxnTopicResult) { done(codesByPartition(results)) })
	default:
		req := message.NewAddPartitionsToTxnRequest()
		req.Transactions = []message.AddPartitionsToTxnTransaction{*t}
		c.opts.Brokers.Send(img, leader, req, func(resp message.Response, err error) {
			if err != nil {
				c.opts.Logger.Debug("the coordinator of a transaction does not respond", "id", id, "broker", leader,
					"err", err)
				all(errcode.NetworkException)
				return
			}
			result := resp.(*message.AddPartitionsToTxnResponse)
			switch code := errcode.Code(result.ErrorCode); {
			case code == errcode.ClusterAuthorizationFailed:
				c.opts.Logger.Error("brokers may not ask each other about transactions; "+
					"allow CLUSTER_ACTION on the cluster to their principals", "broker", leader)
				all(errcode.InvalidTxnState)
			case code != errcode.None:
				all(code)
			case len(result.ResultsByTransaction) != 1:
				all(errcode.UnknownServerError)
			default:
				done(codesByPartition(result.ResultsByTransaction[0].TopicResults))
			}
		})
	}
}

// codesByPartition indexes a coordinator's results by topic and partition, and translates each code with leaderCode.
func codesByPartition(results []message.AddPartitionsToTxnTopicResult) map[string]map[int32]errcode.Code {
	codes := make(map[string]map[int32]errcode.Code, len(results))
	for _, result := range results {
		of := codes[result.Name]
		if of == nil {
			of = make(map[int32]errcode.Code, len(result.ResultsByPartition))
			codes[result.Name] = of
		}
		for _, p := range result.ResultsByPartition {
			of[p.PartitionIndex] = leaderCode(errcode.Code(p.PartitionErrorCode))
		}
	}
	return codes
}

// leaderCode translates a coordinator's error code for a partition leader. Only coordinators return PRODUCER_FENCED.
// Leaders return INVALID_PRODUCER_EPOCH for every stale epoch.
func leaderCode(code errcode.Code) errcode.Code {
	if code == errcode.ProducerFenced {
		return errcode.InvalidProducerEpoch
	}
	return code
}
