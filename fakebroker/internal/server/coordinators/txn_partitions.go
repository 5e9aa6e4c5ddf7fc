package coordinators

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/errresp"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// AddPartitions serves one transaction of a request. One bad partition spoils all: it gets its error, the others
// OPERATION_NOT_ATTEMPTED, and the coordinator is not asked.
func (c *Transactions) AddPartitions(t *message.AddPartitionsToTxnTransaction, version int16, done func([]message.AddPartitionsToTxnTopicResult)) {
	parts, codes, bad := PartitionsToAdd(c.opts.Metadata.Image(), t.Topics, version)
	if bad {
		done(errresp.TxnPartitionResults(t.Topics, codes))
		return
	}
	all := func(code errcode.Code) {
		if version < 2 {
			code = errresp.FencedForOldClient(code)
		}
		for i := range codes {
			codes[i] = code
		}
		done(errresp.TxnPartitionResults(t.Topics, codes))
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

// PartitionsToAdd lists the partitions of a request with the codes that they get if it is not done; bad says so. Clients
// may not write to internal topics.
func PartitionsToAdd(img *image.Image, topics []message.AddPartitionsToTxnTopic, version int16) (parts []transaction.TopicPartition, codes []errcode.Code, bad bool) {
	for i := range topics {
		t := &topics[i]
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

// Verify asks the coordinator of a transaction whether partitions are in it, or has them added unless verifyOnly, for a
// leader that is to append to them. done, which must not block, gets the code of each: NONE, or a refusal in a leader's
// terms, which the leader then puts in those of the producer's version. It is what Apache Kafka's AddPartitionsToTxnManager is.
func (c *Transactions) Verify(id string, producerID int64, epoch int16, topics []message.AddPartitionsToTxnTopic, verifyOnly bool, done func(map[string]map[int32]errcode.Code)) {
	t := &message.AddPartitionsToTxnTransaction{TransactionalId: id, ProducerId: producerID, ProducerEpoch: epoch, VerifyOnly: verifyOnly, Topics: topics}
	all := func(code errcode.Code) { done(codesByPartition(errresp.TxnPartitionErrors(topics, int16(code)))) }
	img := c.opts.Metadata.Image()
	leader, exists := cluster.LeaderOf(img, transaction.TopicPartition{Topic: cluster.TransactionsTopic, Partition: c.PartitionOf(id)})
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
				c.opts.Logger.Debug("the coordinator of a transaction does not answer", "id", id, "broker", leader, "err", err)
				all(errcode.NetworkException)
				return
			}
			result := resp.(*message.AddPartitionsToTxnResponse)
			switch code := errcode.Code(result.ErrorCode); {
			case code == errcode.ClusterAuthorizationFailed:
				c.opts.Logger.Error("brokers may not ask each other about transactions; allow CLUSTER_ACTION on the cluster to their principals", "broker", leader)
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

// codesByPartition takes a coordinator's answer into the hands of a leader.
func codesByPartition(results []message.AddPartitionsToTxnTopicResult) map[string]map[int32]errcode.Code {
	codes := make(map[string]map[int32]errcode.Code, len(results))
	for i := range results {
		of := codes[results[i].Name]
		if of == nil {
			of = make(map[int32]errcode.Code, len(results[i].ResultsByPartition))
			codes[results[i].Name] = of
		}
		for _, p := range results[i].ResultsByPartition {
			of[p.PartitionIndex] = leaderCode(errcode.Code(p.PartitionErrorCode))
		}
	}
	return codes
}

// leaderCode is what a leader says where a coordinator says code. A producer that was fenced hears PRODUCER_FENCED from
// the coordinator alone; leaders have one word for every epoch that is too old, whether they know it from their log or
// from the coordinator.
func leaderCode(code errcode.Code) errcode.Code {
	if code == errcode.ProducerFenced {
		return errcode.InvalidProducerEpoch
	}
	return code
}
