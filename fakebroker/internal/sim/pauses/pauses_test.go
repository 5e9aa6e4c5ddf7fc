package pauses

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

type event struct {
	name   string
	length time.Duration
	happen func(*Service, *fakebroker.Cluster)
	limit  time.Duration // for the median of a consumer group
}

func events() (all []event) {
	limits := []time.Duration{300 * time.Millisecond, 300 * time.Millisecond, 1100 * time.Millisecond, time.Second}
	for i, d := range Deploys {
		all = append(all, event{d.Name, d.Length, func(s *Service, _ *fakebroker.Cluster) { d.Happen(s) }, limits[i]})
	}
	return append(all,
		event{"the brokers restart in turn", 90 * time.Second, restartInTurn, 300 * time.Millisecond},
		event{"a broker is killed", 15 * time.Second, func(s *Service, k *fakebroker.Cluster) {
			s.check(k.Kill(s.T.Context(), follower(k)))
		}, 10500 * time.Millisecond},
		event{"a broker's host goes silent", 15 * time.Second, func(s *Service, k *fakebroker.Cluster) {
			s.check(k.Pause(s.T.Context(), follower(k)))
		}, 11500 * time.Millisecond})
}

// follower returns a broker that is not the controller, whose election would add to the cluster's own failover.
func follower(k *fakebroker.Cluster) int32 { return k.Controller()%3 + 1 }

func restartInTurn(s *Service, k *fakebroker.Cluster) {
	for id := int32(1); id <= 3; id++ {
		s.check(k.Stop(s.T.Context(), id))
		time.Sleep(10 * time.Second)
		s.check(k.Restart(s.T.Context(), id))
		time.Sleep(20 * time.Second)
	}
}

// fixLeaders takes the chance out of the cluster's placement, for a single run that has no median to absorb it.
//
// Each member gives its highest partition to a new one, at its own next heartbeat. If two of those have one leader,
// the second waits for the fetch that the broker is holding, for up to MaxWait. So they get three different leaders.
// Each broker still leads four partitions, and each member still reads from all brokers.
func fixLeaders(t *testing.T, k *fakebroker.Cluster) {
	g, err := k.Group(t.Context(), "in")
	require.NoError(t, err)
	for i, member := range g.Members {
		var partitions []int32
		for _, tp := range member.Assigned {
			partitions = append(partitions, tp.Partition)
		}
		require.Len(t, partitions, Partitions/3)

		slices.Sort(partitions)
		for j, partition := range partitions {
			require.NoError(t, k.MoveLeader(t.Context(), "in", partition, int32((i+j)%3+1)))
		}
	}
}

func measure(t *testing.T, lib Library, e event, delay time.Duration, single bool) (r Result) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("in", Partitions),
			fakebroker.Config("group.initial.rebalance.delay.ms", "3000"), // as in production
			fakebroker.Topic("in-out", Partitions), fakebroker.GroupConfig("in", "share.auto.offset.reset", "earliest"),
			fakebroker.Config("offsets.topic.num.partitions", "1"), fakebroker.Config("transaction.state.log.num.partitions", "3"),
			fakebroker.Config("share.coordinator.state.topic.num.partitions", "3"))
		k.Net().Delay(time.Millisecond, fakebroker.Clients)
		s := &Service{T: t, Name: "in", Seeds: k.Addrs(), Dial: k.DialContext, Library: lib}
		s.Start()
		defer s.Stop()
		time.Sleep(30 * time.Second)
		require.NoError(t, k.MoveLeader(t.Context(), "__consumer_offsets", 0, follower(k)))
		if single {
			fixLeaders(t, k)
		}
		s.Feed(time.Second)

		r = s.Measure(delay, e.length, func(s *Service) { e.happen(s, k) })
		require.NoError(t, k.Resume(t.Context()))
	})
	return r
}

var quick = []string{"a member joins/Ottla", "a member leaves/Ottla, classic", "a broker's host goes silent/Ottla"}

// Each library has a test of its own, because ottla test limits the time of each.
func TestPausesOfAGroup(t *testing.T)        { checkPauses(t, Group) }
func TestPausesOfAClassicGroup(t *testing.T) { checkPauses(t, Classic) }
func TestPausesOfAShareGroup(t *testing.T)   { checkPauses(t, Share) }
func TestPausesOfAPipe(t *testing.T)         { checkPauses(t, Pipe) }
func TestPausesOfAStream(t *testing.T)       { checkPauses(t, Stream) }

func checkPauses(t *testing.T, lib Library) {
	full := wiretest.Effort(t, false, true)
	isGroup := lib.Name == Group.Name || lib.Name == Classic.Name
	if !full && !isGroup {
		t.Skip("it takes minutes, and runs with OTTLA_EFFORT=full")
	}

	phases := wiretest.Effort(t, 1, 5) // of the heartbeats, in which the event meets them
	for _, e := range events() {
		if !full && !slices.Contains(quick, e.name+"/"+lib.Name) {
			continue
		}
		t.Run(e.name, func(t *testing.T) {
			var longest []time.Duration
			repeated := 0
			for phase := range phases {
				r := measure(t, lib, e, time.Second+time.Duration(phase)*1150*time.Millisecond, phases == 1)
				require.Zero(t, r.Missing)
				repeated += r.Repeated
				longest = append(longest, r.Longest)
			}

			slices.Sort(longest)
			median := longest[phases/2]
			t.Logf("longest wait %.2f s (%.2f to %.2f), repeated %d", median.Seconds(), longest[0].Seconds(),
				longest[phases-1].Seconds(), repeated)
			if lib.Name != Share.Name { // a share group repeats what a lost broker had locked
				require.Zero(t, repeated)
			}
			if isGroup {
				require.LessOrEqual(t, median, e.limit)
			}
		})
	}
}
