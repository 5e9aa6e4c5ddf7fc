package producer_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestRandomFaultsLeaveNoGapWithStopOnFailure(t *testing.T) {
	for _, idempotent := range []bool{true, false} {
		t.Run(fmt.Sprint("idempotent=", idempotent), func(t *testing.T) {
			seeds := wiretest.Seeds(t, wiretest.Effort(t, 8, 20))
			stopped, forgetful, gapsWithout := 0, 0, 0
			for _, seed := range seeds {
				run := runFeed(t, seed, producer.Idempotent(idempotent), producer.StopOnFailure())
				require.Empty(t, run.gap(), "seed %d", seed)
				require.Empty(t, run.wrongResult(), "seed %d", seed)
				stopped += oneIf(run.stopped)
				forgetful += oneIf(run.forgetful)

				gapsWithout += oneIf(runFeed(t, seed, producer.Idempotent(idempotent)).gap() != "")
			}

			t.Logf("%d seeds, %d with a broker that forgets producers, %d stopped: no gap; %d have one without the option",
				len(seeds), forgetful, stopped, gapsWithout)
			if len(seeds) >= 20 {
				require.Greater(t, gapsWithout, len(seeds)/4, "the faults are too mild to prove anything")
			}
		})
	}
}

// With several batches in flight, this broker accepts one behind a batch that has failed.
func TestABrokerThatForgetsTheProducerLeavesNoGap(t *testing.T) {
	run := runFeed(t, 63, producer.Idempotent(true), producer.StopOnFailure())
	require.True(t, run.forgetful)
	require.Empty(t, run.gap())
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

const feedPartitions = 2

// feedRun is what has become of a change feed. Each partition has its own numbers, from zero.
type feedRun struct {
	forgetful, stopped bool
	logs               [feedPartitions][]int

	mu      sync.Mutex
	results [feedPartitions]map[int]error
}

// gap finds a record that is in the log without the one before it. A retry may repeat earlier records.
func (r *feedRun) gap() string {
	for partition, log := range r.logs {
		next := 0
		for _, n := range log {
			if n > next {
				return fmt.Sprintf("partition %d has %d where %d is next", partition, n, next)
			}
			next = max(next, n+1)
		}
	}
	return ""
}

// wrongResult finds a result that the log contradicts.
func (r *feedRun) wrongResult() string {
	for partition, results := range r.results {
		for n, err := range results {
			written := slices.Contains(r.logs[partition], n)
			contradicted := (err == nil && !written) || (errors.Is(err, producer.ErrNotWritten) && written)
			if contradicted || (err != nil && !r.stopped) {
				return fmt.Sprintf("record %d of partition %d: written %t, stopped %t, result %v", n, partition, written, r.stopped, err)
			}
		}
	}
	return ""
}

func runFeed(t *testing.T, seed uint64, opts ...producer.Option) *feedRun {
	rng := rand.New(rand.NewPCG(seed, 1))
	run := &feedRun{forgetful: seed%3 == 0, results: [feedPartitions]map[int]error{{}, {}}}
	synctest.Test(t, func(t *testing.T) {
		broker := []fakebroker.Option{fakebroker.TopicWith(fakebroker.TopicSpec{Name: "orders", Partitions: feedPartitions,
			Configs: map[string]string{"max.message.bytes": "2000", "cleanup.policy": "compact"}})}
		if run.forgetful { // it then accepts any sequence
			broker = append(broker, fakebroker.Config("producer.id.expiration.ms", "1"),
				fakebroker.Config("producer.id.expiration.check.interval.ms", "20"))
		}
		k := fakebroker.Start(t, broker...)
		k.Net().Delay(time.Duration(rng.IntN(30)) * time.Millisecond)
		for range 1 + rng.IntN(4) {
			k.Inject(randomProduceFault(rng))
		}
		p := openFeed(t, k, append(opts, randomFeedSettings(rng))...)

		var next [feedPartitions]int
		for range 120 {
			partition := rng.IntN(feedPartitions)
			run.submit(t, p, randomChange(rng, next[partition]), partition, next[partition])
			next[partition]++
			if rng.IntN(4) == 0 {
				time.Sleep(time.Duration(rng.IntN(200)) * time.Millisecond)
			}
			if rng.IntN(400) == 0 {
				require.NoError(t, k.Kill(t.Context()))
				time.Sleep(time.Duration(rng.IntN(5000)) * time.Millisecond)
				require.NoError(t, k.Restart(t.Context()))
			}
		}

		run.stopped = errors.Is(p.Flush(t.Context()), producer.ErrStopped)
		require.NoError(t, p.Close())
		time.Sleep(3 * time.Second) // late requests arrive
		for partition := range feedPartitions {
			require.Len(t, run.results[partition], next[partition], "seed %d: each record has a result", seed)
			run.logs[partition] = changesIn(t, k, int32(partition))
		}
	})
	return run
}

func (r *feedRun) submit(t *testing.T, p *producer.Producer, record producer.Record, partition, n int) {
	done := func(_ producer.Ack, err error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.results[partition][n] = err
	}
	if err := p.Submit(t.Context(), record.To(int32(partition)), done); err != nil {
		done(producer.Ack{}, err)
	}
}

// randomChange is sometimes too large for the topic or for the producer, or lacks the key that a compacted topic needs.
func randomChange(rng *rand.Rand, n int) producer.Record {
	r := change(n, rng.IntN(200))
	switch rng.IntN(1000) {
	case 0:
		r = change(n, 3000)
	case 1:
		r = change(n, 2<<20)
	case 2:
		r.Key = nil
	}
	return r
}

func randomFeedSettings(rng *rand.Rand) producer.Option {
	return func(c *producer.Config) {
		c.RequestTimeout, c.DeliveryTimeout, c.MaxBlock = time.Second, 3*time.Second, 2*time.Second
		c.Linger = time.Duration(rng.IntN(20)) * time.Millisecond
		c.BatchSize = []int{300, 1000, c.BatchSize}[rng.IntN(3)]
		c.Retries = []int{1, 3, c.Retries}[rng.IntN(3)]
		c.Compression = []producer.Codec{producer.None, producer.Snappy}[rng.IntN(2)]
	}
}

func randomProduceFault(rng *rand.Rand) fault.Rule {
	rule := fault.Produce().After(rng.IntN(25)).Times(1 + rng.IntN(6))
	if rng.IntN(3) == 0 {
		rule = rule.Partition(rng.Int32N(feedPartitions))
	}
	pause := time.Duration(rng.IntN(2500)+1) * time.Millisecond
	codes := []errcode.Code{errcode.NotLeaderOrFollower, errcode.NotEnoughReplicas, errcode.TopicAuthorizationFailed,
		errcode.UnknownProducerId, errcode.InvalidRecord, errcode.MessageTooLarge}
	faults := []fault.Rule{
		rule.DropConnection(), rule.LoseResponse(), rule.Hang(), rule.Delay(pause), rule.Late(pause),
		rule.ApplyThenError(errcode.RequestTimedOut), rule.Error(codes[rng.IntN(len(codes))]), rule.Error(codes[rng.IntN(len(codes))]),
	}
	return faults[rng.IntN(len(faults))]
}
