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

// play handles a partition as Run does, with calls that take no time. With a buffer of 1 that is a pipe. All calls fail
// during the first down of the time. ended gets each record when it is handled or given up.
func play(log []*entry, buffer int, down time.Duration, ended func(e *entry, handled bool, at time.Duration)) {
	p := retry.Policy{Attempts: 1, DeadLetter: true, OutageAfter: outageAfter}
	var s retry.State
	var outage retry.Outage
	for now := start; len(log) > 0; {
		e := log[0]
		if outage.On() {
			now = outage.Next()
			e = probe(log[:min(buffer, len(log))], s.Due(now))
		}
		subject := retry.SubjectOf("t", 0, fmt.Append(nil, e.key), int64(e.Turn))
		var d retry.Decision
		if e.bad || now.Sub(start) < down {
			d = s.DecideOne(now, &p, retry.Classify(errPlain), retry.Record{Subject: subject, Scout: e.Scout})
		} else {
			s.Handled(now, s.Mark(), subject)
		}
		if retry.Summarize([]retry.Decision{d}).Down != nil {
			outage.Failed(now, true, 0)
		} else {
			outage = retry.Outage{}
		}
		e.done = !d.AwaitsOutage()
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
	for _, seed := range wiretest.Seeds(t, 200) {
		r := rand.New(rand.NewPCG(seed, 1))
		log := pattern(r)
		play(log, []int{1, 20, 1000}[r.IntN(3)], 0, func(e *entry, handled bool, at time.Duration) {
			require.Equal(t, !e.bad, handled, "seed %d", seed)
			before := slices.DeleteFunc(slices.Clone(log[:e.Turn]), func(e *entry) bool { return !e.bad })
			if handled {
				require.LessOrEqual(t, at, time.Duration(len(before))*time.Minute, "seed %d", seed)
			}
		})
	}
}

func TestAnOutageCostsTwoRecordsAMinute(t *testing.T) {
	for _, seed := range wiretest.Seeds(t, 200) {
		r := rand.New(rand.NewPCG(seed, 2))
		down, lost := time.Duration(1+r.IntN(3600))*time.Second, 0
		play(pattern(r), []int{1, 20, 1000}[r.IntN(3)], down, func(e *entry, handled bool, at time.Duration) {
			if at >= down {
				require.Equal(t, !e.bad, handled, "seed %d", seed)
				return
			}
			lost++
			require.LessOrEqual(t, lost, outageAfter+int(2*at/time.Minute), "seed %d", seed)
		})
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
