package fakebroker_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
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

	"github.com/ottla-kafka/ottla/fakebroker"
)

var anyTimeSeeds = flag.Int("seeds", 7, "seeds of TestAnyMethodAtAnyTime")

// TestAnyMethodAtAnyTime has three goroutines start, stop, disturb and copy brokers at random. No call outlasts its context. At the end the
// cluster closes or becomes healthy again, and so does each copy.
//
//	go test ./fakebroker -run TestAnyMethodAtAnyTime -seeds 500
//	ottla test --seeds 500 ./fakebroker -run TestAnyMethodAtAnyTime    a failure repeats
func TestAnyMethodAtAnyTime(t *testing.T) {
	first, n := 0, *anyTimeSeeds
	if seed, err := strconv.Atoi(os.Getenv("OTTLA_SEED")); err == nil {
		first, n = seed, 1
	}
	for seed := first; seed < first+n; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { meddle(t, uint64(seed)) })
		})
	}
}

// A meddler calls methods of a cluster.
type meddler struct {
	k      *fakebroker.Cluster
	n      int32 // brokers
	r      *rand.Rand
	copies []*fakebroker.Snapshot
}

func meddle(t *testing.T, seed uint64) {
	n := []int32{2, 3, 3, 3, 4, 5, 6}[seed%7]
	k := fakebroker.Start(t, fakebroker.Brokers(int(n)), fakebroker.Topic("orders", 3), fakebroker.PowerCuts())
	var all []*meddler
	var running sync.WaitGroup
	for i := range uint64(3) {
		m := &meddler{k: k, n: n, r: rand.New(rand.NewPCG(seed, i))}
		all = append(all, m)
		running.Go(func() {
			for range 12 {
				m.call(t)
				time.Sleep(time.Duration(m.r.IntN(3)*m.r.IntN(2000)) * time.Millisecond)
			}
		})
	}
	running.Wait()
	if seed%2 == 1 {
		k.Net().Heal()
		require.NoError(t, k.Resume(t.Context()))
		if stopped := k.Stopped(); len(stopped) > 0 {
			require.NoError(t, k.Restart(t.Context(), stopped...))
		}
		awaitHealth(t, k, n)
	}
	require.NoError(t, k.Close())
	for _, m := range all {
		for _, s := range m.copies {
			t.Log("a copy starts")
			copied := fakebroker.Start(t, fakebroker.From(s))
			awaitHealth(t, copied, n)
			require.NoError(t, copied.Close())
		}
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
			s, err := k.Snapshot(ctx)
			if err == nil {
				m.copies = append(m.copies, s)
			}
			return err
		},
	}
	name, began := slices.Sorted(maps.Keys(methods))[m.r.IntN(len(methods))], time.Now()
	err := methods[name]()
	t.Logf("%s %s, broker %d, partition %d, %s of %s: %v", began.Format("04:05.000"), name, id, partition, time.Since(began), limit, err)
	const handOver = 2 * time.Second // a controller whose start is given up waits so long for the next one
	assert.LessOrEqual(t, time.Since(began), limit+handOver, name)
}

func awaitHealth(t *testing.T, k *fakebroker.Cluster, brokers int32) {
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(500 * time.Millisecond) {
		m, err := k.Metrics(t.Context())
		require.NoError(t, err)
		if m.Controller != 0 && m.Offline+m.UnderReplicated == 0 && len(m.Brokers) == int(brokers) {
			return
		}
		require.True(t, time.Now().Before(end), "controller %d, %d brokers, %d partitions offline, %d under-replicated\n%v",
			m.Controller, len(m.Brokers), m.Offline, m.UnderReplicated, k.Events())
	}
}
