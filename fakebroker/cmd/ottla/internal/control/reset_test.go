package control_test

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// numbers are what clients remember of a cluster.
type numbers struct {
	cluster     string
	topic       wire.UUID
	leaderEpoch int32
	producer    int64
}

func (l *lab) numbers() numbers {
	l.Helper()
	cl, err := client.New(client.Cluster(l.k))
	require.NoError(l, err)
	defer cl.Close()
	all := message.NewMetadataRequest()
	all.Topics = nil
	resp, err := cl.Request(l.Context(), client.AnyBroker(), all)
	require.NoError(l, err)
	meta := resp.(*message.MetadataResponse)
	i := slices.IndexFunc(meta.Topics, func(t message.MetadataResponseTopic) bool { return *t.Name == "orders" })
	first := message.NewInitProducerIdRequest()
	first.TransactionalId = nil
	resp, err = cl.Request(l.Context(), client.AnyBroker(), first)
	require.NoError(l, err)
	return numbers{*meta.ClusterId, meta.Topics[i].TopicId, meta.Topics[i].Partitions[0].LeaderEpoch,
		resp.(*message.InitProducerIdResponse).ProducerId}
}

func TestAResetEmptiesTheClusterAndRepeatsNoID(t *testing.T) {
	inEachLab(t, func(l *lab) {
		p := l.producer()
		for range 3 {
			require.NoError(l, l.k.CreateTopic(l.Context(), fakebroker.TopicSpec{Name: "other", Partitions: 1}))
			l.send(p, "a")
			require.Equal(l, []string{"a"}, l.values())
			old, addrs := l.numbers(), l.k.Addrs()
			l.post("/reset", "")
			now := l.numbers()
			require.Empty(l, l.values())
			require.Equal(l, addrs, l.k.Addrs())
			require.Equal(l, old.cluster, now.cluster)
			require.NotEqual(l, old.topic, now.topic)
			require.Greater(l, now.producer, old.producer)
			require.Greater(l, now.leaderEpoch, old.leaderEpoch)
			l.send(l.producer(), "new")
			l.post("/reset", "")
			p = l.producer()
		}
	})
}

func TestAResetPlacesLeadersAsAtTheFirstStart(t *testing.T) {
	inLab(t, 3, func(l *lab) {
		leaders := func() (all []int32) {
			require.NoError(l, l.k.CreateTopic(l.Context(), fakebroker.TopicSpec{Name: "other", Partitions: 7}))
			for p := range int32(7) {
				all = append(all, l.k.Leader("other", p))
			}
			return append(all, l.k.Leader("orders", 0))
		}
		first := leaders()
		require.Subset(l, first, []int32{1, 2, 3})
		for range 3 {
			l.post("/reset", "")
			require.Equal(l, first, leaders())
		}
	})
}

func TestClientsGoOnAfterAResetToASnapshot(t *testing.T) {
	inEachLab(t, func(l *lab) {
		p := l.producer()
		read := l.consume(consumer.Assign("orders", 0))
		l.send(p, "seed")
		require.Equal(l, "seed", <-read)
		l.post("/snapshots/save", `{"snapshot":"seeded"}`)
		for round := range 3 {
			want := []string{"seed", fmt.Sprint("a", round), fmt.Sprint("b", round)}
			l.send(p, want[1:]...)
			require.Equal(l, want, l.values())
			require.Equal(l, want[1:], []string{<-read, <-read})
			l.post("/brokers/stop", "")
			l.post("/brokers/start", "") // this raises the leader epoch
			l.post("/wait/replicas", `{"topic":"orders","partition":0}`)
			old := l.numbers()
			l.post("/reset", `{"snapshot":"seeded"}`)
			now := l.numbers()
			require.Greater(l, now.producer, old.producer)
			require.Greater(l, now.leaderEpoch, old.leaderEpoch)
		}
		l.post("/snapshots/remove", `{"snapshot":"seeded"}`)
		l.fails(http.StatusNotFound, `"seeded"`, "/reset", `{"snapshot":"seeded"}`)
		require.Equal(l, []string{"seed"}, l.values())
	})
}

func TestAResetLeadsBackFromEveryFault(t *testing.T) {
	leadsBack(t, func(l *lab, seed uint64) { l.post("/reset", "%s", []string{"{}", `{"snapshot":"s"}`}[seed%2]) })
}

func TestACleanSlateLeadsBackFromEveryFault(t *testing.T) {
	leadsBack(t, func(l *lab, _ uint64) {
		l.post("/clean", "")
		require.Equal(l, []int32{1, 2, 3}, l.k.InSync("orders", 0))
	})
}

// leadsBack makes random calls, some of which do not return, and expects back to leave an empty cluster.
func leadsBack(t *testing.T, back func(l *lab, seed uint64)) {
	faults := [][2]string{
		{"/brokers/kill", `{"brokers":[1,2]}`}, {"/brokers/pause", ""}, {"/network/split", `{"nodes":[2]}`},
		{"/brokers/stop", `{"brokers":[2],"timeout_ms":10}`}, {"/brokers/start", `{"brokers":[1],"timeout_ms":10}`},
		{"/network/delay", `{"delay_ms":60000}`}, {"/rules/add", `{"action":"hang"}`}, {"/brokers/stop", ""},
		{"/clock/skew", `{"skew_ms":-86400000}`}, {"/snapshots/save", `{"snapshot":"t"}`}, {"/reset", ""},
		{"/clean", ""},
	}
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 2, 6)) {
		inLab(t, 3, func(l *lab) {
			random := rand.New(rand.NewPCG(seed, 0))
			l.post("/snapshots/save", `{"snapshot":"s"}`)
			l.writeWithNewClient()
			var calls sync.WaitGroup
			for range 6 {
				f := faults[random.IntN(len(faults))]
				calls.Go(func() { l.try(f[0], f[1]) })
				time.Sleep(time.Duration(random.IntN(3)) * 6 * time.Second)
			}
			synctest.Wait()
			back(l, seed)
			calls.Wait()
			require.Equal(l, []string{"running", "running", "running"}, l.states(), "seed %d", seed)
			require.Empty(l, l.k.Net().Faults())
			l.send(l.producer(), "a")
			require.Equal(l, []string{"a"}, l.values())
		})
	}
}

func TestAResetEndsWaits(t *testing.T) {
	inEachLab(t, func(l *lab) {
		ended := make(chan fields)
		go func() {
			_, body := l.try("/wait/records", `{"topic":"orders","count":1}`)
			ended <- body
		}()
		synctest.Wait()
		l.post("/reset", "")
		require.Contains(l, (<-ended)["error"], "reset meanwhile")
	})
}

func TestAResetDeletesDataOnDiskOnlyWithLeave(t *testing.T) {
	refusing := newLab(t, false, fakebroker.Dir(t.TempDir()))
	refusing.fails(http.StatusConflict, "--allow-disk-reset", "/reset", "")
	refusing.fails(http.StatusConflict, "--allow-disk-reset", "/clean", "")

	dir := t.TempDir()
	l := newLab(t, true, fakebroker.Dir(dir), fakebroker.AddLogDir(t.TempDir()))
	l.send(l.producer(), "a")
	l.post("/snapshots/save", `{"snapshot":"s"}`)
	require.NoError(t, l.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "gone", Partitions: 2}))
	_, err := admin.New(l.cl).DeleteTopics(t.Context(), "gone")
	require.NoError(t, err)
	for _, place := range []string{".", "backup-2026", "__cluster_metadata-0"} { // the second looks like a partition
		notes := filepath.Join(dir, place, "notes.txt")
		require.NoError(t, os.MkdirAll(filepath.Dir(notes), 0o700))
		require.NoError(t, os.WriteFile(notes, nil, 0o600))
		l.fails(http.StatusConflict, "notes.txt is not a broker's file", "/reset", "")
		require.Equal(t, []string{"a"}, l.values())
		require.NoError(t, os.Remove(notes))
	}
	l.post("/reset", "")
	require.Empty(t, l.values())
	l.post("/reset", `{"snapshot":"s"}`)
	require.Equal(t, []string{"a"}, l.values())
}

// The part control runs this test with 1,000 resets, and prints the times.
func TestResetsLeaveMemoryAndGoroutinesFlat(t *testing.T) {
	wiretest.LongTest(t)
	l := newLab(t, false, fakebroker.Brokers(3), fakebroker.Listen("127.0.0.1:0"))
	l.post("/snapshots/save", `{"snapshot":"s"}`)
	var times []time.Duration
	use := func(resets int) (heap uint64, goroutines int) {
		for i := range resets {
			l.post("/rules/add", `{"apis":["Fetch"]}`)
			l.writeWithNewClient()
			times = append(times, timed(func() { l.post("/reset", "%s", []string{`{"snapshot":"s"}`, "{}"}[i%2]) }))
		}
		goroutines = runtime.NumGoroutine()
		for range 20 { // some are still ending
			time.Sleep(10 * time.Millisecond)
			goroutines = min(goroutines, runtime.NumGoroutine())
		}
		runtime.GC()
		runtime.GC()
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return stats.HeapAlloc, goroutines
	}
	heap, goroutines := use(4)
	resets := wiretest.Amount(t, 20)
	heapAfter, goroutinesAfter := use(resets)
	slices.Sort(times)
	t.Logf("%d resets: median %v, slowest %v; heap %d to %d kB; goroutines %d to %d", resets, times[len(times)/2],
		times[len(times)-1], heap>>10, heapAfter>>10, goroutines, goroutinesAfter)
	require.Less(t, heapAfter, heap+2<<20)
	require.Less(t, goroutinesAfter, goroutines+20)
	if resets >= 1000 { // the default run may share its machine
		require.Less(t, times[len(times)/2], 50*time.Millisecond)
	}
}

func (l *lab) writeWithNewClient() {
	cl, err := client.New(client.Cluster(l.k))
	require.NoError(l, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(l, err)
	defer p.Close()
	l.send(p, string(make([]byte, 100_000)))
}
