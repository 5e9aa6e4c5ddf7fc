package consumer_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/groups"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var (
	oldRetries = consumer.RetryTopic("retry-old", time.Hour)
	newRetries = consumer.RetryTopic("retry-new", 2*time.Hour)
)

// withWaitingRetries runs a test while a member has 37 records waiting in "retry-old".
func withWaitingRetries(t *testing.T, protocols []string,
	f func(t *testing.T, fl *fleet, protocol consumer.Option, old *consumer.Consumer),
) {
	for _, name := range protocols {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 37)
				old := fl.member(keepers[name], quiet)
				running(t, old, failAll, oldRetries)
				time.Sleep(30 * time.Second)
				f(t, fl, keepers[name], old)
			}, fakebroker.Topic("retry-old", 1), fakebroker.Topic("retry-new", 1), fakebroker.Topic("refunds", 1))
		})
	}
}

func adding(l *tally) func(context.Context, consumer.Record) error {
	return func(_ context.Context, r consumer.Record) error {
		l.add(r)
		return nil
	}
}

// requireRetryTopics checks which topics the members of the retry group read.
func (fl *fleet) requireRetryTopics(want ...string) {
	fl.t.Helper()
	d, err := groups.Describe(fl.t.Context(), fl.cl, "g-retry")
	require.NoError(fl.t, err)
	for _, topic := range []string{"retry-old", "retry-new"} {
		require.Equal(fl.t, slices.Contains(want, topic), d.Subscribes(topic), topic)
	}
}

func TestARenamedRetryTopicIsDrainedAfterTheDeploy(t *testing.T) {
	wiretest.LongTest(t)
	protocols := wiretest.Effort(t, []string{"consumer"}, groupProtocols)
	withWaitingRetries(t, protocols, func(t *testing.T, fl *fleet, protocol consumer.Option, old *consumer.Consumer) {
		due, l := time.Now().Add(time.Hour-30*time.Second), &tally{}
		c, cl, w := fl.watched(protocol)
		running(t, c, func(ctx context.Context, r consumer.Record) error {
			assert.Equal(t, "orders", r.Topic)
			assert.Equal(t, 2, consumer.Attempt(ctx))
			assert.WithinRange(t, time.Now(), due, due.Add(time.Minute), "a record keeps its time")
			return adding(l)(ctx, r)
		}, newRetries)
		time.Sleep(12 * time.Minute) // a slow rolling deploy
		require.NoError(t, old.Close())
		fl.put(producer.Record{Topic: "retry-new", Value: []byte("due in two hours, so none may wait behind it")})
		time.Sleep(50 * time.Minute)
		l.once(t, 37)
		fl.requireRetryTopics("retry-new")

		_, err := admin.New(fl.cl).DeleteTopics(t.Context(), "retry-old")
		require.NoError(t, err)
		time.Sleep(6 * time.Minute)
		require.Empty(t, w.Lines("WARN"))
		require.NoError(t, cl.Ready(t.Context()))
		_, err = fl.k.Offsets("retry-old", 0)
		require.Error(t, err, "no lookup has created the topic again")
	})
}

func TestAJobDrainsARenamedRetryTopic(t *testing.T) {
	withWaitingRetries(t, groupProtocols, func(t *testing.T, fl *fleet, protocol consumer.Option, old *consumer.Consumer) {
		require.NoError(t, old.Close())
		require.Zero(t, job(t, fl.member(protocol, quiet, consumer.UntilEnd()), newRetries), "they are not due")
		require.Len(t, fl.all("retry-new"), 37)
		time.Sleep(time.Hour)
		require.Equal(t, 37, job(t, fl.member(protocol, quiet, consumer.UntilEnd()), newRetries))
	})
}

func TestRecordsThatAreDueInARenamedRetryTopicAreHandledAtOnce(t *testing.T) {
	withWaitingRetries(t, []string{"classic"}, func(t *testing.T, fl *fleet, protocol consumer.Option, old *consumer.Consumer) {
		require.NoError(t, old.Close())
		time.Sleep(time.Hour)
		require.Equal(t, 37, job(t, fl.member(protocol, quiet, consumer.UntilEnd()), newRetries))
		require.Empty(t, fl.all("retry-new"))
	})
}

func TestARetryTopicWhoseReaderRestartsIsLeftToIt(t *testing.T) {
	protocols := wiretest.Effort(t, []string{"classic"}, groupProtocols)
	withWaitingRetries(t, protocols, func(t *testing.T, fl *fleet, protocol consumer.Option, old *consumer.Consumer) {
		require.NoError(t, old.Close())
		c, _, w := fl.watched(protocol)
		running(t, c, nop, newRetries)
		time.Sleep(40 * time.Second)
		running(t, fl.member(protocol, quiet), nop, oldRetries)
		time.Sleep(7 * time.Minute)
		require.Empty(t, w.Lines("WARN"))
		require.Empty(t, fl.all("retry-new"))
	})
}

func TestTheRetryTopicOfAnotherServiceInTheGroupIsLeftAlone(t *testing.T) {
	withWaitingRetries(t, []string{"consumer"}, func(t *testing.T, fl *fleet, protocol consumer.Option, old *consumer.Consumer) {
		require.NoError(t, old.Close()) // it is down for long, and no other member reads its topic
		time.Sleep(time.Hour)
		l := &tally{}
		c, _, w := fl.watched(only("refunds"), protocol)
		running(t, c, adding(l), newRetries)
		time.Sleep(6 * time.Minute)
		fl.requireRetryTopics("retry-new")
		l.once(t, 0)
		require.Len(t, w.Lines("records wait in a retry topic that no member reads", "topic=retry-old"), 1, w.String())
	})
}

func TestAFormerRetryTopicThatIsNowTheDeadLetterTopicIsNotRead(t *testing.T) {
	withWaitingRetries(t, []string{"consumer"}, func(t *testing.T, fl *fleet, protocol consumer.Option, old *consumer.Consumer) {
		require.NoError(t, old.Close())
		require.Zero(t, job(t, fl.member(protocol, quiet, consumer.UntilEnd()), newRetries, consumer.DeadLetter("retry-old")))
		require.Empty(t, fl.all("retry-new"))
	})
}

func TestRecordsOfAGroupThatHasTakenAFormerRetryTopicOverAreSkipped(t *testing.T) {
	withWaitingRetries(t, []string{"consumer"}, func(t *testing.T, fl *fleet, protocol consumer.Option, old *consumer.Consumer) {
		require.NoError(t, old.Close())
		fl.put(producer.Record{Topic: "retry-old", Headers: consumer.Headers{
			{Key: consumer.HeaderDeadTopic, Value: []byte("orders")}, {Key: consumer.HeaderDeadGroup, Value: []byte("other")}}})
		time.Sleep(time.Hour)
		require.Equal(t, 37, job(t, fl.member(protocol, quiet, consumer.UntilEnd()), newRetries, consumer.DeadLetter("refunds")))
		require.Empty(t, fl.all("refunds"))
	})
}

func TestADrainedRetryTopicIsNotReadAgain(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.transact("retry-old", 37, true)
		drainer := fl.alone([]int32{}, consumer.Group("g-retry"))
		beforeMarker := map[consumer.TopicPartition]consumer.Offset{tp("retry-old", 0): {At: 37}}
		require.NoError(t, drainer.CommitOffsets(t.Context(), beforeMarker))
		require.NoError(t, drainer.Close())

		c, _, _ := fl.watched()
		l := &tally{}
		running(t, c, adding(l), newRetries)
		time.Sleep(75 * time.Second)
		fl.requireRetryTopics("retry-new")

		write(t, fl.cl, "retry-old", 0, 1) // one record after the marker
		time.Sleep(7 * time.Minute)
		l.once(t, 1)
	}, fakebroker.Topic("retry-old", 1), fakebroker.Topic("retry-new", 1))
}
