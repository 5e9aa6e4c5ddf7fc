package fakebroker_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// TestAnyMethodAtAnyTime has three goroutines start, stop, disturb, administer and copy brokers at random. No call outlasts its context.
// At the end the cluster closes or becomes healthy again, and so does each copy. Without power cuts they have what was acknowledged.
//
//	OTTLA_EFFORT=500 go test ./fakebroker -run TestAnyMethodAtAnyTime
//	ottla test --seeds 500 ./fakebroker -run TestAnyMethodAtAnyTime    a failure repeats
func TestAnyMethodAtAnyTime(t *testing.T) {
	seeds := wiretest.Seeds(t, wiretest.Effort(t, 2, 7))
	seed, err := strconv.ParseUint(os.Getenv("OTTLA_SEED"), 10, 64)
	if err == nil && wiretest.Effort(t, true, false) { // the full effort keeps its seeds under ottla test
		seeds = []uint64{seed}
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { meddle(t, seed) })
		})
	}
}

// A meddler calls methods of a cluster, and of an administrator.
type meddler struct {
	*scribe
	k      *fakebroker.Cluster
	adm    *admin.Admin
	n      int32 // brokers
	lossy  bool  // with power cuts, which lose records
	r      *rand.Rand
	copies map[*fakebroker.Snapshot]int // and how many records were acknowledged before each
}

func meddle(t *testing.T, seed uint64) {
	n, lossy := []int32{2, 3, 3, 3, 4, 5, 6}[seed%7], seed%3 == 0
	k := fakebroker.Start(t, fakebroker.Brokers(int(n)), fakebroker.Topic("orders", 3), fakebroker.PowerCuts(), fakebroker.AddLogDir("second"))
	cl, err := client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	s := startScribe(t, cl)
	var all []*meddler
	var running sync.WaitGroup
	for i := range uint64(3) {
		m := &meddler{s, k, admin.New(cl), n, lossy, rand.New(rand.NewPCG(seed, i)), map[*fakebroker.Snapshot]int{}}
		all = append(all, m)
		running.Go(func() {
			for range 15 {
				m.call(t)
				time.Sleep(time.Duration(m.r.IntN(3)*m.r.IntN(2000)) * time.Millisecond)
			}
		})
	}
	running.Wait()
	s.stop()
	require.NoError(t, cl.Close())
	detector := func(k *fakebroker.Cluster, acknowledged int) {
		if awaitHealth(t, k, n); !lossy {
			s.check(t, k, acknowledged)
		}
	}
	if seed%4 != 0 { // else it closes as it is
		k.Net().Heal()
		require.NoError(t, k.Resume(t.Context()))
		if stopped := k.Stopped(); len(stopped) > 0 {
			require.NoError(t, k.Restart(t.Context(), stopped...))
		}
		detector(k, s.count())
	}
	require.NoError(t, k.Close())
	for _, m := range all {
		for snapshot, acknowledged := range m.copies {
			t.Log("a copy starts")
			copied := fakebroker.Start(t, fakebroker.From(snapshot))
			detector(copied, acknowledged)
			require.NoError(t, copied.Close())
		}
	}
}

// A scribe writes numbers to orders, and notes those that are acknowledged.
type scribe struct {
	stop func()

	mu    sync.Mutex
	acked []string
}

func startScribe(t *testing.T, cl *client.Client) *scribe {
	p, err := producer.New(cl)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	s := &scribe{stop: func() { cancel(); running.Wait(); _ = p.Shutdown(ctx) }}
	running.Go(func() { // until stop
		for i := int32(0); ctx.Err() == nil; i++ {
			_ = p.Submit(ctx, producer.Record{Topic: "orders", Value: fmt.Append(nil, i)}.To(i%3), func(_ producer.Ack, err error) {
				s.mu.Lock()
				defer s.mu.Unlock()
				if err == nil {
					s.acked = append(s.acked, fmt.Sprint(i))
				}
			})
			time.Sleep(300 * time.Millisecond)
		}
	})
	return s
}

func (s *scribe) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.acked)
}

// check looks for the first n acknowledged records. Each is there once.
func (s *scribe) check(t *testing.T, k *fakebroker.Cluster, n int) {
	time.Sleep(time.Second) // new leaders learn their high watermarks
	times := map[string]int{}
	for partition := range int32(3) {
		records, err := k.Records("orders", partition, 0) // TopicRecords would stop at a hanging transaction
		require.NoError(t, err)
		for _, r := range records {
			times[string(r.Value)]++
		}
	}
	for _, value := range s.acked[:n] {
		require.Equal(t, 1, times[value], "record %s\n%v", value, k.Events())
	}
}

// call calls one method, which may fail.
func (m *meddler) call(t *testing.T) {
	k, id, partition := m.k, 1+m.r.Int32N(m.n), m.r.Int32N(3)
	limit := []time.Duration{time.Millisecond, time.Second, 15 * time.Second}[m.r.IntN(3)]
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	methods := map[string]func() error{
		"Kill":        func() error { return k.Kill(ctx, id) },
		"Stop":        func() error { return k.Stop(ctx, id) },
		"PowerOff":    func() error { return k.PowerOff(ctx, id) },
		"Pause":       func() error { return k.Pause(ctx, id) },
		"Resume":      func() error { return k.Resume(ctx) },
		"Restart":     func() error { return k.Restart(ctx, id) },
		"Restart two": func() error { return k.Restart(ctx, id, id%m.n+1) },
		"Restart all": func() error { return k.Restart(ctx) },
		"Split":       func() error { k.Net().Split(id); return nil },
		"Heal":        func() error { k.Net().Heal(); return nil },
		"MoveLeader":  func() error { return k.MoveLeader(ctx, "orders", partition, id) },
		"Reassign":    func() error { return k.Reassign(ctx, "orders", partition, id, id%m.n+1) },
		"CreateTopic": func() error {
			return k.CreateTopic(ctx, fakebroker.TopicSpec{Name: fmt.Sprint("new-", id), Partitions: 2})
		},
		"Roll":    func() error { return cmp.Or(k.Roll(ctx, "orders"), k.ApplyRetention(ctx, "orders")) },
		"Metrics": func() error { _, err := k.Metrics(ctx); return cmp.Or(err, k.WriteMetrics(ctx, io.Discard)) },
		"HangTransaction": func() error { // which writes a record
			_, err := k.HangTransaction(ctx, "orders", partition, time.Now())
			return err
		},
		"Snapshot": func() error {
			acknowledged := m.count()
			s, err := k.Snapshot(ctx)
			if err == nil {
				m.copies[s] = acknowledged
			}
			return err
		},
	}
	if maps.Copy(methods, m.administer(ctx, id, admin.TopicPartition{Topic: "orders", Partition: partition})); !m.lossy {
		delete(methods, "PowerOff")
	}
	name, began := slices.Sorted(maps.Keys(methods))[m.r.IntN(len(methods))], time.Now()
	err := methods[name]()
	t.Logf("%s %s, broker %d, partition %d, %s of %s: %v", began.Format("04:05.000"), name, id, partition, time.Since(began), limit, err)
	const handOver = 2 * time.Second // a controller whose start is given up waits so long for the next one
	assert.LessOrEqual(t, time.Since(began), limit+handOver, name)
}

// administer makes admin requests concurrently. It leaves out changes of min.insync.replicas: see
// TestABrokerMissesAChangeOfMinInSync.
func (m *meddler) administer(ctx context.Context, id int32, p admin.TopicPartition) map[string]func() error {
	reassign := func() error {
		var to []int32
		for _, i := range m.r.Perm(int(m.n))[:1+m.r.Int32N(min(m.n, 4))] {
			to = append(to, int32(i+1))
		}
		return only(m.adm.Reassign(ctx, map[admin.TopicPartition][]int32{p: to}))
	}
	return map[string]func() error{
		"admin Reassign":     reassign,
		"admin Cancel":       func() error { return cmp.Or(reassign(), only(m.adm.CancelReassignments(ctx, p))) },
		"admin ElectLeaders": func() error { return only(m.adm.ElectLeaders(ctx, admin.PreferredElection, p)) },
		"admin DeleteTopics": func() error { return only(m.adm.DeleteTopics(ctx, fmt.Sprint("new-", id))) },
		"admin CreatePartitions": func() error {
			return only(m.adm.CreatePartitions(ctx, admin.MorePartitions{Topic: "orders", Total: 3 + int(id)}))
		},
		"admin AlterReplicaLogDirs": func() error {
			return only(m.adm.AlterReplicaLogDirs(ctx, id, map[admin.TopicPartition]string{p: []string{"/kafka-logs", "/second"}[m.r.IntN(2)]}))
		},
	}
}

func only[T any](_ T, err error) error { return err }

func awaitHealth(t *testing.T, k *fakebroker.Cluster, brokers int32) {
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(500 * time.Millisecond) {
		m, err := k.Metrics(t.Context())
		require.NoError(t, err)
		if m.Controller != 0 && m.Offline+m.UnderReplicated == 0 && len(m.Brokers) == int(brokers) {
			return
		}
		if time.Now().After(end) {
			topics := call[*message.DescribeTopicPartitionsResponse](connect(t, k), 0, message.NewDescribeTopicPartitionsRequest())
			t.Fatalf("controller %d, %d brokers, %d partitions offline, %d under-replicated\n%v\n%+v",
				m.Controller, len(m.Brokers), m.Offline, m.UnderReplicated, k.Events(), topics)
		}
	}
}
