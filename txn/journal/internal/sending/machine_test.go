package sending

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// table drives a machine with rows in memory. Each unit has one record.
type table struct {
	m       *Machine
	now     time.Time
	units   []Unit
	drawn   int64
	open    []string
	rejects func(Unit) Rejection // without a reason if it does not
	commit  time.Duration        // of each Kafka transaction

	sent                  []int64
	aborts, marks, passed int // passed counts the units that reads have returned
	lastRead              Read
}

func newTable() *table {
	return &table{m: New(), now: time.Unix(1e9, 0), rejects: func(Unit) Rejection { return Rejection{} }}
}

func (t *table) add(topic string, key uint64) {
	t.drawn++
	t.units = append(t.units, Unit{N: t.drawn, IDs: []ID{{byte(t.drawn), byte(t.drawn >> 8)}}, Keys: []uint64{key}, Bytes: 100,
		Records: []producer.Record{{Topic: topic}}})
}

func (t *table) changeSender() {
	t.m = New()
	for _, u := range t.units {
		if u.Held != "" {
			t.m.Held(u.Keys)
		}
	}
}

func (t *table) run(d time.Duration) {
	for end := t.now.Add(d); t.now.Before(end); t.now = t.now.Add(time.Millisecond) {
		switch step := t.m.Next(t.now, func(*producer.Record) string { return "" }).(type) {
		case Read:
			t.m.Got(t.now, t.read(step))
		case Look:
			t.m.Looked(t.open)
		case Deliver:
			t.deliver(step)
		case Rest:
			t.now = t.now.Add(step.For)
		}
	}
}

func (t *table) read(r Read) Page {
	p := Page{Drawn: t.drawn}
	if !r.Held {
		t.lastRead = r
	}
	for _, u := range t.units {
		if (u.Held != "") != r.Held || u.N <= r.After {
			continue
		}
		if p.More = r.Bytes <= 0; p.More {
			break
		}
		p.Units, r.Bytes = append(p.Units, u), r.Bytes-u.Bytes
		t.passed++
	}
	return p
}

func (t *table) deliver(d Deliver) {
	t.now = t.now.Add(t.commit)
	for _, u := range d.Send {
		if r := t.rejects(u); r.Reason != "" {
			t.aborts++
			t.m.Rejected(t.now, r)
			return
		}
	}
	for _, u := range d.Send {
		t.sent = append(t.sent, u.N)
	}
	t.units = slices.DeleteFunc(t.units, func(u Unit) bool {
		return slices.ContainsFunc(d.Send, func(sent Unit) bool { return sent.N == u.N })
	})
	for _, m := range d.Hold {
		t.marks++
		t.units[slices.IndexFunc(t.units, func(u Unit) bool { return u.IDs[0] == m.IDs[0] })].Held = m.Reason
	}
	t.m.Delivered(t.now)
}

func (t *table) reject(reason string, numbers ...int64) {
	t.rejects = func(u Unit) Rejection {
		if slices.Contains(numbers, u.N) {
			return Rejection{Reason: reason}
		}
		return Rejection{}
	}
}

func TestHalvingFindsARejectedUnitAndOnlyItsKeyWaits(t *testing.T) {
	db := newTable()
	for i := range 512 {
		db.add("orders", uint64(i%100))
	}
	db.reject("too large", 301)
	db.run(50 * time.Millisecond)
	require.Len(t, db.sent, 512-3)
	require.LessOrEqual(t, db.aborts, 11)
	require.Empty(t, db.m.Reasons(db.now), "it may pass")

	db.run(time.Minute)
	require.Equal(t, []string{"too large"}, db.m.Reasons(db.now))
	require.Equal(t, 3, db.marks, "a row is marked once")

	db.reject("")
	db.run(2 * time.Second)
	require.Equal(t, []int64{301, 401, 501}, db.sent[512-3:])
	require.Empty(t, db.m.Reasons(db.now))
}

func TestATopicThatRejectsAllRecordsCostsOneAbortForEachSweep(t *testing.T) {
	db := newTable()
	db.rejects = func(u Unit) Rejection {
		if u.Records[0].Topic == "denied" {
			return Rejection{"no right", "denied", AllRecords}
		}
		return Rejection{}
	}
	for i := range 200 {
		db.add([]string{"orders", "denied"}[i%2], uint64(i))
		db.run(50 * time.Millisecond)
	}
	require.Len(t, db.sent, 100)
	require.Less(t, db.aborts, 20)

	db.reject("")
	db.run(2 * time.Second)
	require.Empty(t, db.units)
}

func TestEachUnitOfAReasonGetsItsAttempt(t *testing.T) {
	db := newTable()
	db.reject("too large", 1, 2, 3)
	for i := range 3 {
		db.add("orders", uint64(i))
	}
	db.run(5 * time.Second)
	db.reject("too large", 1, 3)
	db.run(7 * time.Second)
	require.Equal(t, []int64{2}, db.sent)
}

func TestAKeyFollowsWhenAnOperatorDeletesItsFirstRow(t *testing.T) {
	db := newTable()
	db.reject("too large", 1)
	db.add("orders", 7)
	db.add("orders", 7)
	db.run(5 * time.Second)
	db.units = db.units[1:]
	db.add("orders", 7)
	db.run(2 * time.Second)
	require.Equal(t, []int64{2, 3}, db.sent)
}

func TestManyHeldRowsMakeSweepsRarerAndDelayNoOthers(t *testing.T) {
	db := newTable()
	db.reject("too large", 1)
	for range 5000 {
		db.add("orders", 7)
		db.units[len(db.units)-1].Bytes = 100_000
	}
	db.run(10 * time.Second)
	before := db.passed
	for range 600 {
		db.add("orders", 8)
		db.run(100 * time.Millisecond)
		require.Len(t, db.units, 5000)
	}
	require.Less(t, db.passed-before, 4*5000)
}

func TestMillionsOfHeldKeysHoldNoOthers(t *testing.T) {
	wiretest.LongTest(t)
	const held = 1_200_000
	db := newTable()
	db.reject("missing", 1)
	db.add("refunds", 0)
	for k := range uint64(held) {
		db.units[0].Keys = append(db.units[0].Keys, k)
	}
	db.run(10 * time.Millisecond)
	db.add("refunds", 0)
	db.add("refunds", held-1)
	db.add("orders", held)
	db.run(60 * time.Millisecond)
	require.Equal(t, []int64{4}, db.sent)
	require.Nil(t, db.m.holds.keys.exact, "the memory is bounded")

	db.reject("")
	db.run(2 * time.Second)
	require.Equal(t, []int64{4, 1, 2, 3}, db.sent)
}

func TestAFilterMissesNoKey(t *testing.T) {
	var s keySet
	for k := range uint64(maxExactKeys + 1000) {
		s.add([]uint64{k})
	}
	for k := range uint64(maxExactKeys + 1000) {
		if !s.mayHave(k) {
			t.Fatal("it lacks", k)
		}
	}
	require.False(t, s.blocks(nil), "records without a key have no order")
}

func TestTheNextSweepMendsAMistakeOfTheFilter(t *testing.T) {
	db := newTable()
	db.reject("missing", 1)
	db.add("refunds", 7)
	db.run(5 * time.Second)
	mistaken := &db.m.holds.keys
	mistaken.becomeFilter()
	mistaken.mark(8) // as if other keys had set its bits
	salt := mistaken.salt
	db.add("orders", 8)
	db.run(2 * time.Second)
	require.Equal(t, 2, db.marks)
	require.Equal(t, []int64{2}, db.sent)
	require.NotEqual(t, (&keySet{salt: salt}).bitsOf(8), db.m.holds.keys.bitsOf(8))
}

func TestANewSenderReadsNoHeldRecordBeforeItSends(t *testing.T) {
	db := newTable()
	db.reject("too large", 1)
	for range 5000 {
		db.add("orders", 7)
	}
	db.run(time.Second)
	db.add("orders", 7)
	db.add("orders", 8)
	db.changeSender()
	db.passed = 0
	for len(db.sent) == 0 {
		db.run(time.Millisecond)
	}
	require.Equal(t, []int64{5002}, db.sent)
	require.Equal(t, 2, db.passed)
}

func TestTheFloorWaitsForOpenNumbersAndFallsWithTheSequence(t *testing.T) {
	db := newTable()
	db.drawn, db.open = 1, []string{"the transaction that has drawn 1"}
	db.add("orders", 7)
	db.run(time.Second)
	require.Less(t, db.lastRead.After, int64(1))

	db.open = nil
	db.run(time.Second)
	require.EqualValues(t, 2, db.lastRead.After)

	db.drawn = 0
	db.add("orders", 7)
	db.run(100 * time.Millisecond)
	require.Equal(t, []int64{2, 1}, db.sent)
}

func TestPagesGrowOnlyWhileKafkaIsQuick(t *testing.T) {
	db := newTable()
	for range 1000 {
		db.add("orders", 7)
		db.units[len(db.units)-1].Bytes = 50_000
	}
	db.run(20 * time.Millisecond)
	require.Equal(t, maxBytes, db.lastRead.Bytes)
	db.commit = 25 * time.Second
	db.run(2 * time.Minute)
	require.Equal(t, minBytes, db.lastRead.Bytes)
}

// addRecord adds a unit with a key of its own.
func (t *table) addRecord(r producer.Record) {
	t.add(r.Topic, uint64(t.drawn))
	u := &t.units[len(t.units)-1]
	u.Records[0], u.Bytes = r, len(r.Value)
}

func (t *table) limitSize(most int) {
	t.rejects = func(u Unit) Rejection {
		if u.Bytes > most {
			return Rejection{"too large", "orders", Larger}
		}
		return Rejection{}
	}
}

func TestABurstOfRejectedRecordsCostsFewAborts(t *testing.T) {
	good := producer.Record{Topic: "orders", Key: []byte("k"), Value: make([]byte, 10)}
	for name, bad := range map[string]producer.Record{
		"no key":    {Topic: "orders"},
		"too large": {Topic: "orders", Key: []byte("k"), Value: make([]byte, 101)},
	} {
		db := newTable()
		db.limitSize(100)
		if bad.Key == nil {
			db.rejects = func(u Unit) Rejection {
				return map[bool]Rejection{true: {"invalid", "orders", Keyless}}[u.Records[0].Key == nil]
			}
		}
		for range 200 {
			db.addRecord(bad)
			db.addRecord(good)
		}
		db.run(90 * time.Millisecond)
		require.Len(t, db.sent, 200, name)
		require.LessOrEqual(t, db.aborts, 10, name)

		db.reject("")
		db.run(3 * time.Second)
		require.Empty(t, db.units, name)
	}
}

func TestAnInvalidRecordHoldsNoOthersOfATopicThatTakesRecordsWithoutKeys(t *testing.T) {
	db := newTable()
	db.rejects = func(u Unit) Rejection {
		return map[bool]Rejection{true: {"invalid", "orders", Keyless}}[u.N%10 == 1]
	}
	for range 100 {
		db.addRecord(producer.Record{Topic: "orders"})
		db.run(200 * time.Millisecond)
	}
	require.Len(t, db.sent, 90)
}

func TestARaisedLimitSoonFreesTheUnitsThatFit(t *testing.T) {
	db := newTable()
	db.limitSize(100)
	for i := range 41 {
		db.addRecord(producer.Record{Topic: "orders", Value: make([]byte, 1000-i/40*700)})
	}
	db.run(5 * time.Second)
	db.limitSize(500)
	db.run(3 * time.Second)
	require.Equal(t, []int64{41}, db.sent)
}

func TestTheSearchForManyRejectedUnitsLetsOtherTopicsPass(t *testing.T) {
	db := newTable()
	db.commit = 100 * time.Millisecond
	db.rejects = func(u Unit) Rejection {
		isBad := u.Records[0].Topic == "dated" && u.N%4 > 0
		return map[bool]Rejection{true: {Reason: "bad timestamp", Topic: "dated"}}[isBad]
	}
	for range 200 {
		db.addRecord(producer.Record{Topic: "dated"})
	}
	for i := range 200 {
		if i == 20 {
			db.changeSender()
		}
		db.addRecord(producer.Record{Topic: "orders"})
		for added := db.now; !slices.Contains(db.sent, db.drawn); db.run(time.Millisecond) {
			require.Less(t, db.now.Sub(added), map[bool]time.Duration{true: 2 * time.Second, false: time.Second / 2}[i == 0])
		}
	}
	db.run(time.Minute)
	require.Len(t, db.sent, 200+50)
	require.False(t, slices.ContainsFunc(db.units, func(u Unit) bool { return u.Held != "bad timestamp" }))
}

func TestOnlyALargeSlowUnitGetsTheLongTimeout(t *testing.T) {
	timeout, began := Timeout{Usual: time.Minute}, time.Unix(1e9, 0)
	late, large := began.Add(time.Minute), []Unit{{Bytes: 1}, {Bytes: minBytes + 1}}
	timeout.Took(began, late, []Unit{{Bytes: minBytes}, {Bytes: minBytes}})
	require.False(t, timeout.IsLong(late), "a smaller page helps")
	timeout.Took(began, late.Add(-time.Second), large)
	require.False(t, timeout.IsLong(late))
	timeout.Took(began, late, large)
	require.True(t, timeout.IsLong(late.Add(LongTimeout-time.Second)))
	require.False(t, timeout.IsLong(late.Add(LongTimeout)))
}
