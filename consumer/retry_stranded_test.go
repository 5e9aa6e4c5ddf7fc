package consumer_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const strandedWarning = "records wait in a retry topic that no member reads"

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
			}, fakebroker.Topic("retry-old", 1), fakebroker.Topic("retry-new", 1))
		})
	}
}

func TestARenamedRetryTopicIsAWarningAfterTheDeploy(t *testing.T) {
	wiretest.LongTest(t)
	protocols := wiretest.Effort(t, []string{"consumer"}, groupProtocols)
	withWaitingRetries(t, protocols, func(t *testing.T, fl *fleet, protocol consumer.Option, old *consumer.Consumer) {
		c, cl, w := fl.watched(protocol)
		running(t, c, nop, newRetries)
		time.Sleep(12 * time.Minute)
		require.Empty(t, w.Lines("WARN"), "a slow rolling deploy")

		require.NoError(t, old.Close())
		time.Sleep(6 * time.Minute)
		require.Len(t, w.Lines(strandedWarning, "topic=retry-old", "group=g-retry", "records=37"), 1, w.String())
		require.NoError(t, cl.Ready(t.Context()))
		require.NoError(t, cl.Live())

		_, err := admin.New(fl.cl).DeleteTopics(t.Context(), "retry-old")
		require.NoError(t, err)
		w.Reset()
		time.Sleep(12 * time.Minute)
		require.Empty(t, w.Lines("WARN"), "the topic is deleted")
		_, err = fl.k.Offsets("retry-old", 0)
		require.Error(t, err, "and no lookup has created it again")
	})
}

func TestAJobWarnsOfARenamedRetryTopic(t *testing.T) {
	withWaitingRetries(t, groupProtocols, func(t *testing.T, fl *fleet, protocol consumer.Option, old *consumer.Consumer) {
		require.NoError(t, old.Close())
		c, _, w := fl.watched(protocol, consumer.UntilEnd())
		job(t, c, newRetries)
		require.Len(t, w.Lines(strandedWarning, "records=37"), 1, w.String())
	})
}

func TestARetryTopicWhoseReaderRestartsIsNotStranded(t *testing.T) {
	protocols := wiretest.Effort(t, []string{"classic"}, groupProtocols)
	withWaitingRetries(t, protocols, func(t *testing.T, fl *fleet, protocol consumer.Option, old *consumer.Consumer) {
		require.NoError(t, old.Close())
		c, _, w := fl.watched(protocol)
		running(t, c, nop, newRetries)
		time.Sleep(40 * time.Second)
		running(t, fl.member(protocol, quiet), nop, oldRetries)
		time.Sleep(7 * time.Minute)
		require.Empty(t, w.Lines("WARN"))
	})
}

func TestADrainedRetryTopicIsNotStranded(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.transact("retry-old", 37, true)
		drainer := fl.alone([]int32{}, consumer.Group("g-retry"))
		beforeMarker := map[consumer.TopicPartition]consumer.Offset{tp("retry-old", 0): {At: 37}}
		require.NoError(t, drainer.CommitOffsets(t.Context(), beforeMarker))
		require.NoError(t, drainer.Close())

		c, _, w := fl.watched()
		running(t, c, nop, newRetries)
		time.Sleep(7 * time.Minute)
		require.Empty(t, w.Lines("WARN"))

		write(t, fl.cl, "retry-old", 0, 1)
		time.Sleep(7 * time.Minute)
		require.NotEmpty(t, w.Lines(strandedWarning), "one record behind the marker")
	}, fakebroker.Topic("retry-old", 1), fakebroker.Topic("retry-new", 1))
}
