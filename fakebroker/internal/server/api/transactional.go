package api

import (
	"cmp"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// The first versions with the features of KIP-890:
//
//	                  knows TRANSACTION_ABORTABLE   adds the partition implicitly; new epoch for each transaction
//	Produce                     11                            12
//	TxnOffsetCommit              4                             5
const (
	produceAbortable, produceAdds = 11, 12
	offsetsAbortable, offsetsAdd  = 4, 5
)

// A verification holds the results of verifying the transactional batches of a Produce request:
//
//	log: StartVerification ──► coordinator: Verify ──► log: AppendTransactional, with the verification guard
//	  │ transaction already open: no guard, no request    │ a rejected batch is not appended
type verification struct {
	required bool
	refused  errcode.Code // fails the whole request, unless it is NONE
	results  map[partitionAt]verified
}

// partitionAt identifies a partition by its position in the request.
type partitionAt struct{ topic, partition int }

// verified is the result for one partition: a verification guard (0 if none is needed), or an error.
type verified struct {
	guard   uint64
	code    errcode.Code
	message string
}

// at returns the result for a partition. v is nil for a request without transactional batches.
func (v *verification) at(topic, partition int) verified {
	if v == nil {
		return verified{}
	}
	if v.refused != errcode.None {
		return verified{code: v.refused}
	}
	return v.results[partitionAt{topic, partition}]
}

func hasTransactional(req *message.ProduceRequest) bool {
	for i := range req.TopicData {
		for j := range req.TopicData[i].PartitionData {
			if replicas.IsTransactional(req.TopicData[i].PartitionData[j].Records) {
				return true
			}
		}
	}
	return false
}

// produceTransactional serves a Produce request with transactional batches. If it needs the coordinator, a new
// goroutine waits for that and then appends. The broker waits for this goroutine before it closes the logs.
func (b *Broker) produceTransactional(r *request.Request, req *message.ProduceRequest) {
	if req.TransactionalId == nil || !r.MayTransact(acl.Write, *req.TransactionalId) {
		b.produce(r, req, nil, &verification{refused: errcode.TransactionalIdAuthorizationFailed})
		return
	}
	denied := b.deniedTopics(r, req)
	q, code := b.newVerifier(r, req, denied)
	if code != errcode.None {
		b.produce(r, req, denied, &verification{refused: code})
		return
	}
	v := &verification{required: b.VerifiesTransactions(), results: make(map[partitionAt]verified, len(q.batches))}
	if (!v.required && !q.adds()) || !q.start(v) {
		b.produce(r, req, denied, v)
		return
	}
	b.Tasks.Go(func() {
		q.verify(v)
		b.produce(r, req, denied, v)
	})
}

// A verifier checks the transactional batches of one Produce request with their coordinator.
type verifier struct {
	b             *Broker
	transactionID string
	version       int16 // of the Produce request
	producerID    int64
	epoch         int16
	batches       []transactionalBatch
}

type transactionalBatch struct {
	at       partitionAt
	topic    *replicas.Topic
	index    int32
	sequence int32
}

// newVerifier collects the valid transactional batches of a request, for the partitions that it may write to. All must
// have the same producer id and epoch.
func (b *Broker) newVerifier(r *request.Request, req *message.ProduceRequest, denied []int) (*verifier, errcode.Code) {
	q := &verifier{b: b, transactionID: *req.TransactionalId, version: r.Version}
	for i := range req.TopicData {
		t, unknown := b.produceTopic(r, denied, i, &req.TopicData[i])
		if unknown != errcode.None {
			continue
		}
		for j := range req.TopicData[i].PartitionData {
			pd := &req.TopicData[i].PartitionData[j]
			if r.InjectedError(t.Name, pd.Index) != errcode.None {
				continue
			}
			if t.Partition(pd.Index) == nil || !replicas.IsTransactional(pd.Records) ||
				storage.ValidateProduce(pd.Records, r.Version) != nil {
				continue
			}
			h, err := record.ParseHeader(pd.Records)
			if err != nil || !h.HasProducer() {
				continue
			}
			if len(q.batches) > 0 && (h.ProducerID != q.producerID || h.ProducerEpoch != q.epoch) {
				return nil, errcode.InvalidProducerIdMapping
			}
			q.producerID, q.epoch = h.ProducerID, h.ProducerEpoch
			q.batches = append(q.batches, transactionalBatch{at: partitionAt{i, j}, topic: t, index: pd.Index,
				sequence: h.BaseSequence})
		}
	}
	return q, errcode.None
}

func (q *verifier) adds() bool { return q.version >= produceAdds }

// start gets a verification guard from each log, and reports whether any partition needs the coordinator.
func (q *verifier) start(v *verification) (needed bool) {
	now := time.Now()
	for i := range q.batches {
		t := &q.batches[i]
		p, code := q.b.Replicas.Leader(t.topic, t.index, -1)
		if code != errcode.None {
			v.results[t.at] = verified{code: code}
			continue
		}
		guard, err := p.Log.StartVerification(q.producerID, q.epoch, t.sequence, q.adds(), now)
		if err != nil {
			v.results[t.at] = verified{code: storage.CodeOf(err)}
			continue
		}
		v.results[t.at] = verified{guard: guard}
		needed = needed || guard != 0
	}
	return needed
}

// verify verifies the partitions with the coordinator. It briefly retries CONCURRENT_TRANSACTIONS, sooner than the
// producer would, because a transaction usually begins right after the previous one.
func (q *verifier) verify(v *verification) {
	c := q.b.Config()
	backoff := q.b.Millis("add.partitions.to.txn.retry.backoff.ms")
	deadline := time.Now().Add(time.Duration(min(c.Int("add.partitions.to.txn.retry.backoff.max.ms"),
		c.Int("request.timeout.ms"))) * time.Millisecond)
	for {
		concurrent := q.sendOnce(v)
		if !concurrent || !q.adds() || !time.Now().Before(deadline) {
			break
		}
		if !wait.Pause(q.b.Tasks.Stopping(), backoff) {
			return
		}
		if !q.start(v) {
			break
		}
	}
	for at, result := range v.results {
		if result.code != errcode.None {
			v.results[at] = q.forProducer(result)
		}
	}
}

// sendOnce makes one attempt. concurrent is true if the previous transaction has not ended yet.
func (q *verifier) sendOnce(v *verification) (concurrent bool) {
	var topics []message.AddPartitionsToTxnTopic
	for i := range q.batches {
		t := &q.batches[i]
		if v.results[t.at].guard == 0 {
			continue
		}
		topic := request.Entry(&topics, func(a message.AddPartitionsToTxnTopic) bool { return a.Name == t.topic.Name },
			message.AddPartitionsToTxnTopic{Name: t.topic.Name})
		topic.Partitions = append(topic.Partitions, t.index)
	}
	result := make(chan map[string]map[int32]errcode.Code, 1)
	q.b.Transactions.Verify(q.transactionID, q.producerID, q.epoch, topics, !q.adds(), func(codes map[string]map[int32]errcode.Code) { result <- codes })
	var codes map[string]map[int32]errcode.Code
	aborted := errcode.None
	select {
	case codes = <-result:
	case <-q.b.Tasks.Stopping(): // a coordinator on another broker may take long
		aborted = errcode.CoordinatorNotAvailable
	}
	for i := range q.batches {
		t := &q.batches[i]
		result := v.results[t.at]
		if result.guard == 0 {
			continue
		}
		if code := cmp.Or(aborted, codes[t.topic.Name][t.index]); code != errcode.None {
			concurrent = concurrent || code == errcode.ConcurrentTransactions
			v.results[t.at] = verified{code: code}
		}
	}
	return concurrent
}

// forProducer translates a coordinator's error for the producer's version, as Kafka's ReplicaManager does.
// NOT_ENOUGH_REPLICAS makes every producer retry without looking for another leader.
func (q *verifier) forProducer(v verified) verified {
	switch code := v.code; code {
	case errcode.TransactionAbortable:
		if q.version < produceAbortable {
			return verified{code: errcode.InvalidTxnState, message: notInTransaction}
		}
	case errcode.InvalidTxnState:
		v.message = notInTransaction
	case errcode.ConcurrentTransactions:
		if !q.adds() {
			return unableToVerify(code)
		}
	case errcode.NetworkException, errcode.CoordinatorLoadInProgress, errcode.CoordinatorNotAvailable,
		errcode.NotCoordinator:
		return unableToVerify(code)
	}
	return v
}

const notInTransaction = "Partition was not added to the transaction"

func unableToVerify(code errcode.Code) verified {
	return verified{code: errcode.NotEnoughReplicas,
		message: "Unable to verify the partition has been added to the transaction. Underlying error: " + code.Name()}
}
