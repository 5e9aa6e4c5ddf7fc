package admin

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// AllRecords makes DeleteRecords delete all records that consumers can read now.
const AllRecords int64 = -1

// DeletedRecords is a row of DeleteRecords.
type DeletedRecords struct {
	TopicPartition
	LowWatermark int64 // the first offset that remains; -1 with an error
	Err          error
}

// String returns the partition with its first remaining offset, or the error.
func (d DeletedRecords) String() string {
	return rowString(d.TopicPartition, d.Err, " from %d", d.LowWatermark)
}

// DeleteRecords deletes the records of each partition below an offset. The offset AllRecords deletes all records. Rows are
// sorted by topic and partition.
func (a *Admin) DeleteRecords(ctx context.Context, before map[TopicPartition]int64) ([]DeletedRecords, error) {
	partitions := sortedPartitions(before)
	rows := make([]DeletedRecords, len(partitions))
	for i, tp := range partitions {
		rows[i] = DeletedRecords{TopicPartition: tp, LowWatermark: -1}
	}
	errs := a.atLeaders(ctx, "delete records of", partitions, func(ctx context.Context, broker int32, some []int, errs []error) {
		req := message.NewDeleteRecordsRequest()
		req.TimeoutMs = a.brokerTimeoutMs(ctx)
		for _, i := range some { // sorted, so the partitions of a topic follow each other
			tp := partitions[i]
			if n := len(req.Topics); n == 0 || req.Topics[n-1].Name != tp.Topic {
				req.Topics = append(req.Topics, message.DeleteRecordsTopic{Name: tp.Topic})
			}
			t := &req.Topics[len(req.Topics)-1]
			t.Partitions = append(t.Partitions, message.DeleteRecordsPartition{PartitionIndex: tp.Partition, Offset: before[tp]})
		}
		resp, err := once[*message.DeleteRecordsResponse](ctx, a, broker, 0, req)
		if err != nil {
			setAll(errs, some, err)
			return
		}
		results := map[TopicPartition]message.DeleteRecordsPartitionResult{}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				results[TopicPartition{Topic: t.Name, Partition: p.PartitionIndex}] = p
			}
		}
		for _, i := range some {
			p, ok := results[partitions[i]]
			hint := ""
			if errcode.Code(p.ErrorCode) == errcode.OffsetOutOfRange {
				hint = fmt.Sprintf("the partition does not have offset %d: use ListOffsets to see its first and last one", before[partitions[i]])
			}
			errs[i] = resultError("delete records of", partitions[i].String(), ok, p.ErrorCode, &hint)
			if errs[i] == nil {
				rows[i].LowWatermark = p.LowWatermark
			}
		}
	})
	for i, err := range errs {
		rows[i].Err = err
	}
	return rows, outcome(ctx, errs)
}
