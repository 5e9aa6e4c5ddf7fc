package consumer_test

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/logpeer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// bubble runs a test in virtual time with a cluster of n brokers. The bubble itself fails the test if a goroutine
// is left over.
func bubble(t *testing.T, brokers int, f func(t *testing.T, k *logpeer.Cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { f(t, logpeer.New(t, brokers)) })
}

// consume makes a consumer on a client of its own; both end with the test.
func consume(t testing.TB, k *logpeer.Cluster, opts ...consumer.Option) *consumer.Consumer {
	t.Helper()
	return consumeWith(t, k, nil, opts...)
}

func consumeWith(t testing.TB, k *logpeer.Cluster, clientOpts []client.Option, opts ...consumer.Option) *consumer.Consumer {
	t.Helper()
	cl, err := client.New(append([]client.Option{client.Cluster(k)}, clientOpts...)...)
	require.NoError(t, err)
	c, err := consumer.New(cl, opts...)
	require.NoError(t, err)
	t.Cleanup(func() {
		assert.NoError(t, c.Shutdown(context.Background()))
		require.NoError(t, cl.Shutdown(context.Background()))
	})
	return c
}

// within is a ctx that ends after d of the test's time.
func within(t testing.TB, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	t.Cleanup(cancel)
	return ctx
}

// take reads n records by iteration and fails on any error.
func take(t testing.TB, c *consumer.Consumer, n int) []consumer.Record {
	t.Helper()
	var out []consumer.Record
	for r, err := range c.Records(within(t, time.Minute)) {
		require.NoError(t, err, "after %d records of %d", len(out), n)
		out = append(out, r)
		if len(out) == n {
			break
		}
	}
	require.Len(t, out, n)
	return out
}

// requireRuns checks that the records of each partition are offsets from..., in order, without a gap, and with the
// values that logpeer wrote there.
func requireRuns(t testing.TB, rs []consumer.Record, from map[int32]int64) {
	t.Helper()
	next := map[int32]int64{}
	for p, o := range from {
		next[p] = o
	}
	for _, r := range rs {
		value := string(logpeer.Value(r.Topic, r.Partition, r.Offset))
		if at := next[r.Partition]; r.Offset != at || string(r.Value) != value || r.Timestamp.UnixMilli() != r.Offset {
			require.Fail(t, "not the records that were written", "partition %d: offset %d where %d is next; %q, written %q; timestamp %d",
				r.Partition, r.Offset, at, r.Value, value, r.Timestamp)
		}
		next[r.Partition]++
	}
}

// pairs yields each pair of a cross product. Its quick sample is a diagonal, which has each value of both lists.
func pairs[A, B any](t testing.TB, as []A, bs []B) iter.Seq2[A, B] {
	all := wiretest.Effort(t, false, true)
	shorter := min(len(as), len(bs))
	return func(yield func(A, B) bool) {
		for i, a := range as {
			for j, b := range bs {
				isSampled := all || i%shorter == j%shorter
				if isSampled && !yield(a, b) {
					return
				}
			}
		}
	}
}

func namesOf[V any](table map[string]V) []string { return slices.Sorted(maps.Keys(table)) }

var groupProtocols = []string{"classic", "consumer"}

func tp(topic string, partition int32) consumer.TopicPartition {
	return consumer.TopicPartition{Topic: topic, Partition: partition}
}

// nothing checks that no record comes for d.
func nothing(t testing.TB, c *consumer.Consumer, d time.Duration) {
	t.Helper()
	rs, err := c.Poll(within(t, d), 10)
	require.ErrorIs(t, err, context.DeadlineExceeded, fmt.Sprint(rs))
}

// afterDelay makes a consumer that begins with no partition: Add gives it some.
func afterDelay(c *consumer.Config) { c.Assigned = []consumer.Assignment{} }

// boxed lets tests share one instance of consumer.Typed. Go compiles all methods of a Consumer again for each.
func boxed[T any](decode consumer.Decoder[T]) consumer.Decoder[any] {
	return func(topic string, h consumer.Headers, data []byte) (any, error) { return decode(topic, h, data) }
}

// groupIfNamed is the option Group, or no option for an empty name.
func groupIfNamed(name string) consumer.Option {
	if name == "" {
		return nil
	}
	return consumer.Group(name)
}
