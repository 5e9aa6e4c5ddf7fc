package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/wire/message"
)

// AbortSpec identifies a transaction on one partition, for AbortTransaction. HangingTransaction.AbortSpec and
// FindOpenTransaction return one.
type AbortSpec struct {
	TopicPartition
	ProducerID    int64
	ProducerEpoch int16
	// CoordinatorEpoch is the epoch of the coordinator that wrote the producer's last marker on the partition; -1 if there is
	// none.
	CoordinatorEpoch int32
}

// String returns the partition and the producer.
func (s AbortSpec) String() string {
	return fmt.Sprintf("%v of producer %d epoch %d", s.TopicPartition, s.ProducerID, s.ProducerEpoch)
}

// AbortTransaction aborts a hanging transaction on one partition. Use it only for transactions that HangingTransactions
// returns. If the transaction still has a coordinator, only this partition is aborted and the others may commit; use
// FenceProducers for such a transaction. It needs brokers from 2.8 on.
func (a *Admin) AbortTransaction(ctx context.Context, spec AbortSpec) error {
	const op = "abort the transaction on"
	partitions := []TopicPartition{spec.TopicPartition}
	errs := a.atLeaders(ctx, op, partitions, func(ctx context.Context, broker int32, some []int, errs []error) {
		req := message.NewWriteTxnMarkersRequest()
		req.Markers = []message.WritableTxnMarker{{ProducerId: spec.ProducerID,
			ProducerEpoch: spec.ProducerEpoch, CoordinatorEpoch: max(spec.CoordinatorEpoch, 0),
			Topics: []message.WritableTxnMarkerTopic{{Name: spec.Topic, PartitionIndexes: []int32{spec.Partition}}}}}
		resp, err := once[*message.WriteTxnMarkersResponse](ctx, a, broker, 0, req)
		if err != nil {
			setAll(errs, some, err)
			return
		}
		codes := map[TopicPartition]int16{}
		for _, m := range resp.Markers {
			for _, t := range m.Topics {
				for _, p := range t.Partitions {
					codes[TopicPartition{Topic: t.Name, Partition: p.PartitionIndex}] = p.ErrorCode
				}
			}
		}
		code, ok := codes[spec.TopicPartition]
		errs[0] = resultError(op, spec.String(), ok, code, nil)
	})
	return errs[0]
}

// FindOpenTransaction returns the AbortSpec of the open transaction that starts at an offset of a partition. If there is
// none, the error matches ErrNoTransaction. It needs brokers from 2.8 on.
func (a *Admin) FindOpenTransaction(ctx context.Context, p TopicPartition, start int64) (AbortSpec, error) {
	rows, err := a.DescribeProducers(ctx, p)
	if err != nil {
		return AbortSpec{}, err
	}
	for _, s := range rows[0].Producers {
		if s.TxnStart == start && s.Open() {
			return abortSpec(p, s), nil
		}
	}
	return AbortSpec{}, fmt.Errorf("%w since offset %d of %v", ErrNoTransaction, start, p)
}

// ErrNoTransaction means that no open transaction starts at the given offset.
var ErrNoTransaction = errors.New("no transaction is open")

func abortSpec(p TopicPartition, s ProducerState) AbortSpec {
	return AbortSpec{TopicPartition: p, ProducerID: s.ID, ProducerEpoch: s.Epoch, CoordinatorEpoch: s.CoordinatorEpoch}
}
