package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Offset is a row of ListOffsets.
type Offset struct {
	TopicPartition
	Offset      int64     // -1 if there is no such record
	Timestamp   time.Time // of the record; zero for Earliest and Latest
	LeaderEpoch int32     // of the record; -1 if unknown
	Err         error
}

// String returns the partition with the offset, or the error.
func (o Offset) String() string {
	return rowString(o.TopicPartition, o.Err, "@%d", o.Offset)
}

// ListOffsets returns the offset at place in each partition, in the order of the arguments. For example, Earliest is
// the log start offset, and Latest is the offset of the next record.
func (a *Admin) ListOffsets(ctx context.Context, place Where, partitions ...TopicPartition) ([]Offset, error) {
	partitions = unique(partitions)
	rows := make([]Offset, len(partitions))
	for i, tp := range partitions {
		rows[i] = Offset{TopicPartition: tp, Offset: -1, LeaderEpoch: -1}
	}
	if place.kind != inLog {
		err := fmt.Errorf("list offsets: %s", place.unlisted())
		for i := range rows {
			rows[i].Err = err
		}
		return rows, err
	}
	errs := a.atLeaders(ctx, "list offsets of", partitions, func(ctx context.Context, broker int32, some []int, errs []error) {
		places := make([]offsets.Place, len(some))
		for n, i := range some {
			places[n] = offsets.Place{TopicPartition: partitions[i], LeaderEpoch: -1, Timestamp: place.n}
		}
		req := offsets.ListRequest(place.isolation == 1, places...)
		req.TimeoutMs = a.brokerTimeoutMs(ctx)
		resp, err := once[*message.ListOffsetsResponse](ctx, a, broker, place.since, req)
		if err != nil {
			setAll(errs, some, err)
			return
		}
		results := offsets.ListedFor(resp, places)
		for _, i := range some {
			p, ok := results[partitions[i]]
			errs[i] = resultError("list offsets of", partitions[i].String(), ok, p.ErrorCode, nil)
			if errs[i] == nil {
				rows[i] = listedOffset(partitions[i], p)
			}
		}
	})
	for i, err := range errs {
		rows[i].Err = err
	}
	return rows, outcome(ctx, errs)
}

func listedOffset(tp TopicPartition, p message.ListOffsetsPartitionResponse) Offset {
	row := Offset{TopicPartition: tp, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch}
	if p.Timestamp >= 0 {
		row.Timestamp = time.UnixMilli(p.Timestamp)
	}
	return row
}
