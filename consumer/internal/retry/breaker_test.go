package retry

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/seam/aside"
)

var (
	noon  = time.Unix(1_800_000_000, 0)
	plain = Classify(errors.New("no"))
)

// A rig is a State whose records have one attempt, and the default limit.
type rig struct {
	State
	now time.Time
}

func (x *rig) decide(r Record) Decision {
	p := Policy{Attempts: 1, DeadLetter: true, Limit: DefaultLimit}
	return x.Decide(x.now, &p, plain, nil, []Record{r})[0]
}

// fail returns how many of n such records become dead letters.
func (x *rig) fail(n int, r Record) (dead int) {
	for range n {
		if x.decide(r).IsDead() {
			dead++
		}
	}
	return dead
}

func (x *rig) succeed(n int) { x.Breakers.CountSuccesses(x.now, Record{}, n) }

// retryFor tries a counted record in each second, and returns how often that has made a dead letter.
func (x *rig) retryFor(d time.Duration) (dead int) {
	for range d / time.Second {
		dead += x.fail(1, Record{Counted: true})
		x.now = x.now.Add(time.Second)
	}
	return dead
}

func TestTheBreakerOpensAboveAboutATenth(t *testing.T) {
	for successes, isLimited := range map[int]bool{11: false, 10: false, 9: true, 1: true} {
		x, dead := rig{now: noon}, 0
		for range 1000 {
			dead += x.fail(1, Record{})
			x.succeed(successes)
		}
		require.Equal(t, isLimited, dead < 1000, "with %d successes for each failure, %d records are given up", successes, dead)
	}
}

func TestOnlyLaterSuccessesOfItsTopicCloseABreaker(t *testing.T) {
	x := rig{now: noon}
	x.fail(1, Record{})
	x.succeed(1 << 20)
	require.False(t, x.Breakers.Loaded())
	require.Equal(t, 20, x.fail(100, Record{}))
	require.Equal(t, 5, x.fail(5, Record{Topic: "other"}))

	x.Breakers.CountSuccesses(noon, Record{Topic: "other"}, 1<<20)
	x.succeed(819) // eight of the twenty have taken their weight off
	require.Zero(t, x.fail(1, Record{Counted: true}))
	x.succeed(1)
	require.Equal(t, 80, x.fail(80, Record{Counted: true}))
}

func TestAFailedRecordThatSucceedsTakesItsWeightOff(t *testing.T) {
	x := rig{now: noon}
	x.fail(100, Record{})
	for range 92 {
		x.Breakers.CountSuccesses(noon, Record{Counted: true}, 1)
	}
	require.False(t, x.Breakers.Loaded())
}

func TestTheLimitEndsAfterTenMinutesOnlyBesideSuccesses(t *testing.T) {
	x := rig{now: noon}
	x.fail(100_000, Record{})
	x.now = x.now.Add(time.Minute)
	require.Equal(t, 300, x.retryFor(30*time.Minute), "nothing succeeds")

	x.succeed(1)
	require.InDelta(t, 100, x.retryFor(10*time.Minute), 1)
	require.Equal(t, 60, x.retryFor(time.Minute))

	x.now = x.now.Add(2 * time.Minute)
	require.Equal(t, 50, x.retryFor(5*time.Minute), "the time begins anew after a pause")
	require.InDelta(t, 110, x.retryFor(6*time.Minute), 1)
	x.fail(allFail, Record{})
	require.LessOrEqual(t, x.retryFor(5*time.Minute), 50, "and in a total outage")
}

// Such a consumer has one failed record at a time, so its topics take long to reach allFail.
func TestAnOutageOfManyOrderedTopicsKeepsItsLimit(t *testing.T) {
	const topics = 8
	x, dead := rig{now: noon}, 0
	var waits [topics]bool
	for second := range 3600 {
		for i := range topics {
			topic := (i + second/60) % topics
			waits[topic] = x.fail(1, Record{Topic: fmt.Sprint(topic), Counted: waits[topic]}) == 0
			if !waits[topic] {
				dead++
			}
		}
		x.now = x.now.Add(time.Second)
	}
	require.Equal(t, 10*topics+600, dead)
}

func TestWhichFailuresOfABatchAreCounted(t *testing.T) {
	p, later := Policy{Attempts: 2, DeadLetter: true, Halve: true, Limit: DefaultLimit}, Classify(Later{plain.Err, time.Second})
	for name, c := range map[string]struct {
		whole   Failure
		each    []Failure
		counted bool
	}{
		"a whole batch, which is split later": {whole: plain},
		"a whole batch that is never split":   {whole: later, counted: true},
		"named records":                       {each: []Failure{plain, plain}, counted: true},
		"Permanent":                           {each: slices.Repeat([]Failure{Classify(Permanent{plain.Err})}, 2)},
		"Unavailable":                         {each: slices.Repeat([]Failure{Classify(Down{plain.Err})}, 2)},
	} {
		var s State
		for _, d := range s.Decide(noon, &p, c.whole, c.each, make([]Record, 2)) {
			require.Equal(t, c.counted, d.Counted, name)
		}
		require.Equal(t, c.counted, s.Breakers.Loaded(), name)
	}
}

func TestASuccessThatComesAgainIsNotCounted(t *testing.T) {
	var s State
	p, records := Policy{Attempts: 100}, []Record{{Key: "a"}, {Key: "a"}, {Repeated: true}}
	for range 50 {
		records[0].Counted = s.Decide(noon, &p, plain, []Failure{plain, {}, {}}, records)[0].Counted
	}
	require.Equal(t, weight, s.Breakers.byTopic[""].excess)
}

func TestARetryCountsAgainUnlessNewRecordsHaveSucceededSince(t *testing.T) {
	x := rig{now: noon}
	x.fail(1, Record{})
	require.False(t, x.Breakers.Returned("", noon), "the member has seen only an outage")
	x.Breakers.CountSuccesses(noon, Record{Stage: 1}, 1)
	require.False(t, x.Breakers.Returned("", noon), "it reads only retries")
	x.succeed(100)

	topics := []Topic{{Delay: time.Minute}, {Delay: time.Hour}}
	require.True(t, x.Breakers.Returned("", SentAt(topics, 2, noon.Add(61*time.Minute))))
	require.False(t, x.Breakers.Returned("", SentAt(topics, 1, noon.Add(61*time.Minute))), "it has failed long after that success")
}

func TestEachValueOfAListHasOneMeaning(t *testing.T) {
	x := rig{now: noon}
	x.fail(1, Record{})
	require.Equal(t, aside.NoSuccesses, x.Breakers.HandOver("", 1))
	x.succeed(1)
	require.Equal(t, aside.LeastClosed, x.Breakers.HandOver("", 1))
	require.Equal(t, 7, x.Breakers.HandOver("", 7))
	x.fail(500, Record{})
	require.Equal(t, aside.NoSuccesses, x.Breakers.HandOver("", 1000))
	x.succeed(1)
	require.Equal(t, aside.OpenBesideSuccesses, x.Breakers.HandOver("", 1000))

	next := rig{now: noon}
	require.Equal(t, 10, next.fail(500, Record{BesideSuccesses: true}))
	require.Equal(t, aside.OpenBesideSuccesses, next.Breakers.HandOver("", 500))
}

func TestTopicsWithoutARecentFailureAreForgotten(t *testing.T) {
	x := rig{now: noon}
	for i := range manyTopics + 100 {
		x.fail(1, Record{Topic: fmt.Sprint("tenant-", i)})
		x.fail(1, Record{Topic: "orders", Counted: i > 0})
		x.now = x.now.Add(time.Minute)
	}
	require.Less(t, len(x.Breakers.byTopic), 200)
	require.Equal(t, len(x.Breakers.byTopic), x.Breakers.loaded)
	require.Equal(t, weight, x.Breakers.byTopic["orders"].excess)
}

func TestWhichRecordsAreGivenUp(t *testing.T) {
	const all = 30
	permanent, badData := Classify(Permanent{plain.Err}), Classify(BadData{plain.Err})
	rejected, undecodable := Classify(Permanent{Rejected{plain.Err}}), Failure{Err: plain.Err, Permanent: true, Undecodable: true}
	hard := Limit{Records: 3}
	for name, c := range map[string]struct {
		limit     Limit
		failure   Failure
		record    Record
		successes int // after each failure
		givenUp   int
	}{
		"an outage":                     {DefaultLimit, plain, Record{}, 0, 20},
		"bad data in each record":       {DefaultLimit, badData, Record{}, 0, 20},
		"a few bad records":             {DefaultLimit, plain, Record{}, 10, all},
		"Permanent":                     {DefaultLimit, permanent, Record{Drops: true}, 0, all},
		"rejected output":               {DefaultLimit, rejected, Record{}, 0, all},
		"an outage that would drop":     {DefaultLimit, plain, Record{Drops: true}, 0, 0},
		"successes drop nothing":        {DefaultLimit, plain, Record{Drops: true}, 1000, 0},
		"undecodable":                   {DefaultLimit, undecodable, Record{}, 0, all},
		"undecodable, would drop":       {DefaultLimit, undecodable, Record{Drops: true}, 1000, 0},
		"a hard limit":                  {hard, plain, Record{}, 1000, 3},
		"a hard limit that drops":       {hard, plain, Record{Drops: true}, 0, 3},
		"a hard limit, Permanent":       {hard, permanent, Record{}, 0, all},
		"a hard limit, rejected output": {hard, rejected, Record{}, 0, 3},
		"no limit":                      {Limit{}, plain, Record{Drops: true}, 0, all},
		"no limit, undecodable":         {Limit{}, undecodable, Record{Drops: true}, 0, all},
	} {
		var s State
		givenUp := 0
		for range all {
			d := s.Decide(noon, &Policy{Attempts: 1, DeadLetter: true, Limit: c.limit}, c.failure, nil, []Record{c.record})[0]
			require.NotEqual(t, d.IsDead(), d.Limited, name)
			if d.IsDead() {
				givenUp++
			}
			s.Breakers.CountSuccesses(noon, Record{}, c.successes)
		}
		require.Equal(t, c.givenUp, givenUp, name)
	}
}

func TestWhichRetriesGoThroughTheBroker(t *testing.T) {
	byDefault, hard := DefaultLimit, Limit{Records: 1}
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
