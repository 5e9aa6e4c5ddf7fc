package sharepartition

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A record is the naive model of one offset. It says what may happen, and nothing about ranges.
type record struct {
	state  State
	count  int16
	owner  string
	until  time.Time
	write  uint64
	to     State
	exists bool
}

// model is a share partition with one struct for each offset.
type model struct {
	t        *testing.T
	r        *rand.Rand
	seed     uint64
	p        *Partition
	now      time.Time
	log      []Span // batches; there may be gaps
	records  []record
	start    int64
	writes   []*Write
	reported map[int64]record // what the coordinator knows
}

// TestPartitionIsLikeOffsetByOffset compares a Partition with a per-offset model after each random step. Members fetch,
// acknowledge, leave and time out; coordinator writes fail; the log start advances. The invariants:
//
//	S1  at most one member holds an offset at a time
//	S2  each delivery is counted, and the count never exceeds the limit
//	S3  a finished record stays finished
//	S4  the start offset never decreases
//	S6  each record is finished, acquired or available
func TestPartitionIsLikeOffsetByOffset(t *testing.T) {
	const each = 300 // steps
	for _, seed := range wiretest.Seeds(t, 20) {
		m := &model{t: t, r: rand.New(rand.NewPCG(seed, 7)), seed: seed, now: time.UnixMilli(0), reported: make(map[int64]record)}
		s := Settings{Lock: 10 * time.Second, Limit: int16(2 + m.r.IntN(6)), MaxLocks: 20 + m.r.Int64N(60), Renewal: m.r.IntN(4) > 0, DeadLetters: m.r.IntN(3) == 0}
		m.p, _ = New(s, 0, nil)
		for range each {
			m.step()
			m.compare()
			if t.Failed() {
				return
			}
		}
	}
}

func (m *model) step() {
	member := string(rune('a' + m.r.IntN(3)))
	switch m.r.IntN(12) {
	case 0, 1:
		m.produce()
	case 2, 3, 4:
		m.acquire(member)
	case 5, 6, 7:
		m.acknowledge(member)
	case 8, 9:
		m.written()
	case 10:
		m.now = m.now.Add(time.Duration(m.r.IntN(8)) * time.Second)
		m.expire()
	default:
		switch m.r.IntN(4) {
		case 0:
			m.release(member)
		case 1:
			m.moveStart()
		}
	}
}

func (m *model) produce() {
	first := int64(len(m.records))
	n := 1 + m.r.Int64N(12)
	hole := m.r.IntN(8) == 0 // compaction has left nothing of it
	for range n {
		m.records = append(m.records, record{exists: !hole})
	}
	if !hole {
		m.log = append(m.log, Span{first, first + n - 1})
	}
}

func (m *model) acquire(member string) {
	next := m.p.Next()
	f := Fetch{Member: member, Offset: next, MaxRecords: 1 + m.r.Int64N(30), Exact: m.r.IntN(2) == 0, BatchSize: 1 + m.r.Int64N(20)}
	for _, s := range m.log {
		if s.Last >= next && len(f.Log) < 4 {
			f.Log = append(f.Log, s)
		}
	}
	if len(f.Log) == 0 {
		return
	}
	var total int64
	got := m.p.Acquire(m.now, f)
	for i, a := range got {
		m.true(a.First <= a.Last && (i == 0 || got[i-1].Last < a.First), "%v is in order", got)
		total += a.Last - a.First + 1
		for o := a.First; o <= a.Last; o++ {
			r := &m.records[o]
			m.true(o >= m.start && r.state == Available && r.write == 0, "S1: %d is free and not %+v", o, *r)
			r.count++
			m.true(r.count == a.Count && r.count <= m.p.Limit, "S2: delivery %d of %d, limit %d, said to be %d", r.count, o, m.p.Limit, a.Count)
			r.state, r.owner, r.until = Acquired, member, m.now.Add(m.p.Lock)
		}
	}
	if f.Exact {
		m.true(total <= f.MaxRecords, "%d records of at most %d", total, f.MaxRecords)
	}
	if !m.p.Full() && next == f.Log[0].First && len(got) == 0 {
		m.true(false, "nothing for %+v", f)
	}
	for o := next; o < min(f.Log[0].First, m.p.end); o++ { // read over
		if r := &m.records[o]; r.state == Available && r.write == 0 {
			r.state = Archived
		}
	}
}

func (m *model) acknowledge(member string) {
	var acks []Acknowledgement
	at := m.start - 2 + m.r.Int64N(6)
	for range 1 + m.r.IntN(3) {
		at = max(0, at)
		n := 1 + m.r.Int64N(8)
		a := Acknowledgement{Span: Span{at, at + n - 1}}
		kinds := 1
		if m.r.IntN(2) == 0 {
			kinds = int(n)
		}
		for range kinds {
			a.Kinds = append(a.Kinds, []int8{Accept, Accept, Accept, Release, Reject, Gap, Renew}[m.r.IntN(7)])
		}
		acks = append(acks, a)
		at += n + m.r.Int64N(3)
	}
	// A member may acknowledge only its own records. One other record fails the whole request.
	allowed, unclear := true, false
	type change struct {
		r    *record
		kind int8
	}
	var changes []change
	for _, a := range acks {
		for i := range a.Last - a.First + 1 {
			o, kind := a.First+i, a.Kinds[0]
			if len(a.Kinds) > 1 {
				kind = a.Kinds[i]
			}
			if o < m.start {
				continue
			}
			if o >= m.p.end {
				allowed = false
				continue
			}
			r := &m.records[o]
			if !r.exists && r.count == 0 {
				unclear = true // never acquired: rejected, or ignored if it is in no batch
				continue
			}
			allowed = allowed && r.state == Acquired && r.write == 0 && r.owner == member && (kind != Renew || m.p.Renewal)
			changes = append(changes, change{r, kind})
		}
	}
	w, code := m.p.Acknowledge(m.now, member, acks)
	if unclear && code != errcode.None {
		allowed = false
	}
	m.true((code == errcode.None) == allowed, "%s for %v of %s, allowed %v", code, acks, member, allowed)
	if !allowed {
		// Renewals before the bad one have counted.
		for _, a := range m.p.Ranges() {
			for o := a.First; o <= a.Last; o++ {
				if a.State == Acquired {
					m.records[o].until = a.Until
				}
			}
		}
		return
	}
	for _, c := range changes {
		if c.kind == Renew {
			c.r.until = m.now.Add(m.p.Lock)
			continue
		}
		m.true(w != nil, "%v have to be written", acks)
		c.r.write, c.r.to = w.ID, m.nextState(c.kind, c.r.count)
	}
	m.sent(w)
}

func (m *model) nextState(kind int8, count int16) State {
	if kind == Accept {
		return Acknowledged
	}
	if kind == Release && count < m.p.Limit {
		return Available
	}
	if kind != Gap && m.p.DeadLetters {
		return Archiving
	}
	return Archived
}

func (m *model) sent(w *Write) {
	if w == nil {
		return
	}
	m.true(w.Start == m.p.start, "start %d and not %d", w.Start, m.p.start)
	m.writes = append(m.writes, w)
}

// written completes the coordinator's writes, in any order.
func (m *model) written() {
	if len(m.writes) == 0 {
		return
	}
	i := m.r.IntN(len(m.writes))
	w := m.writes[i]
	m.writes = append(m.writes[:i], m.writes[i+1:]...)
	ok := m.r.IntN(4) > 0
	for o := range m.records {
		if r := &m.records[o]; w.ID != 0 && r.write == w.ID {
			if r.write = 0; ok {
				*r = record{state: r.to, count: r.count, exists: r.exists}
			}
		}
	}
	for _, d := range m.p.Written(w, ok) {
		for o := d.First; o <= d.Last; o++ {
			m.true(m.records[o].state == Archiving, "%d has a dead letter", o)
			m.records[o].state = Archived
		}
		m.sent(m.p.DeadLetterWritten(d))
	}
}

func (m *model) expire() {
	for o := m.start; o < int64(len(m.records)); o++ {
		if r := &m.records[o]; r.state == Acquired && r.write == 0 && !r.until.After(m.now) {
			*r = record{state: m.nextState(Release, r.count), count: r.count, exists: r.exists}
		}
	}
	writes, dead := m.p.Expire(m.now)
	m.true(len(writes) <= maxUpdates, "%d updates at once", len(writes))
	for _, w := range writes {
		m.sent(w)
	}
	for _, d := range dead {
		for o := d.First; o <= d.Last; o++ {
			m.records[o].state = Archived
		}
		m.sent(m.p.DeadLetterWritten(d))
	}
	next := m.p.Deadline()
	m.true(next.IsZero() || next.After(m.now), "no lock has ended")
}

func (m *model) release(member string) {
	w := m.p.ReleaseAll(member)
	for o := m.start; o < int64(len(m.records)); o++ {
		if r := &m.records[o]; r.state == Acquired && r.write == 0 && r.owner == member {
			m.true(w != nil, "%d has to be written", o)
			r.write, r.to = w.ID, m.nextState(Release, r.count)
		}
	}
	m.sent(w)
}

func (m *model) moveStart() {
	to := m.start + m.r.Int64N(10)
	if to > int64(len(m.records)) {
		return
	}
	m.p.MoveStart(to)
	for o := range to {
		m.records[o] = record{state: Archived}
	}
	m.true(m.p.start >= to, "start %d, the log's %d", m.p.start, to)
}

func (m *model) compare() {
	m.true(m.p.start >= m.start, "S4: start %d, and not before %d", m.p.start, m.start)
	for o := m.start; o < m.p.start; o++ {
		r := m.records[o]
		m.true(r.write == 0 && r.state.final() || !r.exists && r.count == 0, "S6: %d is %+v and below the start", o, r)
	}
	m.start = m.p.start
	at := m.start
	for _, a := range m.p.Ranges() {
		for o := at; o < a.First; o++ {
			m.true(!m.records[o].exists, "S6: %d is forgotten", o)
		}
		for o := max(a.First, m.start); o <= a.Last; o++ {
			r := m.records[o]
			m.true(r.state == a.State && r.count == a.Count && r.owner == a.Member && r.until.Equal(a.Until), "%d is %+v and not %+v", o, a, r)
		}
		at = a.Last + 1
	}
	m.true(max(at, m.start) == m.p.end, "ranges end at %d, the partition at %d", at, m.p.end)
}

func (m *model) true(is bool, format string, args ...any) {
	if !is {
		require.Fail(m.t, fmt.Sprintf("seed %d: ", m.seed)+fmt.Sprintf(format, args...))
	}
}
