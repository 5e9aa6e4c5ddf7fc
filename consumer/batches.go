package consumer

import (
	"context"
	"iter"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/ledger"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Batch is one record batch, as a producer wrote it. It stays valid for as long as you keep it, unless [ReuseMemory] is
// set. To process many records at once, see [Consumer.RunBatches].
type Batch struct {
	Topic         string
	Partition     int32
	LeaderEpoch   int32 // epoch of the leader that wrote the batch; -1 if unknown (magic 0 and 1)
	FirstOffset   int64 // base offset; Records skips records below the consumer's position
	LastOffset    int64 // last offset of the batch, even if compaction has removed that record
	Count         int   // records in the batch
	ProducerID    int64 // -1 if the producer is not idempotent
	ProducerEpoch int16 // -1 if the producer is not idempotent
	Transactional bool  // written in a transaction
	Codec         compress.Codec
	HighWatermark int64 // the partition's high watermark when the batch was fetched
	TimestampType TimestampType
	MaxTimestamp  time.Time // the latest timestamp of its records; the zero Time if they have none

	state *batchState
}

// batchState is shared by all loops over the records of one Batch.
type batchState struct {
	it          record.Iterator // never advanced: each loop takes a copy
	from        int64
	skips       *ledger.Filter // see fetch.Reading
	interceptor []Interceptor
	err         error
	next        int64 // offset after the last record that could be decoded
	claim       *claims.TopicGeneration
}

// Records yields the records of the batch. You may call it more than once. It ends early if the batch is damaged; see
// Err.
func (b Batch) Records() iter.Seq[Record] {
	return func(yield func(Record) bool) {
		if b.state == nil {
			return
		}
		it := b.state.it
		out := newTemplate(b.Topic, b.Partition, b.LeaderEpoch, b.TimestampType, b.state.claim)
		next := b.state.from
		for it.Advance() {
			if it.Offset() < b.state.from {
				continue
			}
			next = it.Offset() + 1
			out.Key, out.Value = it.KeyValue()
			if b.state.skips.Finished(it.Offset(), out.Key) {
				continue
			}
			out.Timestamp, out.Headers = out.rest(&it)
			if len(b.state.interceptor) > 0 {
				if !yield(intercepted(b.state.interceptor, out.Record)) {
					return
				}
			} else if !yield(out.Record) {
				return
			}
		}
		b.state.err = it.Err()
		if b.state.err != nil {
			b.state.next = next
		}
	}
}

// Err returns why [Batch.Records] ended early, or nil. The consumer fetches a damaged batch once more. If the batch is
// still damaged, [Consumer.Batches] yields an error, and the partition is not read until you call [Consumer.Seek].
func (b Batch) Err() error {
	if b.state == nil {
		return nil
	}
	return b.state.err
}

// Batches yields whole batches, in order within each partition. It yields the same errors as [Consumer.Records]. If an
// earlier call of Records or [Consumer.Poll] has read only part of a batch, Batches yields the rest of that batch
// first.
func (c *Consumer) Batches(ctx context.Context) iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		leave, err := c.enter(ctx, readMode{})
		if err != nil {
			yield(Batch{}, err)
			return
		}
		defer leave()
		for {
			rd, failed, err := c.next(ctx, true)
			if err == fetch.ErrEnd {
				return
			}
			if err != nil {
				yield(Batch{}, err)
				return
			}
			if failed != nil {
				if !yield(Batch{Topic: failed.Topic, Partition: failed.Partition, FirstOffset: -1, LastOffset: -1},
					c.partitionError(failed)) || c.cfg.FailFast {
					return
				}
				continue
			}
			h := &rd.Header
			b := Batch{Topic: rd.Cell.Topic, Partition: rd.Cell.Partition, LeaderEpoch: h.PartitionLeaderEpoch, FirstOffset: h.BaseOffset,
				LastOffset: h.LastOffset(), Count: int(h.Count), ProducerID: h.ProducerID,
				ProducerEpoch: h.ProducerEpoch, Transactional: h.Transactional(), Codec: h.Codec(),
				HighWatermark: rd.Chunk.HighWatermark, TimestampType: timestampType(h), MaxTimestamp: timestamp(h.MaxTimestamp, timestampType(h)),
				state: &batchState{it: rd.It, from: rd.From, interceptor: c.cfg.Interceptors}}
			b.state.claim = c.delivering(rd, fetch.HoldLast)
			b.state.skips = rd.Skips
			if !rd.TakeAll() {
				continue
			}
			more := yield(b, nil)
			if b.state.err != nil {
				c.reader.Broken(rd, b.state.next, b.state.err)
			}
			if !more {
				return
			}
		}
	}
}
