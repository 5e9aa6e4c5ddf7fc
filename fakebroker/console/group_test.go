package console

import (
	"context"
	"errors"
	"fmt"
	"html"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/console/internal/watch"
)

func TestLagInSecondsIsTheAgeOfTheOldestWaitingRecord(t *testing.T) {
	bubble(t, func(s *site) {
		lag := func(records int64, seconds float64) {
			s.Helper()
			g := api[groupData](s, "/groups/billing")
			require.Equal(s, records, g.Records)
			require.InDelta(s, seconds, g.Seconds, 1.1)
		}
		s.write(order("before the console watched"))
		s.commit("billing", 0)
		time.Sleep(40 * time.Second)
		lag(1, 40)

		old := order("with the time of an event long ago")
		old.Timestamp = time.Now().Add(-time.Hour)
		for range 10 {
			s.write(old, old)
			time.Sleep(time.Second)
		}
		require.InDelta(s, 2, api[watch.Topic](s, "/topics/orders/partitions").Rate, .5)
		lag(21, 50)
		s.commit("billing", 11)
		lag(10, 3610)
		time.Sleep(70 * time.Second)
		lag(10, 3680)
		s.shows("/topics/orders", " h behind")
		s.commit("billing", 21)
		lag(0, 0)
		require.Greater(s, len(api[groupData](s, "/groups/billing").History), 70)
	})
}

func TestAResetIsAPlanFirst(t *testing.T) {
	bubble(t, func(s *site) {
		all := orders(30)
		for i := range all {
			all[i].Timestamp = time.Now().Add(time.Duration(i) * time.Minute)
		}
		s.write(all...)
		s.commit("billing", 6)
		for query, to := range map[string]int64{"start": 0, "end": 10, "offset&at=3": 3, "offset&at=99": 10, "shift&at=-2": 4, "time&at=00:20": 7} {
			require.Equal(s, []move{{"orders", 0, 6, to, 10 - to, query == "offset&at=99"}}, api[groupData](s, "/groups/billing?partition=0&to="+query).Plan.Rows, query)
		}
		require.Contains(s, s.get("/groups/billing?to=shift&at=-2"), `name="move" value="orders 0 6 4"`)
		s.post(303, "/groups/billing", "move", "orders 0 6 4")
		require.Contains(s, s.post(409, "/groups/billing", "move", "orders 0 6 0"), "has moved from 6 to 4")
		s.shows("/groups/billing", "orders 0 4 10 6")
	})
}

func TestAWaitingRecordIsShownAndSkipped(t *testing.T) {
	bubble(t, func(s *site) {
		all := orders(40)
		for i := range all {
			all[i] = all[i].To(0)
			all[i].Key = fmt.Append(nil, i%10)
		}
		s.write(all...)
		run := func() (finished int) {
			c, err := consumer.New(s.cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
			require.NoError(s, err)
			defer c.Close()
			ctx, cancel := context.WithCancel(s.Context())
			time.AfterFunc(20*time.Second, cancel)
			done := make(chan bool, len(all))
			require.ErrorIs(s, c.Run(ctx, func(_ context.Context, r consumer.Record) error {
				if r.Offset == 5 {
					return errors.New("bad")
				}
				done <- true
				return nil
			}, consumer.SetAside(1<<20), consumer.Buffer(10), consumer.Attempts(1000)), context.Canceled)
			return len(done)
		}
		require.Equal(s, 36, run())
		s.shows("/groups/billing", "orders 0 5 40 4 ", "Waiting records", "the handler fails; later records of its key wait too")
		require.Positive(s, api[groupData](s, "/groups/billing").Waiting[0].Attempts)
		s.shows("/groups/billing?to=start", "moving back drops the list", "read 36 records again")

		skip := regexp.MustCompile(`href="([^"]+)">Skip…`).FindStringSubmatch(s.get("/groups/billing"))
		s.shows(html.UnescapeString(skip[1]), "orders 0 5 6 3", "skips what waits at offset 5;", "and skip 1.")
		s.post(303, "/groups/billing", "move", "orders 0 5 6")
		require.Equal(s, 3, run())
		time.Sleep(5 * time.Second)
		require.NotContains(s, s.get("/groups/billing"), "Waiting records")
	})
}

func TestAShareGroupHasLagAndCanBeReset(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(orders(30)...)
		_, err := admin.New(s.cl).AlterShareGroupOffsets(s.Context(), "workers", map[admin.TopicPartition]int64{{Topic: "orders"}: 6})
		require.NoError(s, err)
		s.shows("/groups/workers", "share protocol", "orders 0 6 10 4")
		s.post(303, "/groups/workers", "move", "orders 0 6 1")
		s.shows("/groups/workers", "orders 0 1 10 9")
	}, fakebroker.Config("share.coordinator.state.topic.num.partitions", "1"))
}

func TestRebalancesHaveCauses(t *testing.T) {
	bubble(t, func(s *site) {
		outside := s.with()
		s.write(order("one"))
		s.commit("billing", 0)
		outside.get("/groups/billing")
		c, err := consumer.New(s.cl, consumer.Group("billing"), consumer.Topics("orders"))
		require.NoError(s, err)
		defer c.Close()
		_, err = c.Poll(s.Context(), 1)
		require.NoError(s, err)
		outside.shows("/groups/billing?to=start", "orders 0, 1, 2", "member joined", "balanced", "Stop its consumers")
		require.Contains(s, s.post(409, "/groups/billing", "move", "orders 0 0 1"), "stop its consumers")

		c.Abandon()
		time.Sleep(time.Minute)
		s.shows("/groups/billing", "member joined", "session timeout")
		outside.shows("/groups/billing", "member left or timed out")
	})
}

// The groups wait at 24 different records. One poll reads them all.
func TestTheLagOfManyGroupsTakesFewRoundTrips(t *testing.T) {
	const roundTrip = 100 * time.Millisecond
	bubble(t, func(s *site) {
		s.write(orders(90)...)
		for i := range 100 {
			s.commit(fmt.Sprint("group-", i), int64(i%24))
		}
		time.Sleep(time.Minute)
		s.k.Net().Delay(roundTrip/2, fakebroker.Clients)
		s.c.watcher.Look()
		time.Sleep(26 * roundTrip)
		groups := s.c.watcher.Look().Groups
		require.Len(s, groups, 100)
		for _, g := range groups {
			require.GreaterOrEqual(s, g.Seconds, 60.0, g.ID)
		}
	}, fakebroker.Brokers(3))
}
