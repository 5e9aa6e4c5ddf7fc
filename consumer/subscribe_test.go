package consumer_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
)

func topicsRead(c *consumer.Consumer) (names []string) {
	for _, p := range c.Partitions() {
		names = append(names, p.Topic)
	}
	return slices.Compact(names)
}

func TestAPatternCombinesWithNamesAndExceptions(t *testing.T) {
	for name, group := range map[string][]consumer.Option{
		"no group": nil,
		"classic":  {consumer.Group("g"), consumer.GroupProtocol("classic")},
		"consumer": {consumer.Group("g"), consumer.GroupProtocol("consumer")},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				create := func(names ...string) {
					for _, name := range names {
						require.NoError(t, fl.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: name, Partitions: 1}))
					}
				}
				create("logs-a", "logs-a-debug", "logs-kept-debug")
				c, err := consumer.New(fl.cl, append(group, consumer.Pattern("logs-.*"), consumer.Except(".*-debug"),
					consumer.Topics("orders", "logs-kept-debug"))...)
				require.NoError(t, err)
				idle(t, c)
				reads := func(want ...string) {
					t.Helper()
					time.Sleep(40 * time.Second)
					require.Equal(t, want, topicsRead(c))
				}
				reads("logs-a", "logs-kept-debug", "orders")
				create("logs-b", "logs-b-debug")
				reads("logs-a", "logs-b", "logs-kept-debug", "orders")
				require.NoError(t, c.Subscribe("logs-a-debug"))
				reads("logs-a-debug")
				require.NoError(t, c.SubscribePattern("logs-b.*"))
				reads("logs-b")
				require.NoError(t, c.SubscribePattern("logs-b-.*"))
				reads()
				requireProblem(t, c, "no topic matches")
			})
		})
	}
}

func TestExceptIsValidated(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		_, err := consumer.New(fl.cl, consumer.Topics("orders"), consumer.Except("("))
		require.ErrorContains(t, err, "needs a Pattern")
		require.ErrorContains(t, err, "missing closing")
	})
}

func TestRejoinStartsARebalance(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c := fl.member()
		idle(t, c)
		awaitClaims(t, c, 1)
		before := c.Generation().ID
		require.NoError(t, c.Rejoin("the ring has changed"))
		time.Sleep(10 * time.Second)
		require.Equal(t, before+1, c.Generation().ID)
		require.ErrorIs(t, fl.alone([]int32{0}).Rejoin(""), consumer.ErrNoGroup)
	})
}

func TestATopicThatAppearsLaterIsAssigned(t *testing.T) {
	for step := range 6 { // the topic comes at different moments of the join
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			a := fl.member(func(c *consumer.Config) { c.Topics = []string{"late"} })
			idle(t, a)
			time.Sleep(time.Duration(step) * 7 * time.Millisecond)
			require.NoError(t, fl.k.CreateTopic(context.Background(), fakebroker.TopicSpec{Name: "late", Partitions: 2}))
			awaitClaims(t, a, 2)
		}, fakebroker.Config("auto.create.topics.enable", "false"))
	}
}

func TestANewTopicOfAPatternIsSeenSoon(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		a := fl.member(func(c *consumer.Config) { c.Topics, c.Pattern = nil, "bills-.*" })
		idle(t, a)
		time.Sleep(time.Minute)
		require.NoError(t, fl.k.CreateTopic(context.Background(), fakebroker.TopicSpec{Name: "bills-1", Partitions: 3}))
		require.NoError(t, fl.k.CreateTopic(context.Background(), fakebroker.TopicSpec{Name: "other", Partitions: 3}))
		begin := time.Now()
		awaitClaims(t, a, 3)
		require.LessOrEqual(t, time.Since(begin), 15*time.Second)
	})
}
