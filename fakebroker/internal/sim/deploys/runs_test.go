//go:build explore

package deploys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/mutants"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// The other programs have too few records for streaks. These work through a backlog with a quick handler that now and
// then blocks or fails, and are stopped and started again.

const (
	positionPasses = "the position has passed an unfinished record"
	keyOvertakes   = "a record has overtaken one of its key"
	recordIsLost   = "a record is lost"
)

var plantedInRuns = map[string]string{
	"runs: frontier passes a record": positionPasses,
	"runs: key overtakes at a cut":   keyOvertakes,
}

func TestRuns(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, 8) {
		require.Empty(t, runBacklog(t, seed), "seed %d", seed)
	}
}

func TestMutantsOfRunsAreFound(t *testing.T) {
	mutants.SkipWithoutOverlay(t)
	for name, finding := range plantedInRuns {
		restore := mutants.Enable(t, name)
		found := false
		for seed := uint64(0); seed < 100 && !found; seed++ {
			found = runBacklog(t, seed) == finding
		}
		restore()
		require.True(t, found, "no seed finds %q", name)
	}
}

// backlog has what the handlers know about one partition.
type backlog struct {
	mu      sync.Mutex
	random  *rand.Rand
	before  []int  // for each offset, the one before it with the same key, or -1
	done    []bool // by offset
	first   int    // the first offset that is not done
	finding string
}

// handle checks a call, and may let it block or fail.
func (b *backlog) handle(c *consumer.Consumer, batch []consumer.Record) error {
	position, _ := c.Position(batch[0].TopicPartition())
	b.mu.Lock()
	if position.Offset > int64(b.first) {
		b.finding = cmp.Or(b.finding, positionPasses)
	}
	inCall := map[int]bool{}
	for _, r := range batch {
		if earlier := b.before[r.Offset]; earlier >= 0 && !b.done[earlier] && !inCall[earlier] {
			b.finding = cmp.Or(b.finding, keyOvertakes)
		}
		inCall[int(r.Offset)] = true
	}
	luck := b.random.IntN(1500/len(batch) + 2)
	b.mu.Unlock()

	switch luck {
	case 0:
		return consumer.RetryAfter(errors.New("not now"), 50*time.Millisecond)
	case 1:
		time.Sleep(3 * time.Millisecond)
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	for _, r := range batch {
		b.done[r.Offset] = true
	}
	for b.first < len(b.done) && b.done[b.first] {
		b.first++
	}
	return nil
}

// runBacklog returns the first finding of a seed, or "".
func runBacklog(t *testing.T, seed uint64) (finding string) {
	const records = 10_000
	random := rand.New(rand.NewPCG(seed, 0))
	b := &backlog{random: rand.New(rand.NewPCG(seed, 1)), done: make([]bool, records)}
	synctest.Test(t, func(t *testing.T) {
		cl, err := client.New(client.Cluster(fakebroker.Start(t, fakebroker.Topic("orders", 1))))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		keys, after := 20<<random.IntN(8), map[int]int{}
		for i := range records {
			key := random.IntN(keys)
			b.before, after[key] = append(b.before, after[key]-1), i+1
			require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: "orders", Key: fmt.Append(nil, key)}, nil))
		}
		require.NoError(t, p.Close())

		for _, lifetime := range []time.Duration{time.Duration(random.IntN(200)) * time.Millisecond, time.Hour} {
			c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), consumer.UntilEnd())
			require.NoError(t, err)
			ctx, stop := context.WithTimeout(t.Context(), lifetime)
			attempts := consumer.Attempts(100)
			if seed%2 == 0 {
				_ = c.Run(ctx, func(_ context.Context, r consumer.Record) error { return b.handle(c, []consumer.Record{r}) }, attempts)
			} else {
				_ = c.RunBatches(ctx, func(_ context.Context, batch []consumer.Record) error { return b.handle(c, batch) },
					attempts, consumer.Concurrency(1+random.IntN(4)), consumer.BatchRecords(1+random.IntN(300)))
			}
			stop()
			require.NoError(t, c.Close())
		}
	})
	if b.first < records {
		return cmp.Or(b.finding, recordIsLost)
	}
	return b.finding
}
