package retry_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const outageAfter = 10

type entry struct {
	retry.Suspect
	key  int
	bad  bool
	done bool
	noop bool // it succeeds in an outage too

	attempts, stage int
}

// setup is what a program may choose.
type setup struct {
	buffer int           // with 1 it is a pipe
	delay  time.Duration // of RetryAfter
	topics []retry.Topic
}

func anySetup(r *rand.Rand) setup {
	topics := []retry.Topic{{Name: "a", Delay: 5 * time.Minute}, {Name: "b", Delay: time.Hour}}
	return setup{buffer: []int{1, 20, 1000}[r.IntN(3)], topics: topics[:r.IntN(3)],
		delay: []time.Duration{0, 0, 5 * time.Second, time.Hour}[r.IntN(4)]}
}

// pattern returns a partition with bad keys, a burst of bad records, and scattered ones. Each kind may be missing.
func pattern(r *rand.Rand) []*entry {
	keys := []int{1, 3, 50, 1000}[r.IntN(4)]
	badKeys, scattered := r.IntN(3), []float64{0, 0.02, 0.5}[r.IntN(3)]
	from, burst := r.IntN(200), r.IntN(2)*r.IntN(150)
	log := make([]*entry, 400)
	for i := range log {
		e := &entry{key: r.IntN(keys)}
		inBurst := i >= from && i < from+burst
		e.Turn, e.bad = uint64(i), e.key < badKeys || inBurst || r.Float64() < scattered
		log[i] = e
	}
	return log
}

// play handles a partition as Run does, with calls that take no time. Calls fail during the first down of the time.
// ended gets each record when it is handled or given up.
func play(log []*entry, with setup, down time.Duration, ended func(e *entry, handled bool, at time.Duration)) {
	p := retry.Policy{Attempts: 1, DeadLetter: true, OutageAfter: outageAfter, Topics: with.topics}
	p.Backoff.Most = retry.DefaultBackoffMax
	var s retry.State
	var outage retry.Outage
	for now := start; len(log) > 0; {
		e := log[0]
		if outage.On() {
			now = outage.Next()
			e = probe(log[:min(with.buffer, len(log))], s.Due(now))
		}
		subject := retry.SubjectOf("t", 0, fmt.Append(nil, e.key), int64(e.Turn))
		var d retry.Decision
		if e.bad || (now.Sub(start) < down && !e.noop) {
			rec := retry.Record{Attempts: e.attempts, Stage: e.stage, Subject: subject, Scout: e.Scout}
			d = s.DecideOne(now, &p, retry.Failure{Err: errPlain, Delay: with.delay}, rec)
			e.attempts, e.stage = d.Attempts, d.Stage
		} else {
			s.Handled(now, s.Mark(), subject)
		}
		if sum := retry.Summarize([]retry.Decision{d}); sum.Down != nil {
			outage.Failed(now, true, sum.Delay)
		} else {
			now, outage = now.Add(sum.Wait), retry.Outage{}
		}
		e.done = !d.AwaitsOutage() && !d.Retries()
		if e.done {
			ended(e, d.Err == nil, now.Sub(start))
		}
		for len(log) > 0 && log[0].done {
			log = log[1:]
		}
	}
}

func probe(buffer []*entry, due bool) *entry {
	var list []*retry.Suspect
	seen := map[int]bool{}
	for _, e := range buffer {
		if !e.done && !seen[e.key] {
			seen[e.key], list = true, append(list, &e.Suspect)
		}
	}
	return buffer[retry.NextProbe(list, due).Turn-buffer[0].Turn]
}

func TestWithoutAnOutageEachBadRecordCostsAtMostAMinute(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 40, 200)) {
		r := rand.New(rand.NewPCG(seed, 1))
		log := pattern(r)
		play(log, anySetup(r), 0, func(e *entry, handled bool, at time.Duration) {
			require.Equal(t, !e.bad, handled, "seed %d", seed)
			before := slices.DeleteFunc(slices.Clone(log[:e.Turn]), func(e *entry) bool { return !e.bad })
			if handled {
				require.LessOrEqual(t, at, time.Duration(len(before))*time.Minute, "seed %d", seed)
			}
		})
	}
}

func TestAnOutageCostsTwoRecordsAMinute(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 40, 200)) {
		r := rand.New(rand.NewPCG(seed, 2))
		down, lost := time.Duration(1+r.IntN(3600))*time.Second, 0
		log, allowed := pattern(r), outageAfter
		for range r.IntN(3) {
			log[r.IntN(30)].noop = true
		}
		play(log, anySetup(r), down, func(e *entry, handled bool, at time.Duration) {
			switch {
			case at >= down:
				require.Equal(t, !e.bad, handled, "seed %d", seed)
			case handled:
				allowed += outageAfter + 1
			default:
				lost++
				require.LessOrEqual(t, lost, allowed+int(2*at/time.Minute), "seed %d", seed)
			}
		})
	}
}

func TestTheFirstFailureAfterAQuietTimeIsNotTheLast(t *testing.T) {
	p := retry.Policy{Attempts: 3, DeadLetter: true, OutageAfter: outageAfter}
	for _, seed := range wiretest.Seeds(t, 200) {
		r := rand.New(rand.NewPCG(seed, 3))
		var s retry.State
		now, f := start, retry.Classify(errPlain)
		for range outageAfter + r.IntN(5) {
			for !s.DecideOne(now, &p, f, retry.Record{Attempts: 2}).IsDead() {
				now = now.Add(time.Second)
			}
		}
		quiet, want := time.Duration(r.IntN(1200))*time.Second, retry.AwaitOutage
		if quiet > 10*time.Minute {
			want = retry.RetryAt
		}
		require.Equal(t, want, s.DecideOne(now.Add(quiet), &p, f, retry.Record{}).Action, "seed %d", seed)
	}
}

func TestEachSuccessExcusesOneRecordUpToALimit(t *testing.T) {
	p := retry.Policy{Attempts: 1, DeadLetter: true, OutageAfter: outageAfter}
	for successes, excused := range map[int]int{1: 1, 30: 30, 5000: 100} {
		var s retry.State
		dies := func() bool { return s.DecideOne(start, &p, retry.Classify(errPlain), retry.Record{}).IsDead() }
		dies()
		for range successes {
			s.Handled(start, s.Mark(), retry.SubjectOf("t", 0, nil, 1))
		}
		for range excused + outageAfter {
			require.True(t, dies())
		}
		require.False(t, dies())
	}
}

// keyless is a call with that many new records without a key.
type keyless int

func (c keyless) Len() int                                 { return int(c) }
func (keyless) History(int) (attempts, stage int)          { return 0, 0 }
func (keyless) Key(int) any                                { return nil }
func (keyless) Place(i int) (string, int32, []byte, int64) { return "t", 0, nil, int64(i) }
func (keyless) Scout(int) bool                             { return false }
func (keyless) FromTopic(int) bool                         { return false }

func TestASuccessInABatchExcusesOneRecord(t *testing.T) {
	p := retry.Policy{Attempts: 1, DeadLetter: true, OutageAfter: outageAfter}
	for _, c := range []struct{ from, to, dead int }{
		{0, 1, outageAfter}, {199, 200, outageAfter + 1}, {100, 101, 2*outageAfter + 1}, {60, 200, 60},
	} {
		each := slices.Repeat([]retry.Failure{{Err: errPlain}}, 200)
		clear(each[c.from:c.to])
		all := new(retry.State).Decide(start, &p, retry.Failure{Err: errPlain}, each, keyless(len(each)))
		require.Len(t, slices.DeleteFunc(all, func(d retry.Decision) bool { return !d.IsDead() }), c.dead, "%+v", c)
	}
}

func TestProbesBeginAtTheFarEndAndHalve(t *testing.T) {
	list := make([]*retry.Suspect, 16)
	for i := range list {
		list[i] = &retry.Suspect{Turn: uint64(i)}
	}
	for _, want := range []uint64{15, 7, 11, 3} {
		require.Equal(t, want, retry.NextProbe(list, false).Turn)
	}
	require.Zero(t, retry.NextProbe(list, true).Turn)
}

func TestOnlyACallThatBeganAfterAFailureShowsThatTheKeyIsBad(t *testing.T) {
	p := retry.Policy{Attempts: 1, DeadLetter: true, OutageAfter: 2}
	key, other := retry.SubjectOf("t", 0, []byte("a"), 0), retry.SubjectOf("t", 0, []byte("b"), 0)
	for _, c := range []struct{ beganAfter, recovers, held bool }{
		{beganAfter: true}, {held: true}, {beganAfter: true, recovers: true, held: true},
	} {
		var s retry.State
		fail := func() retry.Decision {
			return s.DecideOne(start, &p, retry.Classify(errPlain), retry.Record{Subject: key})
		}
		mark := s.Mark()
		fail()
		if c.beganAfter {
			mark = s.Mark()
		}
		s.Handled(start, mark, other)
		if c.recovers {
			s.Handled(start, mark, key)
		}
		fail()
		fail()
		require.Equal(t, c.held, fail().AwaitsOutage(), "%+v", c)
	}
}

func TestARecordThatIsReleasedAgainCountsOnce(t *testing.T) {
	p := retry.Policy{Attempts: 100, Released: true, OutageAfter: 2}
	var s retry.State
	fail := func(offset int64, attempts int) retry.Decision {
		r := retry.Record{Attempts: attempts, Subject: retry.SubjectOf("t", 0, nil, offset)}
		return s.DecideOne(start, &p, retry.Classify(errPlain), r)
	}
	for attempts := range 5 {
		require.True(t, fail(0, attempts).Retries())
	}
	require.True(t, fail(1, 3).Retries(), "another member has released it before")
	require.True(t, fail(2, 0).AwaitsOutage())
}
