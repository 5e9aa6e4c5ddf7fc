package records

import (
	"cmp"
	"context"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// The values of Record.Transaction.
const (
	Unresolved = "unknown"
	Committed  = "committed"
	Aborted    = "aborted"
	Open       = "open" // or after a transaction that is: read_committed does not reach it yet
)

// Resolve finds the results of the records of a topic that are Unresolved. A record is aborted if it lies before the
// last stable offset, and read_committed skips it. After an error the records stay Unresolved.
func (s Source) Resolve(ctx context.Context, topic string, list []Record) {
	type place struct {
		partition int32
		offset    int64
	}
	unresolved := map[place]*Record{}
	var partitions []client.TopicPartition
	for i, r := range list {
		if r.Transaction == Unresolved {
			unresolved[place{r.Partition, r.Offset}] = &list[i]
			partitions = append(partitions, client.TopicPartition{Topic: topic, Partition: r.Partition})
		}
	}
	ends, _ := admin.New(s.Client).ListOffsets(ctx, admin.LastStable, partitions...) // a row with an error has -1

	spans := map[int32]*span{}
	for _, stable := range ends {
		for at, r := range unresolved {
			switch {
			case at.partition != stable.Partition || stable.Err != nil:
			case at.offset >= stable.Offset:
				r.Transaction = Open
			default:
				known := cmp.Or(spans[at.partition], &span{from: at.offset})
				spans[at.partition] = &span{min(known.from, at.offset), max(known.to, at.offset+1)}
			}
		}
	}

	err := s.scan(ctx, topic, spans, func(_ consumer.Batch, raw consumer.Record) bool {
		if r := unresolved[place{raw.Partition, raw.Offset}]; r != nil {
			r.Transaction = Committed
		}
		return true
	}, consumer.Isolation(consumer.ReadCommitted))
	for at, r := range unresolved {
		if err == nil && spans[at.partition] != nil && r.Transaction == Unresolved {
			r.Transaction = Aborted
		}
	}
}
