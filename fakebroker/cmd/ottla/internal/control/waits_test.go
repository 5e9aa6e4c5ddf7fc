package control_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// run handles orders in the background, until stop is called or the test ends.
func (l *lab) run(opts ...consumer.Option) (values <-chan string, stop func()) {
	c, err := consumer.New(l.cl, append(opts, consumer.Topics("orders"))...)
	require.NoError(l, err)
	ctx, cancel := context.WithCancel(l.Context())
	handled, done := make(chan string, 100), make(chan struct{})
	go func() {
		defer close(done)
		defer c.Close()
		_ = c.Run(ctx, func(_ context.Context, r consumer.Record) error { // a missing value fails the test
			handled <- string(r.Value)
			return nil
		}, consumer.DeadLettersPerMinute(10))
	}()
	stop = func() {
		cancel()
		<-done
	}
	l.Cleanup(stop)
	return handled, stop
}

func (l *lab) expect(values <-chan string, want string) {
	l.Helper()
	select {
	case got := <-values:
		require.Equal(l, want, got)
	case <-time.After(time.Minute):
		l.Fatalf("%s did not arrive", want)
	}
}

// Each consumer has the same client id, and needs two seconds to learn where the log ends.
func TestARecordThatIsWrittenAfterTheWaitArrives(t *testing.T) {
	cases := []struct {
		protocol string
		brokers  int
	}{{"classic", 1}, {"consumer", 3}, {"classic", 3}, {"consumer", 1}}
	for _, c := range wiretest.Effort(t, cases[:2], cases) {
		inLab(t, c.brokers, func(l *lab) {
			p := l.producer()
			join := func(group, value string) (stop func()) {
				l.post("/rules/add", `{"apis":["ListOffsets"],"delay_ms":2000}`)
				values, stop := l.run(consumer.Group(group), consumer.GroupProtocol(c.protocol),
					consumer.From(consumer.Latest))
				require.Less(l, timed(func() { l.post("/wait/group", `{"group":%q}`, group) }), 5*time.Second)
				l.send(p, value)
				l.expect(values, value)
				return stop
			}
			join("gone", "first")()
			stop := join("billing", "after another group")
			l.post("/wait/commits", `{"group":"billing","topic":"orders"}`)
			stop()
			l.send(p, "unread")
			l.post("/clean", "")
			join("billing", "after an offset that the log no longer has")
			join("audit", "beside another group")
		})
	}
}

func TestTheWaitIsShortForAConsumerThatHasAPosition(t *testing.T) {
	inEachLab(t, func(l *lab) {
		l.run(consumer.Group("billing"))
		generation := l.post("/wait/group", `{"group":"billing"}`)["generation"].(float64)
		require.Zero(l, timed(func() { l.post("/wait/group", `{"group":"billing"}`) }))

		l.post("/groups/rebalance", `{"group":"billing"}`)
		_, err := l.k.AwaitGroup(l.Context(), "billing", fakebroker.GroupSaw(fakebroker.CauseForced))
		require.NoError(l, err)
		l.post("/wait/group", `{"group":"billing","generation":%v}`, generation+1)
		require.Zero(l, timed(func() { l.post("/wait/group", `{"group":"billing"}`) }))
	})
}

func TestAShareGroupGetsARecordThatIsWrittenAfterTheWait(t *testing.T) {
	inEachLab(t, func(l *lab) {
		l.post("/rules/add", `{"apis":["ShareFetch"],"delay_ms":2000,"times":1}`)
		values, _ := l.run(consumer.ShareGroup("workers"))
		_, err := l.k.AwaitGroup(l.Context(), "workers", func(g *fakebroker.Group) bool {
			return len(g.Members) == 1 && len(g.Members[0].Assigned) == 1
		})
		require.NoError(l, err)
		l.send(l.producer(), "a")
		l.expect(values, "a")
	})
}

// A member of a new share group gets its partitions in its second heartbeat. Apache Kafka's client sends that after 5 s.
func TestTheWaitLastsUntilAShareGroupHasItsPartitions(t *testing.T) {
	inLab(t, 1, func(l *lab) {
		l.findCoordinator(0)
		heartbeat := message.NewShareGroupHeartbeatRequest()
		heartbeat.GroupId, heartbeat.MemberId = "workers", "m"
		heartbeat.SubscribedTopicNames = []string{"orders"}
		send := func() {
			require.Zero(l, code(l, heartbeat, func(r *message.ShareGroupHeartbeatResponse) int16 {
				heartbeat.MemberEpoch = r.MemberEpoch
				return r.ErrorCode
			}))
		}
		send()
		time.AfterFunc(5*time.Second, send)

		took := timed(func() { l.post("/wait/group", `{"group":"workers"}`) })
		require.InDelta(l, 10*time.Second, took, float64(10*time.Millisecond), "the member has 5 s for its first fetch")
	})
}

func TestTheWaitOutlastsDelayedLookups(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		for _, rule := range []string{`"OffsetFetch"],"delay_ms":4000`, `"OffsetFetch","ListOffsets"],"delay_ms":3000`} {
			inLab(t, 1, func(l *lab) {
				l.post("/rules/add", `{"apis":[%s}`, rule)
				values, _ := l.run(consumer.Group("billing"), consumer.GroupProtocol(protocol), consumer.From(consumer.Latest))
				l.post("/wait/group", `{"group":"billing"}`)
				l.send(l.producer(), "a")
				l.expect(values, "a")
			})
		}
	}
}

// The consumer's position is deleted, and it needs 8 s to fetch again.
func TestTheWaitOutlastsAReconnection(t *testing.T) {
	inLab(t, 3, func(l *lab) {
		values, _ := l.run(consumer.Group("billing"), consumer.From(consumer.Latest))
		l.post("/wait/group", `{"group":"billing"}`)
		conn := l.dialLeader()
		l.startFault(`/network/split {"nodes":[LEADER]}`)
		l.pipeline(conn, "old")
		time.Sleep(200 * time.Millisecond)
		l.post("/clean", "")
		l.post("/rules/add", `{"apis":["Fetch"],"delay_ms":8000}`)
		time.AfterFunc(7*time.Second, func() { l.post("/rules/remove", "") })
		l.k.Disconnect()

		require.Greater(l, timed(func() { l.post("/wait/group", `{"group":"billing"}`) }), 7*time.Second)
		l.send(l.producer(), "new")
		l.expect(values, "new")
	})
}

func TestTheWaitForCommitsTakesAShareGroup(t *testing.T) {
	inEachLab(t, func(l *lab) {
		const workers = `{"group":"workers","topic":"orders"}`
		p := l.producer()
		values, stop := l.run(consumer.ShareGroup("workers"))
		l.post("/wait/group", `{"group":"workers"}`)
		l.send(p, "a")
		l.post("/wait/commits", workers)
		require.Len(l, values, 1)

		stop()
		l.send(p, "b")
		l.fails(http.StatusRequestTimeout, "offset 1 of orders-0 is not finished", "/wait/commits", workers)
		l.post("/clean", "")
		l.post("/wait/commits", workers)
	})
}

func TestAMemberThatNeverFetchesPassesTheWait(t *testing.T) {
	inLab(t, 1, func(l *lab) {
		l.findCoordinator(0)
		join := message.NewConsumerGroupHeartbeatRequest()
		join.GroupId, join.MemberId = "billing", "m"
		join.RebalanceTimeoutMs = 60_000
		join.SubscribedTopicNames = []string{"orders"}
		join.TopicPartitions = []message.ConsumerGroupHeartbeatRequestTopicPartitions{}
		require.Zero(l, code(l, join, func(r *message.ConsumerGroupHeartbeatResponse) int16 { return r.ErrorCode }))

		require.Equal(l, 5*time.Second, timed(func() { l.post("/wait/group", `{"group":"billing"}`) }))
		require.Equal(l, time.Second, timed(func() { l.post("/wait/group", `{"group":"billing","timeout_ms":2000}`) }))

		join.GroupId, join.SubscribedTopicNames = "early", []string{"not-created-yet"}
		require.Zero(l, code(l, join, func(r *message.ConsumerGroupHeartbeatResponse) int16 { return r.ErrorCode }))
		require.Equal(l, 5*time.Second, timed(func() { l.post("/wait/group", `{"group":"early"}`) }))
	})
}

// A cooperative group is in this state between its two rebalances.
func TestTheWaitIncludesPartitionsWithoutAMember(t *testing.T) {
	inLab(t, 1, func(l *lab) {
		l.findCoordinator(0)
		subscription := []byte("\x00\x00" + "\x00\x00\x00\x01\x00\x06orders" + "\xff\xff\xff\xff")
		join := message.NewJoinGroupRequest()
		join.GroupId, join.ProtocolType = "billing", "consumer"
		join.GroupInstanceId = new("static") // it gets its member id in the first response
		join.SessionTimeoutMs, join.RebalanceTimeoutMs = 60_000, 60_000
		join.Protocols = []message.JoinGroupRequestProtocol{{Name: "cooperative-sticky", Metadata: subscription}}
		sync := message.NewSyncGroupRequest()
		sync.GroupId, sync.ProtocolType = "billing", &join.ProtocolType
		sync.ProtocolName = &join.Protocols[0].Name
		require.Zero(l, code(l, join, func(r *message.JoinGroupResponse) int16 {
			sync.MemberId, sync.GenerationId = r.MemberId, r.GenerationId
			return r.ErrorCode
		}))
		require.Zero(l, code(l, sync, func(r *message.SyncGroupResponse) int16 { return r.ErrorCode }))

		require.Equal(l, 5*time.Second, timed(func() { l.post("/wait/group", `{"group":"billing"}`) }))
	})
}

func TestAGroupThatNeverRanHasNotFinishedAnEmptyTopic(t *testing.T) {
	inEachLab(t, func(l *lab) {
		const billing = `{"group":"billing","topic":"orders"}`
		l.fails(http.StatusRequestTimeout, "neither members nor offsets", "/wait/commits", billing)
		started := make(chan struct{})
		time.AfterFunc(time.Second, func() {
			l.run(consumer.Group("billing"))
			close(started)
		})
		require.GreaterOrEqual(l, timed(func() { l.post("/wait/commits", billing) }), time.Second)
		<-started

		l.run(consumer.ShareGroup("workers"))
		require.NoError(l, l.k.AwaitAccepted(l.Context(), "workers", "orders"))
		ctx, cancel := context.WithTimeout(l.Context(), time.Minute)
		defer cancel()
		require.ErrorContains(l, l.k.AwaitAccepted(ctx, "nobody", "orders"), "no member has joined")
	})
}
