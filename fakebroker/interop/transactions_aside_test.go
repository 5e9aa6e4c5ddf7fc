package interop

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

const (
	asideWaves = 6
	asideWave  = 6000 // records
	keyClasses = 50   // the keys of a class go down together
)

func endlessAttempts(o *consumer.RunOptions) {
	consumer.Attempts(math.MaxInt32)(o)
	consumer.RetryBackoffMax(2 * time.Second)(o)
}

// TestTransformWithSetAsideSurvivesKillsAndFreezes is TestTransformSurvivesKillsAndFreezes while keys are set aside. Some
// are down until the last wave, and others recover with every second one. TestOldBrokers runs it too.
func TestTransformWithSetAsideSurvivesKillsAndFreezes(t *testing.T) {
	long(t)
	t.Parallel()
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			asideSurvives(t, kafkaAddr, protocol)
		})
	}
}

func asideSurvives(t *testing.T, addr, protocol string) {
	r := newTransformRun(t, addr, "aside-"+protocol, nil)
	r.job.State = t.TempDir()
	r.setDown(0, true)
	r.hire(protocol)

	chance := rand.New(rand.NewPCG(1, 2))
	for wave := range asideWaves {
		eventually(t, "each process owns partitions", r.isBalanced)
		r.setDown(1, wave%2 == 0)
		r.write(asideWave)
		left := asideWave/2 + chance.IntN(asideWave/4)
		eventually(t, "a part of the wave is committed, with lists", func() bool { return r.lagsAtMost(left) && r.lists() > 0 })
		t.Logf("%d partitions have a list", r.lists())
		r.strike(wave, chance.IntN(3), func() bool { return r.lagsAtMost(0) })
		eventually(t, "only the keys that are down wait", func() bool { return r.lagsAtMost(0) })
	}

	eventually(t, "each process owns partitions", r.isBalanced)
	before := r.committed()
	r.setDown(0, false)
	eventually(t, "the keys begin to recover", func() bool { return r.committed() > before })
	r.crew.kill(chance.IntN(3))
	eventually(t, "all input is committed", r.isCaughtUp)
	require.Zero(t, r.lists())
	r.requireExact()
}

func (j job) downFile(class int) string { return filepath.Join(j.State, fmt.Sprint("down-", class)) }

func (j job) isDown(n int) bool {
	class := n % transformKeys % keyClasses
	return j.State != "" && class < 2 && exists(j.downFile(class))
}

func (r *transformRun) setDown(class int, down bool) {
	if down {
		require.NoError(r.t, os.WriteFile(r.job.downFile(class), nil, 0o644))
	} else {
		require.NoError(r.t, os.Remove(r.job.downFile(class)))
	}
}

// lists returns the number of offsets with a list that a transaction has committed.
func (r *transformRun) lists() (n int) {
	for _, p := range r.offsets() {
		if p.Metadata != nil && strings.HasPrefix(*p.Metadata, "aside1=!") {
			n++
		}
	}
	return n
}

// lagsAtMost reports whether at most so many records are unfinished, beside those of keys that may be down.
func (r *transformRun) lagsAtMost(records int) bool {
	for n := range r.written {
		if n%transformKeys%keyClasses < 2 {
			records++
		}
	}
	rows, err := r.admin.Lag(r.t.Context(), r.job.Group)
	return err == nil && len(r.offsets()) == fleetPartitions && rows[0].Total() <= int64(records)
}

// transformHere runs a member in this process, until the test ends. An earlier end fails the test.
func (r *transformRun) transformHere(id string, handle func(n int, output *producer.Record) error, opts ...consumer.RunOption) {
	t, j := r.t, r.job
	cl := newClient(t, j.Addr)
	c, err := consumer.New(cl, consumer.Group(j.Group), consumer.Topics(j.In), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted))
	require.NoError(t, err)
	s, err := txn.New(t.Context(), cl, j.Group+"-"+id)
	require.NoError(t, err)

	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { // ends with the test
		err := s.Transform(t.Context(), c, func(_ context.Context, in consumer.Record) ([]producer.Record, error) {
			output := []producer.Record{{Topic: j.Out, Key: in.Key, Value: in.Value}}
			return output, handle(int(number(string(in.Value))), &output[0])
		}, append(opts, consumer.DeadLetter(j.deadLetters()))...)
		assert.ErrorIs(t, err, context.Canceled)
	})
}

// TestRejectedOutputMakesOneDeadLetter has two members, which both go on. TestOldBrokers runs it too.
func TestRejectedOutputMakesOneDeadLetter(t *testing.T) {
	t.Parallel()
	rejectedOutputMakesOneLetter(t, kafkaAddr)
}

func rejectedOutputMakesOneLetter(t *testing.T, addr string) {
	const records, rejected = 2000, 1234
	strict := map[string]string{"max.message.bytes": "100000", "message.timestamp.after.max.ms": "3600000",
		"cleanup.policy": "compact", "min.compaction.lag.ms": "86400000"}
	for code, spoil := range map[string]func(*producer.Record){
		"MESSAGE_TOO_LARGE": func(r *producer.Record) { r.Value = make([]byte, 200_000) },
		"INVALID_RECORD":    func(r *producer.Record) { r.Key = nil },
		"INVALID_TIMESTAMP": func(r *producer.Record) { r.Timestamp = time.Now().Add(2 * time.Hour) },
	} {
		for _, aside := range []int{0, 8 << 20} {
			t.Run(fmt.Sprint(code, " SetAside ", aside), func(t *testing.T) {
				r := newTransformRun(t, addr, fmt.Sprint("rejected-", code, "-", aside), strict)
				var calls atomic.Int64
				for _, id := range []string{"a", "b"} {
					r.transformHere(id, func(n int, output *producer.Record) error {
						calls.Add(1)
						if n == rejected {
							spoil(output)
						}
						return nil
					}, consumer.SetAside(aside))
				}
				r.write(records)
				eventually(t, "all input is committed", func() bool { return r.isCaughtUp() || t.Failed() })

				outputs := r.requireOnce(r.job.Out, func(n int) bool { return n != rejected })
				dead := r.requireOnce(r.job.deadLetters(), func(n int) bool { return n == rejected })
				t.Logf("%d outputs and %d dead letter from %d calls", outputs, dead, calls.Load())
			})
		}
	}
}

const (
	tenants       = 100
	tenantRate    = 100 // records a second, of all tenants
	tenantSeconds = 150 // long enough to fill a partition's Buffer
	longWait      = 5 * time.Second
)

// TestATenantThatIsDownDelaysNoOther measures from the write of an input until franz-go reads its committed output. The
// runs without SetAside show that the tenant does delay the others there.
func TestATenantThatIsDownDelaysNoOther(t *testing.T) {
	long(t)
	t.Parallel()
	for key, keys := range map[string]int{"tenant": tenants, "order": math.MaxInt} {
		for _, aside := range []int{0, 8 << 20} {
			name := fmt.Sprint("down-", key, "-", aside)
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				r := newTransformRun(t, kafkaAddr, name, nil)
				r.keyOf = func(n int) string { return fmt.Sprint(key, n%keys) }
				waits := r.waitsBesideATenantThatIsDown(aside)

				short, _ := slices.BinarySearch(waits, longWait)
				late := len(waits) - short
				t.Logf("%d of %d other records (%.1f %%) wait over %v; P50 %v, P99 %v, longest %v", late, len(waits),
					100*float64(late)/float64(len(waits)), longWait, waits[len(waits)/2], waits[len(waits)*99/100], waits[len(waits)-1])
				require.Equal(t, aside == 0, late > 0)
			})
		}
	}
}

// waitsBesideATenantThatIsDown returns the waits of the other tenants' records, sorted.
func (r *transformRun) waitsBesideATenantThatIsDown(aside int) (waits []time.Duration) {
	isDown := func(n int) bool { return n%tenants == 7 }
	var recovered atomic.Bool
	r.transformHere("a", func(n int, _ *producer.Record) error {
		time.Sleep(20 * time.Millisecond)
		if isDown(n) && !recovered.Load() {
			return errors.New("this tenant is down")
		}
		return nil
	}, consumer.Concurrency(64), consumer.SetAside(aside), endlessAttempts)
	r.write(1)
	eventually(r.t, "the member works", r.isCaughtUp)

	written := make([]time.Time, tenantRate*tenantSeconds)
	arrivals := r.watchOutput(len(written))
	for began := time.Now(); r.written < len(written); r.written++ {
		time.Sleep(time.Until(began.Add(time.Duration(r.written) * time.Second / tenantRate)))
		written[r.written] = time.Now()
		record := producer.Record{Topic: r.job.In, Key: []byte(r.keyOf(r.written)), Value: fmt.Append(nil, r.written)}
		require.NoError(r.t, r.producer.Submit(r.t.Context(), record, nil))
	}
	time.Sleep(longWait)
	recovered.Store(true)

	read := <-arrivals
	r.requireOnce(r.job.Out, func(int) bool { return true })
	for n := 1; n < len(written); n++ {
		if !isDown(n) {
			waits = append(waits, read[n].Sub(written[n]).Round(time.Millisecond))
		}
	}
	slices.Sort(waits)
	return waits
}

// watchOutput sends when franz-go has read the output of each of so many records.
func (r *transformRun) watchOutput(records int) <-chan map[int]time.Time {
	reader, err := kgo.NewClient(kgo.SeedBrokers(r.job.Addr), kgo.ConsumeTopics(r.job.Out), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	require.NoError(r.t, err)
	arrivals := make(chan map[int]time.Time, 1)
	go func() { // ends with ctx
		defer reader.Close()
		ctx, cancel := context.WithTimeout(r.t.Context(), tenantSeconds*time.Second+testTimeout)
		defer cancel()
		read := map[int]time.Time{}
		for len(read) < records && ctx.Err() == nil {
			for _, record := range reader.PollFetches(ctx).Records() {
				read[int(number(string(record.Value)))] = time.Now()
			}
		}
		arrivals <- read
	}()
	return arrivals
}
