package admin

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// PartitionProducers is a row of DescribeProducers: the recent producers of a partition.
type PartitionProducers struct {
	TopicPartition
	Producers []ProducerState // sorted by id
	Err       error
}

// String returns the partition with the number of its producers, or the error.
func (p PartitionProducers) String() string {
	return rowString(p.TopicPartition, p.Err, ": %d producers", len(p.Producers))
}

// ProducerState is what a partition knows of an idempotent or transactional producer. The partition forgets it
// producer.id.expiration.ms after the last write.
type ProducerState struct {
	ID            int64
	Epoch         int16
	LastSequence  int32     // of the last record; -1 after a transaction marker
	LastTimestamp time.Time // the largest timestamp in the last batch; zero if unknown
	// CoordinatorEpoch is the epoch of the coordinator that wrote the last marker; -1 if there is none.
	CoordinatorEpoch int32
	// TxnStart is the first offset of the open transaction; -1 if none is open. Consumers with read_committed stop before it.
	TxnStart int64
}

// Open reports whether the producer has an open transaction on the partition.
func (p ProducerState) Open() bool { return p.TxnStart >= 0 }

// DescribeProducers returns the producers of partitions from the leaders, in the order of the arguments. It needs brokers
// from 2.8 on.
func (a *Admin) DescribeProducers(ctx context.Context, partitions ...TopicPartition) ([]PartitionProducers, error) {
	partitions = unique(partitions)
	rows := make([]PartitionProducers, len(partitions))
	errs := a.atLeaders(ctx, "describe producers of", partitions, func(ctx context.Context, broker int32, some []int, errs []error) {
		a.producersOf(ctx, broker, partitions, some, rows, errs)
	})
	return described(ctx, partitions, rows, errs)
}

// DescribeProducersOn is DescribeProducers from one broker, which may be a follower. If the cluster has no such broker, the
// error matches client.ErrUnknownBroker. It needs brokers from 2.8 on.
func (a *Admin) DescribeProducersOn(ctx context.Context, broker int32, partitions ...TopicPartition) ([]PartitionProducers, error) {
	partitions = unique(partitions)
	rows := make([]PartitionProducers, len(partitions))
	errs := a.rounds(ctx, len(partitions), brokerRetriable, func(ctx context.Context, left []int, errs []error) {
		if err := a.checkBroker(ctx, broker); err != nil { // the client's metadata may be old
			setAll(errs, left, err)
			return
		}
		a.producersOf(ctx, broker, partitions, left, rows, errs)
	})
	return described(ctx, partitions, rows, errs)
}

// brokerRetriable reports whether a request to one given broker may succeed later. NOT_LEADER_OR_FOLLOWER is final
// there, and an unknown broker is final after unknownRounds.
func brokerRetriable(err error, round int) bool {
	if absent := (*absentError)(nil); errors.As(err, &absent) {
		return round < unknownRounds
	}
	return !errors.Is(err, errcode.NotLeaderOrFollower) && transient(err, round)
}

// producersOf sends DescribeProducers to one broker.
func (a *Admin) producersOf(ctx context.Context, broker int32, partitions []TopicPartition, some []int, rows []PartitionProducers, errs []error) {
	req := message.NewDescribeProducersRequest()
	for _, t := range byTopic(at(partitions, some)) {
		req.Topics = append(req.Topics, message.DescribeProducersRequestTopicRequest{Name: t.name, PartitionIndexes: t.partitions})
	}
	resp, err := once[*message.DescribeProducersResponse](ctx, a, broker, 0, req)
	if err != nil {
		setAll(errs, some, err)
		return
	}
	results := map[TopicPartition]message.PartitionResponse{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			results[TopicPartition{Topic: t.Name, Partition: p.PartitionIndex}] = p
		}
	}
	for _, i := range some {
		p, ok := results[partitions[i]]
		errs[i] = resultError("describe producers of", partitions[i].String(), ok, p.ErrorCode, p.ErrorMessage)
		if errs[i] == nil {
			rows[i].Producers = activeProducers(p.ActiveProducers)
		}
	}
}

func activeProducers(list []message.ProducerState) []ProducerState {
	out := make([]ProducerState, 0, len(list))
	for _, p := range list {
		s := ProducerState{ID: p.ProducerId, Epoch: int16(p.ProducerEpoch), LastSequence: p.LastSequence,
			CoordinatorEpoch: p.CoordinatorEpoch, TxnStart: p.CurrentTxnStartOffset}
		if p.LastTimestamp >= 0 {
			s.LastTimestamp = time.UnixMilli(p.LastTimestamp)
		}
		out = append(out, s)
	}
	sortBy(out, func(p ProducerState) int64 { return p.ID })
	return out
}

func described(ctx context.Context, partitions []TopicPartition, rows []PartitionProducers, errs []error) ([]PartitionProducers, error) {
	for i, err := range errs {
		rows[i].TopicPartition, rows[i].Err = partitions[i], err
	}
	return rows, outcome(ctx, errs)
}
