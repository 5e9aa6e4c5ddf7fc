package harness_test

import (
	"errors"
	"flag"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var realTime = flag.Bool("real-time", false, "TestTimesToRecovery runs outside of virtual time, for minutes")

// The brokers' roles at the start of each case of TestTimesToRecovery. Each broker follows the others.
const (
	theController, theLeader, theCoordinator int32 = 1, 2, 3
)

func lasting(d time.Duration, is fakebroker.Trouble, brokers ...int32) (s fakebroker.Schedule) {
	for _, id := range brokers {
		s = append(s, fakebroker.Outage{For: d, Broker: id, Is: is})
	}
	return s
}

// TestTimesToRecovery: a producer with acks=all, a group and a pipeline with transactions work through an outage, with Apache Kafka's
// default timeouts. Nothing is lost or doubled. -v prints how long the slowest record took.
func TestTimesToRecovery(t *testing.T) {
	const s = time.Second
	for i, trace := range []struct {
		name        string
		coordinator int32
		outages     fakebroker.Schedule
		least, most time.Duration // until a record is acknowledged
	}{
		{"kill the leader", theCoordinator, lasting(15*s, fakebroker.Killed, theLeader), 6 * s, 11 * s},
		{"kill the controller", theCoordinator, lasting(15*s, fakebroker.Killed, theController), 9 * s, 15 * s},
		{"kill the coordinator", theCoordinator, lasting(15*s, fakebroker.Killed, theCoordinator), 6 * s, 10 * s},
		{"kill a follower", theLeader, lasting(15*s, fakebroker.Killed, 3), 6 * s, 10 * s},
		{"kill two of three for 20 s", theCoordinator, lasting(20*s, fakebroker.Killed, theController, theCoordinator), 19 * s, 28 * s},
		{"split the controller off", theCoordinator, lasting(15*s, fakebroker.SplitOff, theController), 9 * s, 15 * s},
		{"pause the leader for a minute", theCoordinator, lasting(60*s, fakebroker.Paused, theLeader), 6 * s, 36 * s},
		{"rolling restart", theCoordinator, fakebroker.Schedule{{For: s, Broker: 1, Is: fakebroker.Stopped},
			{At: 4 * s, For: s, Broker: 2, Is: fakebroker.Stopped}, {At: 8 * s, For: s, Broker: 3, Is: fakebroker.Stopped}}, 0, 2 * s},
	} {
		if !*realTime && i%wiretest.Effort(t, 3, 1) != 0 {
			continue
		}
		t.Run(trace.name, func(t *testing.T) {
			if *realTime {
				t.Parallel()
				recovery(t, trace.coordinator, trace.outages)
				return
			}
			synctest.Test(t, func(t *testing.T) {
				recordDelivery := recovery(t, trace.coordinator, trace.outages)
				require.GreaterOrEqual(t, recordDelivery, trace.least, "nothing is acknowledged while a replica in sync lacks it")
				require.Less(t, recordDelivery, trace.most)
			})
		})
	}
}

func recovery(t *testing.T, coordinator int32, outages fakebroker.Schedule) time.Duration {
	r := newReplicated(t)
	r.every = 250 * time.Millisecond
	r.create("in", "out")
	w, check := r.work("in"), r.pipe()
	_, err := r.k.TopicRecords(t.Context(), "out", 1)
	require.NoError(t, err)
	for p := range int32(replicatedPartitions) {
		require.NoError(t, errors.Join(r.k.MoveLeader(t.Context(), "in", p, theLeader), r.k.MoveLeader(t.Context(), "out", p, theLeader),
			r.k.MoveLeader(t.Context(), "__consumer_offsets", p/2, coordinator), r.k.MoveLeader(t.Context(), "__transaction_state", p/2, coordinator)))
	}
	time.Sleep(2 * time.Second)
	require.Equal(t, theController, r.k.Controller())
	require.NoError(t, r.k.Play(t.Context(), outages)())
	time.Sleep(time.Second)
	w.end()
	check()
	r.same("in")
	r.close()
	t.Logf("the slowest record was acknowledged after %.1f s, and read after %.1f s", w.slowestSend.Seconds(), w.slowestRead.Seconds())
	return w.slowestSend
}
