package dispatch_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	clientmachine "github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/dispatch"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// These tests run a queue and a retry.State as Run does, with one worker and calls that take no time.

type entry struct {
	key     int
	bad     bool
	ignored bool // it succeeds in an outage too
}

// setup is what a program may choose.
type setup struct {
	buffer, attempts int
	delay            time.Duration // of RetryAfter
	topics           []retry.Topic
	limit            retry.Limit
}

var outageAfter = retry.Limit{Records: 10, Outage: true}

func anySetup(r *rand.Rand) setup {
	topics := []retry.Topic{{Name: "a", Delay: 5 * time.Minute}, {Name: "b", Delay: time.Hour}}
	return setup{buffer: []int{1, 20, 1000}[r.IntN(3)], attempts: 1, topics: topics[:r.IntN(3)], limit: outageAfter,
		delay: []time.Duration{0, 0, 5 * time.Second, time.Hour}[r.IntN(4)]}
}

// pattern returns a partition with bad keys, a burst of bad records, and scattered ones. Each kind may be missing.
func pattern(r *rand.Rand) []entry {
	keys := []int{1, 3, 50, 1000}[r.IntN(4)]
	badKeys, scattered := r.IntN(3), []float64{0, 0.02, 0.5}[r.IntN(3)]
	from, burst := r.IntN(200), r.IntN(2)*r.IntN(150)
	log := make([]entry, 400)
	for i := range log {
		e := &log[i]
		e.key = r.IntN(keys)
		inBurst := i >= from && i < from+burst
		e.bad = e.key < badKeys || inBurst || r.Float64() < scattered
	}
	return log
}

// play handles a partition. Calls fail for the first down of the time. ended gets each record when it is handled or
// given up. play returns how long all have taken.
func play(log []entry, with setup, down time.Duration, ended func(offset int64, handled bool, at time.Duration)) time.Duration {
	p := retry.Policy{Attempts: with.attempts, DeadLetter: true, Limit: with.limit, Topics: with.topics,
		Backoff: clientmachine.Backoff{First: retry.DefaultBackoff, Most: retry.DefaultBackoffMax}}
	r := newRig(dispatch.Config[int64]{}, 0)
	began, work := r.now, r.part.Work
	for next := int64(0); next < int64(len(log)) || work.Len() > 0; {
		for free := work.Len() <= with.buffer/2; free && work.Len() < with.buffer && next < int64(len(log)); next++ {
			work.Offer(fmt.Append(nil, log[next].key), next, 1, machine.Position{Offset: next + 1})
		}
		r.Enqueue(r.now, &r.part)
		u := &unit{}
		if !r.Take(r.now, u) {
			r.sleep()
			continue
		}

		j, e := &u.Jobs[0], log[u.Jobs[0].Offset]
		var d retry.Decision
		if e.bad || (r.now.Sub(began) < down && !e.ignored) {
			rec := []retry.Record{{Attempts: j.Attempts, Stage: j.Stage, AtFault: j.Overtaken}}
			d = r.state.Decide(r.now, &p, retry.Failure{Err: errors.New("no"), Delay: with.delay}, nil, rec)[0]
			j.Attempts, j.Stage = d.Attempts, d.Stage
		} else {
			r.state.Succeeded()
		}

		j.Done, j.Handled = !d.AwaitsOutage() && !d.Retries(), d.Err == nil
		result := retry.Summarize(d)
		r.state.Report(r.now, u.Probe, &result)
		r.Returned(r.now, j)
		if j.Done {
			work.Finish(j.Seq)
			ended(j.Offset, j.Handled, r.now.Sub(began))
		}
		r.Requeue(r.now, u, 1, &result)
	}
	return r.now.Sub(began)
}

func requireBadRecordsCostAMinute(t *testing.T, log []entry, with setup, seed uint64) {
	play(log, with, 0, func(offset int64, handled bool, at time.Duration) {
		require.Equal(t, !log[offset].bad, handled, "seed %d", seed)
		if handled {
			before := slices.DeleteFunc(slices.Clone(log[:offset]), func(e entry) bool { return !e.bad })
			require.LessOrEqual(t, at, time.Duration(len(before))*time.Minute, "seed %d", seed)
		}
	})
}

func TestWithoutAnOutageEachBadRecordCostsAtMostAMinute(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 40, 200)) {
		r := rand.New(rand.NewPCG(seed, 1))
		requireBadRecordsCostAMinute(t, pattern(r), anySetup(r), seed)
	}
}

func TestABurstOfAThousandBadRecordsPasses(t *testing.T) {
	wiretest.LongTest(t)
	log := make([]entry, 3000)
	for i := range log {
		log[i] = entry{key: i % 97, bad: i >= 500 && i < 1500}
	}
	for _, attempts := range []int{1, 10} {
		requireBadRecordsCostAMinute(t, log, setup{buffer: 1000, attempts: attempts, limit: outageAfter}, 0)
	}
}

func TestOutageAfterDoesNotSlowAServiceWithSomeBadRecords(t *testing.T) {
	for _, keys := range []int{97, 100, 100_000} { // with 100, all records of five keys are bad
		log := make([]entry, 5000)
		for i := range log {
			log[i] = entry{key: i % keys, bad: i%20 == 3}
		}
		for _, attempts := range []int{1, 10} {
			with, ignore := setup{buffer: 1000, attempts: attempts}, func(int64, bool, time.Duration) {}
			without := play(log, with, 0, ignore)
			with.limit = outageAfter
			require.Equal(t, without, play(log, with, 0, ignore), "%d keys, %d attempts", keys, attempts)
		}
	}
}

func TestAnOutageCostsTwoRecordsAMinute(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 40, 200)) {
		r := rand.New(rand.NewPCG(seed, 2))
		down, lost := time.Duration(1+r.IntN(3600))*time.Second, 0
		log, allowed := pattern(r), outageAfter.Records
		for range r.IntN(3) {
			log[r.IntN(30)].ignored = true
		}
		play(log, anySetup(r), down, func(offset int64, handled bool, at time.Duration) {
			switch {
			case at >= down:
				require.Equal(t, !log[offset].bad, handled, "seed %d", seed)
			case handled:
				allowed += outageAfter.Records + 1
			default:
				lost++
				require.LessOrEqual(t, lost, allowed+int(2*at/time.Minute), "seed %d", seed)
			}
		})
	}
}

func TestNoMinuteHasMoreDeadLettersThanTheLimit(t *testing.T) {
	for _, ignored := range wiretest.Effort(t, []float64{0, 0.9}, []float64{0, 0.1, 0.5, 0.9}) {
		r := rand.New(rand.NewPCG(1, 1))
		log := make([]entry, 2000)
		for i := range log {
			log[i] = entry{key: r.IntN(500), ignored: r.Float64() < ignored}
		}
		var dead []time.Duration
		with := setup{buffer: 1000, attempts: 10, limit: retry.Limit{Records: 7}}
		took := play(log, with, 10*time.Minute, func(_ int64, handled bool, at time.Duration) {
			if !handled {
				dead = append(dead, at)
			}
		})
		require.InDelta(t, 65, len(dead), 5)
		for i := 7; i < len(dead); i++ {
			require.GreaterOrEqual(t, dead[i]-dead[i-7], time.Minute)
		}
		require.Less(t, took, 10*time.Minute+11*time.Second)
	}
}
