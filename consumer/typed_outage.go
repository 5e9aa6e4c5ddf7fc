package consumer

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/decoding"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
)

// This file waits out the outage of a decoder in the loops of a typed consumer. A loop has no scheduler that could hold
// the record. So it waits for a while, and then rewinds the partition, so that the record blocks no rebalance.

const (
	// decoderTimeout is how long an outage may last before the first rewind.
	decoderTimeout = 10 * time.Second
	// decoderPause is how long each record waits after that. It is short because Decode has no ctx, and a Poll may have
	// records of many partitions.
	decoderPause = 2 * time.Second
)

// rewinds has the error of each record to which a partition was rewound.
type rewinds struct {
	some atomic.Bool // so that decoding needs no lock while there are none

	mu sync.Mutex
	to map[TopicPartition]*DecodeError
}

func (w *rewinds) add(e *DecodeError) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.to == nil {
		w.to = map[TopicPartition]*DecodeError{}
	}
	w.to[e.Record.TopicPartition()] = e
	w.some.Store(true)
}

// awaitDecoder calls decode again while err, its last result, reports an outage. If that lasts, it rewinds the
// partition. For a misfit it does so at once, so that the other partitions go on.
func (c *Consumer) awaitDecoder(ctx context.Context, r Record, err error, decode func() error) error {
	if retry.IsMisfit(err) {
		err = decode() // a decoder in doubt has just seen other records
	}
	if retry.IsMisfit(err) && !c.shares() && c.readLater(&r, c.retrier.NoteMisfit(r.TopicPartition(), err)) {
		c.rewinds.add(err.(*DecodeError))
		return err
	}

	timeout := decoderTimeout
	if since, down := c.retrier.Down(); down != nil {
		timeout = max(decoderTimeout-time.Since(since), decoderPause)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	wanted := c.life
	if r.claim != nil {
		wanted = r.claim.Ending
	}
	defer context.AfterFunc(wanted, cancel)()

	again := func() retry.Decision {
		d := retry.Decoded(decode())
		if d.Misfit && !c.shares() { // the outage has hidden it
			cancel()
		}
		return d
	}
	d := c.retrier.WaitOut(ctx, retry.Decoded(err), again, r.TopicPartition(), r.Offset)
	if d.AwaitsOutage() && c.source.rewind(&r) {
		c.rewinds.add(d.Err.(*DecodeError)) // Typed.decode returns no other
	}
	return d.Err
}

// checkRewound returns an error for a record that comes after the one to which its partition was rewound. It will be
// delivered again, and must not be processed now. again reports that r is what the rewind has brought.
func (c *Consumer) checkRewound(r *Record) (again bool, err error) {
	w := &c.rewinds
	w.mu.Lock()
	defer w.mu.Unlock()
	first := w.to[r.TopicPartition()]
	sameClaim := first != nil && r.claim == first.Record.claim
	if sameClaim && r.Offset > first.Record.Offset && !c.isPast(r) {
		return false, &DecodeError{*r, first.Part, first.Err}
	}

	again = first != nil && r.Offset >= first.Record.Offset
	maps.DeleteFunc(w.to, func(_ TopicPartition, e *DecodeError) bool {
		claim := e.Record.claim
		return (again && e == first) || (claim != nil && claim.Lifetime.Err() != nil)
	})
	w.some.Store(len(w.to) > 0)
	return again, nil
}

// isPast reports whether the position of a record's partition is after it.
func (c *Consumer) isPast(r *Record) bool {
	at, ok := c.driver.Position(r.TopicPartition())
	return ok && at.Offset > r.Offset
}

// forSamples adapts the interceptors of a reader to the records that a decoder in doubt is shown.
func forSamples(intercept func(Record) Record) func(*decoding.Sampled) {
	return func(s *decoding.Sampled) {
		r := intercept(Record{Topic: s.Topic, Partition: s.Partition, LeaderEpoch: -1, Offset: s.Offset,
			Timestamp: s.Timestamp, Key: s.Key, Value: s.Value, Headers: s.Headers})
		s.Topic, s.Headers = r.Topic, r.Headers
		s.Key, s.Value = r.Key, r.Value
	}
}
