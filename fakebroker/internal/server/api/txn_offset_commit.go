package api

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleTxnOffsetCommit commits offsets in a transaction. It first verifies the group's partition of __consumer_offsets
// with the transaction coordinator, or adds it from version 5. Then the group coordinator writes the offsets.
func handleTxnOffsetCommit(b *Broker, r *request.Request) {
	req := r.Body.(*message.TxnOffsetCommitRequest)
	refuse := func(code errcode.Code) {
		if code == errcode.CoordinatorLoadInProgress && r.Version < 2 {
			code = errcode.CoordinatorNotAvailable // older clients do not know the other code
		}
		r.RespondError(code)
	}
	if !b.knowsPartition(r, req) {
		b.commitInTransaction(r, req, 0, refuse) // nothing will be written, so no verification is needed
		return
	}
	if req.GroupId == "" {
		refuse(errcode.InvalidGroupId)
		return
	}
	b.verifyOffsets(r, req, func(guard uint64, code errcode.Code) {
		if code != errcode.None {
			refuse(coordinator.Code(code))
			return
		}
		b.commitInTransaction(r, req, guard, refuse)
	})
}

// knowsPartition reports whether at least one partition of the request exists.
func (b *Broker) knowsPartition(r *request.Request, req *message.TxnOffsetCommitRequest) bool {
	img := b.Image()
	for _, topic := range req.Topics {
		t := img.Topic(topic.Name)
		if r.Version >= 6 {
			t = img.TopicByID(topic.TopicId)
		}
		for _, p := range topic.Partitions {
			if t.Partition(p.PartitionIndex) != nil {
				return true
			}
		}
	}
	return false
}

func (b *Broker) commitInTransaction(r *request.Request, req *message.TxnOffsetCommitRequest, guard uint64,
	refuse func(errcode.Code)) {
	b.submitToGroup(r, req.GroupId, group.CommitInTransaction{Request: req, Guard: guard}, func(response any, code errcode.Code) {
		if code != errcode.None {
			refuse(code)
			return
		}
		r.Respond(response.(*message.TxnOffsetCommitResponse))
	})
}

// verifyOffsets verifies a group's partition of __consumer_offsets with the transaction coordinator. done gets the
// verification guard.
func (b *Broker) verifyOffsets(r *request.Request, req *message.TxnOffsetCommitRequest,
	done func(guard uint64, code errcode.Code)) {
	adds := r.Version >= offsetsAdd
	if !adds && !b.VerifiesTransactions() {
		done(0, errcode.None)
		return
	}
	index := b.Groups.PartitionOf(req.GroupId)
	p, code := b.Replicas.Leader(b.Replicas.Topic(cluster.OffsetsTopic), index, -1)
	if code != errcode.None {
		done(0, errcode.NotLeaderOrFollower)
		return
	}
	guard, err := p.Log.StartVerification(req.ProducerId, req.ProducerEpoch, -1, adds, time.Now())
	if err != nil || guard == 0 {
		done(0, storage.CodeOf(err))
		return
	}
	topics := []message.AddPartitionsToTxnTopic{{Name: cluster.OffsetsTopic, Partitions: []int32{index}}}
	b.Transactions.Verify(req.TransactionalId, req.ProducerId, req.ProducerEpoch, topics, !adds, func(codes map[string]map[int32]errcode.Code) {
		code := codes[cluster.OffsetsTopic][index]
		if code == errcode.TransactionAbortable && r.Version < offsetsAbortable {
			code = errcode.InvalidTxnState
		}
		done(guard, code)
	})
}
