package run

import (
	"context"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// checkGaps clears the Gaps of a task in which no row is gone. It returns the topic of another one, or "".
func (w *worker) checkGaps(t *task) (topic string) {
	for _, in := range t.core.Inputs {
		switch {
		case in.Gaps.At == 0:
		case in.Gaps.Removed || (w.isCompacted(in.Topic) && !w.isWhole(in)):
			in.Gaps.Removed = true
			topic = in.Topic
		default:
			in.Gaps = machine.Gaps{}
		}
	}
	return topic
}

// lookUpLimit is how long a worker stops for a question that only decides about a warning.
const lookUpLimit = time.Second

// isCompacted looks up an input's cleanup.policy, once. Without a response or the right for that, it may be compacted.
func (w *worker) isCompacted(topic string) bool {
	if compacted, known := w.compacted[topic]; known {
		return compacted
	}
	ctx, cancel := context.WithTimeout(w.ctx, lookUpLimit)
	defer cancel()
	rows, err := w.adm.DescribeConfigs(ctx, admin.TopicConfigs(topic))
	w.compacted[topic] = true
	if err == nil {
		policy, _ := rows[0].Get("cleanup.policy")
		w.compacted[topic] = strings.Contains(policy, "compact")
	}
	return w.compacted[topic]
}

// isWhole reports whether the log has a record or a marker at each offset of an input's Gaps. A consumer does not show
// markers, so it reads the batches. Without a response in time, the log may not be whole.
func (w *worker) isWhole(in *machine.Input) bool {
	ctx, cancel := context.WithTimeout(w.ctx, lookUpLimit)
	defer cancel()

	var fetched []byte
	for next := in.Gaps.From; next < in.Gaps.To; {
		batch, rest, err := record.Next(fetched)
		if err != nil { // it is used up
			batch, rest, _ = record.Next(w.fetchBatches(ctx, in.TopicPartition, next))
		}
		h, err := record.ParseHeader(batch)
		if err != nil || h.BaseOffset > next || h.Count <= h.LastOffsetDelta {
			return false
		}
		next, fetched = h.NextOffset(), rest
	}
	return true
}

// fetchBatches returns the bytes of a log from an offset on, or nil.
func (w *worker) fetchBatches(ctx context.Context, tp client.TopicPartition, offset int64) []byte {
	var p message.FetchRequestFetchPartition
	p.SetDefaults()
	p.Partition = tp.Partition
	p.FetchOffset = offset
	p.PartitionMaxBytes = 4 << 20
	req := message.NewFetchRequest()
	req.Topics = []message.FetchRequestFetchTopic{{Topic: tp.Topic, Partitions: []message.FetchRequestFetchPartition{p}}}

	const lastWithTopicNames = 12
	resp, err := w.cl.Request(ctx, client.LeaderOf(tp.Topic, tp.Partition).Versions(0, lastWithTopicNames), req)
	if err != nil {
		return nil
	}
	for _, t := range resp.(*message.FetchResponse).Responses {
		if len(t.Partitions) > 0 {
			return t.Partitions[0].Records
		}
	}
	return nil
}
