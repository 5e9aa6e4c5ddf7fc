package consumer_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// waitFor returns the first wait with a cause, or the zero one.
func waitFor(cl *client.Client, cause string) client.Wait {
	for _, w := range cl.Metrics().Waits {
		if w.Cause == cause {
			return w
		}
	}
	return client.Wait{}
}

// No code of the client knows these faults: one code is not in Kafka's table, and the other is never sent to clients.
func TestAFaultThatNoCodeKnowsIsReportedWithin40Seconds(t *testing.T) {
	heartbeats := fault.On(wire.KeyHeartbeat, wire.KeyConsumerGroupHeartbeat)
	for _, code := range []errcode.Code{999, errcode.ListenerNotFound} {
		for name, rule := range map[string]fault.Rule{"Produce": fault.Produce(), "Fetch": fault.Fetch(), "Heartbeat": heartbeats} {
			t.Run(name+"/"+code.Name(), func(t *testing.T) {
				withFleet(t, 2, func(t *testing.T, fl *fleet) {
					c, log := fl.logged()
					p, err := producer.New(c.Client())
					require.NoError(t, err)
					go c.Run(t.Context(), nop)

					for second := range 50 {
						if second == 10 {
							fl.k.Inject(rule.Error(code))
						}
						began := time.Now()
						_, _ = p.Send(within(t, time.Second), producer.Record{Topic: "orders"})
						time.Sleep(time.Second - time.Since(began))
					}
					require.NotEmpty(t, log.Lines("work waits", "cause="+code.Name()), "%s", log)
					require.ErrorIs(t, waitFor(c.Client(), code.Name()).Err, code)
					p.Abandon()
				})
			})
		}
	}
}

func TestAMemberThatCannotJoinSaysWhyAndIsNotReady(t *testing.T) {
	for name, group := range map[string]consumer.Option{"classic": consumer.GroupProtocol("classic"),
		"consumer": consumer.GroupProtocol("consumer"),
		"share":    func(c *consumer.Config) { c.Group.ID, c.ShareGroup, c.From = "", "g", consumer.DefaultConfig().From }} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				none := fl.k.Inject(fault.On(wire.KeyFindCoordinator).Error(errcode.CoordinatorNotAvailable))
				c, log := fl.logged(group)
				// In virtual time, the lookup would otherwise expire at the very instant at which the client logs its
				// waits. The member then waits without a known error, which is logged as a second cause.
				require.NoError(t, c.Client().Ready(t.Context()))
				time.Sleep(100 * time.Millisecond)
				go c.Run(t.Context(), nop)

				time.Sleep(30 * time.Second)
				require.Len(t, log.Lines("work waits", "group=g", "offsets.topic.replication.factor"), 1, "%s", log)
				require.True(t, c.Health().OK)
				time.Sleep(40 * time.Second)
				requireProblem(t, c, "outside its group")
				require.Zero(t, c.Health().Stuck, "a restart does not help")

				none.Remove()
				time.Sleep(time.Minute)
				require.True(t, c.Client().Health(t.Context()).OK)
				require.Len(t, log.Lines("the wait is over"), 1, "%s", log)
			})
		})
	}
}

func TestAHandlerThatTimesOutIsAWaitAndNotStuck(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 10)
		c, log := fl.logged()
		go c.RunBatches(t.Context(), func(ctx context.Context, _ []consumer.Record) error {
			_ = wait.Sleep(ctx, 30*time.Second)
			return errors.New("the database has timed out")
		})
		for range 28 {
			time.Sleep(10 * time.Second)
			require.Less(t, c.Health().Stuck, time.Minute)
		}
		require.NotEmpty(t, log.Lines("cause=handler", "the database has timed out"), "%s", log)
		require.True(t, c.Health().OK)
	})
}

func TestALoopThatHasLeftItsGroupStaysStuck(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 10)
		c, _ := fl.logged(consumer.MaxPollInterval(time.Minute))
		fl.poll(c, 1)
		time.Sleep(3 * time.Minute)
		require.Greater(t, c.Health().Stuck, 2*time.Minute)
		requireProblem(t, c, "left the group")
	})
}

func TestOnePartitionThatCannotBeFetchedIsAnAlarm(t *testing.T) {
	wiretest.LongTest(t)
	withFleet(t, wiretest.Effort(t, 8, 48), func(t *testing.T, fl *fleet) {
		c, log := fl.logged()
		go c.Run(t.Context(), nop)
		time.Sleep(5 * time.Second)

		fl.k.Inject(fault.Fetch().Partition(0).Error(errcode.KafkaStorageError))
		fl.writeTo("orders", 0, 1)
		time.Sleep(3 * time.Minute)
		h := c.Health()
		require.Len(t, h.Problems, 1)
		require.True(t, h.OK && c.Client().Health(t.Context()).OK)
		require.Zero(t, h.Stuck)

		log.Reset()
		fl.k.Inject(fault.Fetch().Error(errcode.TopicAuthorizationFailed))
		time.Sleep(3 * time.Minute)
		require.False(t, c.Health().OK)
		require.Len(t, log.Lines("TOPIC_AUTHORIZATION_FAILED"), 3, "one a minute for all partitions: %s", log)
	})
}

func TestMetricsCountByTopicAndGroup(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 60)
		c, _ := fl.logged()
		go c.Run(t.Context(), func(context.Context, consumer.Record) error {
			time.Sleep(time.Second)
			return consumer.Permanent(errors.New("no"))
		}, consumer.DeadLetter("dead"))
		time.Sleep(2 * time.Minute)

		rows := c.Client().Metrics().Topics
		require.Len(t, rows, 2)
		require.EqualValues(t, 60, rows[0].SentRecords)
		require.Equal(t, client.TopicMetrics{Topic: "orders", Group: "g", FetchedRecords: 60, DeadLetters: 60,
			HandlerCalls: 60, HandlerTime: time.Minute, Assigned: 2}, rows[1])
		require.True(t, c.Health().OK && c.Client().Health(t.Context()).OK, "dead letters are no reason to be unready")
	}, fakebroker.Topic("dead", 1))
}

func TestTheWaitOfAnotherProducerDoesNotHideAHang(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c, _ := fl.logged()
		p, err := producer.New(c.Client())
		require.NoError(t, err)
		_, err = p.Send(t.Context(), producer.Record{Topic: "orders"})
		require.NoError(t, err)
		go c.Run(t.Context(), func(context.Context, consumer.Record) error {
			<-t.Context().Done()
			return nil
		})

		fl.k.Inject(fault.Produce().Error(errcode.NotEnoughReplicas))
		for range 10 {
			_, _ = p.Send(within(t, 20*time.Second), producer.Record{Topic: "orders"})
		}
		require.NotZero(t, waitFor(c.Client(), "NOT_ENOUGH_REPLICAS"))
		require.Greater(t, c.Health().Stuck, 3*time.Minute)
		p.Abandon()
	})
}

func TestACallbackThatHangsIsAWait(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		database := make(chan struct{})
		c, log := fl.logged(consumer.OnAssigned(func(context.Context, []consumer.TopicPartition) { <-database }))
		go c.Run(t.Context(), nop)

		time.Sleep(30 * time.Second)
		require.Len(t, log.Lines("cause=processing", "OnAssigned has not returned"), 1, "%s", log)
		close(database)
		time.Sleep(5 * time.Second)
		require.Empty(t, c.Client().Metrics().Waits)
	})
}
