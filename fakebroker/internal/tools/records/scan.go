package records

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// Cursor is an offset for each partition of a topic. As text the offsets have dots between them.
type Cursor []int64

// ParseCursor parses a cursor for a topic with n partitions. Partitions that the text lacks are at 0. Empty text gives
// nil.
func ParseCursor(text string, n int) (Cursor, error) {
	if text == "" {
		return nil, nil
	}
	c := make(Cursor, n)
	for i, part := range strings.Split(text, ".") {
		offset, err := strconv.ParseUint(part, 10, 63)
		if err != nil || i >= n {
			return nil, fmt.Errorf("%q is no place in a topic with %d partitions: open the topic again", text, n)
		}
		c[i] = int64(offset)
	}
	return c, nil
}

func (c Cursor) String() string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint([]int64(c)), "[]"), " ", ".")
}

// MarshalText returns the text, for JSON.
func (c Cursor) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// maxResponse is the most bytes of records in a fetch response.
const maxResponse = 4 << 20

// span is a range of offsets. from is included, and to is not.
type span struct{ from, to int64 }

// scan calls visit for the records in a span of each partition. visit returns false when it has enough of that
// partition. The spans shrink as they are read, so after an error they hold the unread offsets.
func (s Source) scan(ctx context.Context, topic string, spans map[int32]*span,
	visit func(consumer.Batch, consumer.Record) bool, opts ...consumer.Option) error {
	if len(spans) == 0 {
		return nil
	}
	opts = append([]consumer.Option{consumer.Isolation(consumer.ReadUncommitted)}, opts...)
	open := map[int32]*span{}
	for p, left := range spans {
		open[p], opts = left, append(opts, consumer.AssignAt(topic, p, consumer.AtOffset(left.from)))
	}
	c, err := consumer.New(s.Client, append(opts, consumer.UntilEnd(), consumer.From(consumer.Nearest),
		consumer.OnTopicReplaced(consumer.ReplacedStop), consumer.MaxBytes(maxResponse), consumer.MaxWait(10*time.Millisecond))...)
	if err != nil {
		return err
	}
	defer c.Close()
	for b, err := range c.Batches(ctx) {
		if err != nil {
			return err
		}
		left := open[b.Partition]
		if left == nil {
			continue
		}
		more := left.read(b, visit)
		if err := b.Err(); err != nil {
			return err
		}
		if more {
			continue
		}
		delete(open, b.Partition)
		if len(open) == 0 {
			return nil
		}
		if err := c.Remove(client.TopicPartition{Topic: topic, Partition: b.Partition}); err != nil {
			return err
		}
	}
	for _, left := range open { // their rest has only transaction markers or gaps
		left.from = left.to
	}
	return nil
}

// read visits the records of a batch that are in the span, and reports whether the next batch is wanted.
func (s *span) read(b consumer.Batch, visit func(consumer.Batch, consumer.Record) bool) bool {
	for r := range b.Records() {
		if r.Offset >= s.to {
			s.from = s.to
			break
		}
		s.from = r.Offset + 1
		if !visit(b, r) {
			return false
		}
	}
	return s.from < s.to
}

// ErrGone means that a partition has no record at an offset.
var ErrGone = errors.New("no such record: it is not written yet, or retention or compaction has removed it")

// First returns the first record of a partition with from <= offset < to, and its batch.
func (s Source) First(ctx context.Context, tp client.TopicPartition, from, to int64) (r consumer.Record, b consumer.Batch, err error) {
	err = s.scan(ctx, tp.Topic, map[int32]*span{tp.Partition: {from, to}}, func(batch consumer.Batch, record consumer.Record) bool {
		r, b = record, batch
		return false
	}, consumer.MaxPartitionBytes(16<<10))
	if err == nil && (r.Topic == "" || r.Offset < from) {
		err = fmt.Errorf("%v, offset %d: %w", tp, from, ErrGone)
	}
	return r, b, err
}
