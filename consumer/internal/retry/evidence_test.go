package retry

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var noon = time.Unix(1_800_000_000, 0)

// doubtOf returns the doubt of a record whose first failure and last attempt enclose these successes.
func doubtOf(e *Evidence, from, to int64) *Doubt {
	d := e.Open(noon, nil, from)
	d.To = to
	return d
}

func TestEachSuccessServesOneRecord(t *testing.T) {
	type record struct {
		from, to int64
		proven   bool
	}
	for name, records := range map[string][]record{
		"ten are enough":                       {{5, 15, true}},
		"nine are not":                         {{5, 14, false}},
		"those before its failure are useless": {{1000, 1000, false}},
		"two records need twenty":              {{0, 19, true}, {0, 19, false}, {0, 20, true}},
		"a refusal uses none":                  {{0, 9, false}, {0, 10, true}},
		"a later record leaves the early ones": {{90, 100, true}, {0, 100, true}, {10, 20, true}},
		"gaps add up":                          {{3, 30, true}, {16, 30, true}, {0, 29, false}, {0, 30, true}},
		"a start within used ones":             {{0, 10, true}, {5, 19, false}, {5, 20, true}},
	} {
		var e Evidence
		for i, r := range records {
			require.Equal(t, r.proven, doubtOf(&e, r.from, r.to).prove(), "%s: record %d", name, i)
		}
	}
}

func TestEvidenceAgreesWithAListOfAllSuccesses(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		var e Evidence
		used := make([]bool, 300)
		for range 40 {
			from := r.IntN(len(used))
			to := from + r.IntN(len(used)-from)
			var free []int
			for i := from; i < to && len(free) < successesPerRecord; i++ {
				if !used[i] {
					free = append(free, i)
				}
			}
			enough := len(free) == successesPerRecord
			require.Equal(t, enough, doubtOf(&e, int64(from), int64(to)).prove())
			for _, i := range free {
				used[i] = enough
			}
		}
	}
}

func TestARetryHasTheSuccessesSinceItsFirstFailure(t *testing.T) {
	for name, c := range map[string]struct {
		since time.Duration
		from  int64
	}{
		"before this process":   {-time.Hour, 0},
		"a failure here":        {time.Second, 100},
		"between two failures":  {1500 * time.Millisecond, 200},
		"after the last":        {3 * time.Second, 500},
		"a clock that is ahead": {time.Hour, 500},
	} {
		var e Evidence
		for i := range 3 {
			e.Open(noon.Add(time.Duration(i)*time.Second), nil, int64(i)*100)
		}
		require.Equal(t, c.from, e.Open(noon.Add(time.Minute), &Doubt{Since: noon.Add(c.since)}, 500).from, name)
	}
}

func TestTheCountsOfAForgottenTopicProveNothing(t *testing.T) {
	d := doubtOf(&Evidence{}, 0, 1000)
	require.False(t, new(Evidence).Open(noon.Add(2*time.Hour), d, 0).prove())
}

func TestEvidenceStaysBoundedAndUseful(t *testing.T) {
	const bad, good = 30_000, 11
	var e Evidence
	at := func(i int) time.Time { return noon.Add(time.Duration(i) * time.Millisecond) }
	for i := range bad {
		e.Open(at(i), nil, int64(i*good))
	}
	proven := 0
	for i := range bad { // they return from a retry topic
		if e.Open(at(bad+i), &Doubt{Since: at(i), To: bad * good}, bad*good).prove() {
			proven++
		}
	}
	require.Equal(t, bad, proven)
	require.LessOrEqual(t, len(e.failures), maxFailures)

	e = Evidence{}
	for i := range int64(3 * maxUsed) {
		require.True(t, doubtOf(&e, i*20, i*20+10).prove())
	}
	require.Len(t, e.used, maxUsed)
}

func TestWhichRecordsAreGivenUp(t *testing.T) {
	const all = 30
	failed := errors.New("no")
	plain, permanent := Classify(failed), Classify(Permanent{failed})
	rejected, undecodable := Classify(Permanent{Rejected{failed}}), Failure{Err: failed, Permanent: true, Undecodable: true}
	byDefault, hard := Limit{Records: DefaultPerMinute, ByEvidence: true}, Limit{Records: 3}
	for name, c := range map[string]struct {
		limit     Limit
		failure   Failure
		record    Record
		successes int64
		givenUp   int
	}{
		"an outage":                     {byDefault, plain, Record{}, 0, 10},
		"some evidence":                 {byDefault, plain, Record{}, 59, 15},
		"enough evidence":               {byDefault, plain, Record{}, 200, all},
		"Permanent":                     {byDefault, permanent, Record{Drops: true}, 0, all},
		"rejected output":               {byDefault, rejected, Record{}, 0, all},
		"an outage that would drop":     {byDefault, plain, Record{Drops: true}, 9, 0},
		"evidence drops nothing":        {byDefault, plain, Record{Drops: true}, 1000, 0},
		"undecodable":                   {byDefault, undecodable, Record{}, 0, all},
		"undecodable, would drop":       {byDefault, undecodable, Record{Drops: true}, 1000, 0},
		"a hard limit":                  {hard, plain, Record{}, 1000, 3},
		"a hard limit that drops":       {hard, plain, Record{Drops: true}, 0, 3},
		"a hard limit, Permanent":       {hard, permanent, Record{}, 0, all},
		"a hard limit, rejected output": {hard, rejected, Record{}, 0, 3},
		"no limit":                      {Limit{}, plain, Record{Drops: true}, 0, all},
		"no limit, undecodable":         {Limit{}, undecodable, Record{Drops: true}, 0, all},
	} {
		var s State
		var e Evidence
		records := slices.Repeat([]Record{c.record}, all)
		for i := range records {
			records[i].Doubt = doubtOf(&e, 0, c.successes)
		}
		givenUp := 0
		for _, d := range s.Decide(noon, &Policy{Attempts: 1, DeadLetter: true, Limit: c.limit}, c.failure, nil, records) {
			require.NotEqual(t, d.IsDead(), d.Limited, name)
			if d.IsDead() {
				givenUp++
			}
		}
		require.Equal(t, c.givenUp, givenUp, name)
	}
}

func TestWhichRetriesGoThroughTheBroker(t *testing.T) {
	byDefault, hard := Limit{Records: DefaultPerMinute, ByEvidence: true}, Limit{Records: 1}
	for name, c := range map[string]struct {
		limit   Limit
		record  Record
		release bool
	}{
		"the attempts come first":    {byDefault, Record{}, false},
		"then another member tries":  {byDefault, Record{LastDelivery: true}, true},
		"and keeps the record":       {byDefault, Record{LastDelivery: true, Stays: true}, false},
		"a hard limit releases once": {hard, Record{}, true},
		"and not again":              {hard, Record{Stays: true}, false},
		"no limit always releases":   {Limit{}, Record{Stays: true}, true},
	} {
		p := Policy{Attempts: 100, DeadLetter: true, Released: true, Limit: c.limit}
		c.record.Drops = true
		d := new(State).Decide(noon, &p, Classify(errors.New("no")), nil, []Record{c.record})[0]
		require.True(t, d.Retries(), name)
		require.Equal(t, c.release, d.Release, name)
	}
}

func TestSuccessesServeAllRecordsAfterAShortageOfTenMinutes(t *testing.T) {
	var e Evidence
	l := limiter{Limit: Limit{Records: 1, ByEvidence: true}}
	permitted := func(from, until time.Duration, successes int64) (n int) {
		for at := from; at < until; at += time.Second {
			if l.permits(noon.Add(at), Failure{}, Record{Doubt: doubtOf(&e, 0, successes)}) {
				n++
			}
		}
		return n
	}
	const minute = time.Minute
	require.Equal(t, 30, permitted(0, 30*minute, 9), "in a total outage, only the limit applies")
	require.Equal(t, 1+10, permitted(30*minute, 40*minute, 10))
	require.InDelta(t, 60, permitted(40*minute, 41*minute, 10), 3)
	require.Equal(t, 1, permitted(41*minute, 42*minute, 9), "a record still needs its successes")
	require.Equal(t, 5, permitted(44*minute, 49*minute, 10), "a new shortage begins after a pause")
}
