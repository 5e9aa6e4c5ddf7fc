package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// sendNumbered writes one batch of n records. Each has its offset in a header.
func (fl *fleet) sendNumbered(n int) {
	p, err := producer.New(fl.cl, producer.Linger(time.Second))
	require.NoError(fl.t, err)
	for i := range n {
		headers := producer.Headers{{Key: "number", Value: fmt.Append(nil, i)}}
		require.NoError(fl.t, p.Submit(fl.t.Context(), producer.Record{Topic: "orders", Headers: headers}, nil))
	}
	require.NoError(fl.t, p.Close())
}

func TestACounterIsCalledOnceForABatchUnlessThereAreOtherInterceptors(t *testing.T) {
	poll := func(t *testing.T, c *consumer.Consumer) {
		_, err := c.Poll(t.Context(), 0)
		require.NoError(t, err)
	}
	deliver := func(t *testing.T, c *consumer.Consumer) {
		_, err := c.PollDeliveries(t.Context(), 3)
		require.NoError(t, err)
	}
	run := func(t *testing.T, c *consumer.Consumer) {
		require.NoError(t, c.Run(t.Context(), func(context.Context, consumer.Record) error { return nil }))
	}
	job := []consumer.Option{consumer.Group("g"), consumer.From(consumer.Earliest), consumer.UntilEnd()}
	wholeBatches := consumer.Properties(map[string]string{"share.acquire.mode": "batch_optimized"})
	other := consumer.Intercept(func(*consumer.Record) {})
	for name, tc := range map[string]struct {
		opts []consumer.Option
		read func(*testing.T, *consumer.Consumer)
		want []int
	}{
		"Run":                  {job, run, []int{3}},
		"Poll":                 {job, poll, []int{3}},
		"share group":          {[]consumer.Option{consumer.ShareGroup("q"), wholeBatches}, deliver, []int{3}},
		"Run with another one": {append(job, other), run, []int{1, 1, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.sendNumbered(3)
				var calls []int
				count := seam.Count(func(_ string, _ int32, records int) { calls = append(calls, records) })
				c, err := consumer.New(fl.cl, append([]consumer.Option{count, consumer.Topics("orders")}, tc.opts...)...)
				require.NoError(t, err)
				tc.read(t, c)
				require.Equal(t, tc.want, calls)
			}, fakebroker.GroupConfig("q", "share.auto.offset.reset", "earliest"))
		})
	}
}

// The records fill several chunks of the pump.
func TestWithACounterEditsOfHeadersReachNoOtherRecordAndNoDeadLetter(t *testing.T) {
	const n = 300
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.sendNumbered(n)
		counted := 0
		c := fl.member(seam.Count(func(_ string, _ int32, records int) { counted += records }), consumer.UntilEnd())
		var got []consumer.Headers
		require.NoError(t, c.Run(t.Context(), func(_ context.Context, r consumer.Record) error {
			got = append(got, append(r.Headers, producer.Header{Key: "appended"}))
			if r.Offset < n-1 {
				return nil
			}
			r.Headers[0].Value = []byte("edited")
			return consumer.Permanent(errors.New("bad"))
		}, consumer.Concurrency(1), consumer.DeadLetter("dead")))

		require.Equal(t, n, counted)
		require.Len(t, got, n)
		for i, headers := range got {
			require.Equal(t, consumer.Headers{{Key: "number", Value: fmt.Append(nil, i)}, {Key: "appended"}}, headers)
		}
		dead, err := fl.k.TopicRecords(t.Context(), "dead", 1)
		require.NoError(t, err)
		number, _ := dead[0].Headers.Last("number")
		require.Equal(t, fmt.Sprint(n-1), string(number))
	}, fakebroker.Topic("dead", 1))
}
