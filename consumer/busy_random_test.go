package consumer_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// moodyAPI refuses calls at random, and has each other kind of failure too, until it calms down.
type moodyAPI struct {
	t       *testing.T
	calmAt  time.Time
	percent int // of the calls that fail

	mu     sync.Mutex
	random *rand.Rand
	newest map[string]int64 // the offset of each key's last new success
	done   map[string]bool
}

func (a *moodyAPI) draw(n int) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.random.IntN(n)
}

func (a *moodyAPI) result() error {
	time.Sleep(time.Duration(a.draw(3)) * 10 * time.Millisecond)
	if time.Now().After(a.calmAt) || a.draw(100) >= a.percent {
		return nil
	}
	failures := []error{errWrite, consumer.Unavailable(errWrite), busyFor(2 * time.Minute), busyFor(time.Second), busyFor(0)}
	return failures[min(a.draw(12), len(failures)-1)]
}

func (a *moodyAPI) handle(_ context.Context, r consumer.Record) error {
	if err := a.result(); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if key := r.Topic + string(r.Key); !a.done[string(r.Value)] {
		assert.GreaterOrEqual(a.t, r.Offset, a.newest[key], "the order of %s", key)
		a.done[string(r.Value)], a.newest[key] = true, r.Offset
	}
	return nil
}

func (a *moodyAPI) handleBatch(ctx context.Context, batch []consumer.Record) error {
	if err := a.result(); err != nil {
		return err
	}
	failed, waits := consumer.BatchErrors{}, map[string]bool{}
	for i, r := range batch {
		if waits[string(r.Key)] {
			failed[i] = consumer.ErrNotTried
		} else if err := a.handle(ctx, r); err != nil {
			failed[i], waits[string(r.Key)] = err, true
		}
	}
	return failed
}

func TestRefusalsAmongOtherTroublesLoseNothingAndKeepTheOrder(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 4, 30)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			withFleet(t, 2, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 300)
				write(t, fl.cl, "refunds", 300, 300)
				a := &moodyAPI{t: t, calmAt: time.Now().Add(time.Minute), random: rand.New(rand.NewPCG(seed, 0)),
					newest: map[string]int64{}, done: map[string]bool{}}
				a.percent = 10 + a.draw(91)
				opts := []consumer.RunOption{consumer.Concurrency(1 << a.draw(7)), consumer.Attempts(1000),
					consumer.Buffer(20 << a.draw(5)), consumer.SetAside(a.draw(2) << 20), consumer.BatchRecords(20)}

				for range 1 + a.draw(3) {
					c, _, _ := fl.watched(consumer.Topics("orders", "refunds"), consumer.From(consumer.Earliest))
					if seed%2 == 0 {
						running(t, c, a.handle, opts...)
					} else {
						batching(t, c, a.handleBatch, opts...)
					}
					time.Sleep(time.Duration(a.draw(10)) * time.Second)
					c.PauseAll()
					time.Sleep(time.Duration(a.draw(10)) * time.Second)
					c.ResumeAll()
				}

				time.Sleep(time.Until(a.calmAt) + 3*time.Minute)
				a.mu.Lock()
				defer a.mu.Unlock()
				require.Equal(t, 600, len(a.done))
			}, fakebroker.Topic("refunds", 2))
		})
	}
}
