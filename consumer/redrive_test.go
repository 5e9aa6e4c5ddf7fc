package consumer_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// withDeadLetters runs a test in which all 20 orders have failed.
func withDeadLetters(t *testing.T, f func(t *testing.T, fl *fleet)) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 20)
		c := fl.member(consumer.UntilEnd())
		require.NoError(t, c.Run(t.Context(), func(context.Context, consumer.Record) error { return consumer.Permanent(errWrite) }, consumer.DeadLetter("dead")))
		require.NoError(t, c.Close())
		f(t, fl)
	}, fakebroker.Topic("dead", 2), fakebroker.Topic("retry", 1))
}

func TestRedriveSendsEachDeadLetterBackOnce(t *testing.T) {
	withDeadLetters(t, func(t *testing.T, fl *fleet) {
		p, err := producer.New(fl.cl)
		require.NoError(t, err)
		for _, r := range []producer.Record{{Value: []byte("no dead letter")}, {Headers: consumer.Headers{{Key: consumer.HeaderDeadTopic, Value: []byte("orders")}}}} {
			r.Topic = "dead"
			_, err = p.Send(t.Context(), r)
			require.NoError(t, err)
		}
		want := consumer.Redriven{Sent: map[string]int{"orders": 20}, Skipped: 2}
		got, err := consumer.Redrive(t.Context(), fl.cl, "dead", consumer.RedriveDryRun())
		require.NoError(t, err)
		require.Equal(t, want, got)

		refused := fl.k.Inject(fault.Produce().Error(errcode.TopicAuthorizationFailed))
		_, err = consumer.Redrive(t.Context(), fl.cl, "dead")
		require.ErrorIs(t, err, errcode.TopicAuthorizationFailed)
		require.Len(t, fl.all("orders"), 20)
		refused.Remove()

		for range 2 {
			got, err = consumer.Redrive(t.Context(), fl.cl, "dead")
			require.NoError(t, err)
			require.Equal(t, want, got)
			want = consumer.Redriven{Sent: map[string]int{}}
		}
		first := map[string]consumer.Record{}
		all := fl.all("orders")
		require.Len(t, all, 40)
		for _, r := range all {
			if was, again := first[string(r.Value)]; again {
				require.Equal(t, []any{was.Partition, was.Key, was.Headers}, []any{r.Partition, r.Key, r.Headers})
			}
			first[string(r.Value)] = r
		}
	})
}

func TestRedriveToARetryTopicReachesOnlyTheGroupThatHasFailed(t *testing.T) {
	withDeadLetters(t, func(t *testing.T, fl *fleet) {
		seventh := consumer.RedriveIf(func(r consumer.Record) bool { return string(r.Value) == "7" })
		for want, opt := range map[string]consumer.RedriveOption{"needs a RedriveGroup": seventh, "retyr": consumer.RedriveTo("retyr"), "itself": consumer.RedriveTo("dead")} {
			_, err := consumer.Redrive(t.Context(), fl.cl, "dead", opt)
			require.ErrorContains(t, err, want)
		}
		got, err := consumer.Redrive(t.Context(), fl.cl, "dead", seventh, consumer.RedriveGroup("once"), consumer.RedriveTo("retry"))
		require.NoError(t, err)
		require.Equal(t, consumer.Redriven{Sent: map[string]int{"retry": 1}, Skipped: 19}, got)
		var x tries
		require.NoError(t, fl.member(consumer.UntilEnd()).Run(t.Context(), func(ctx context.Context, r consumer.Record) error { x.add(ctx, r); return nil },
			consumer.RetryTopic("retry", time.Hour)))
		require.Equal(t, []string{"7"}, valuesOf(x.records))
		require.Equal(t, "orders", x.records[0].Topic)
		require.Len(t, fl.all("orders"), 20)
	})
}
