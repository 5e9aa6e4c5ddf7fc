package consumer_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// shakySink fails two batches in five, and checks that it first sees the values of each key in order.
type shakySink struct {
	t    *testing.T
	mu   sync.Mutex
	rand *rand.Rand
	next map[string]int
	rows int
}

func (s *shakySink) write(_ context.Context, batch []consumer.Record) error {
	time.Sleep(50 * time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	good := len(batch)
	var err error
	switch s.rand.IntN(10) {
	case 0:
		return errWrite
	case 1:
		return consumer.Unavailable(errWrite)
	case 2:
		return consumer.Busy(errWrite)
	case 3:
		good = s.rand.IntN(len(batch))
		err = failFrom(good, len(batch), errWrite)
	}
	for _, r := range batch[:good] {
		n, _ := strconv.Atoi(string(r.Value))
		assert.LessOrEqual(s.t, n, s.next[string(r.Key)], "key %s", r.Key)
		if n == s.next[string(r.Key)] {
			s.next[string(r.Key)]++
			s.rows++
		}
	}
	return err
}

func (s *shakySink) stored() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rows
}

func TestFailingBatchesKeepTheOrderOfKeysThroughAFailoverAndRebalances(t *testing.T) {
	const keys, rows = 200, 6000
	modes := map[string]consumer.RunOption{
		"one at a time": consumer.Concurrency(1),
		"SetAside":      consumer.SetAside(1 << 20),
		"PerPartition":  consumer.PerPartition(),
	}
	for _, seed := range wiretest.Seeds(t, 1) {
		for name, mode := range modes {
			t.Run(fmt.Sprint(name, " ", seed), func(t *testing.T) {
				withFleet(t, 4, func(t *testing.T, fl *fleet) {
					p, err := producer.New(fl.cl)
					require.NoError(t, err)
					for i := range rows {
						r := producer.Record{Topic: "orders", Key: fmt.Append(nil, i%keys), Value: fmt.Append(nil, i/keys)}
						require.NoError(t, p.Submit(t.Context(), r, nil))
					}
					require.NoError(t, p.Close())

					s := &shakySink{t: t, rand: rand.New(rand.NewPCG(seed, 0)), next: map[string]int{}}
					var members sync.WaitGroup
					defer members.Wait()
					join := func() (leave func()) {
						ctx, cancel := context.WithCancel(t.Context())
						c := fl.member()
						members.Go(func() {
							err := c.RunBatches(ctx, s.write, mode, consumer.BatchRecords(50), consumer.Attempts(100))
							assert.ErrorIs(t, err, context.Canceled)
							_ = c.Close() // its commit may fail while the coordinator is away
						})
						return cancel
					}
					leave := join()
					defer leave()
					time.Sleep(500 * time.Millisecond)
					defer join()()
					require.NoError(t, fl.k.Kill(t.Context(), int32(1+seed%3)))
					require.Less(t, s.stored(), rows)
					time.Sleep(time.Second)
					leave()
					defer join()()

					require.Eventually(t, func() bool { return s.stored() == rows }, 2*time.Minute, time.Second)
				}, fakebroker.Brokers(3))
			})
		}
	}
}
