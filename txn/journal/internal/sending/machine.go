// Package sending decides what the sender of an outbox does next: which rows it reads, sends and holds. It does no I/O.
// A Machine lasts for one transactional session, and begins when the database has applied all receipts.
package sending

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/producer"
)

// ID names a row for good. No two rows have the same, even in different copies of a database.
type ID [16]byte

// Unit is the rows of one database transaction. They go into one Kafka transaction, or wait together.
type Unit struct {
	N       int64 // its place in the order of commits
	IDs     []ID
	Keys    []uint64 // hashes of topic and key
	Records []producer.Record
	Bytes   int
	Held    string // the reason that the table has; empty if it is not held
	Flaw    string // why it cannot be sent as it is: it is damaged, or Kafka has just rejected it
}

// Step is a Read, Look, Deliver or Rest.
type Step interface{ step() }

// Read asks for a Page of the first units above After. It needs whole units, and ends with the one that exceeds a limit.
type Read struct {
	Held        bool // the held units, in place of the others
	After       int64
	Rows, Bytes int
}

// Page is the result of a Read, from one snapshot.
type Page struct {
	Units []Unit
	More  bool  // the limits have left units out
	Drawn int64 // the last number that the database has issued; 0 if a low number can never commit after a high one
}

// Look asks for the open database transactions that have drawn a number. Its result goes to Looked.
type Look struct{}

// Deliver asks to commit Send in Kafka. One statement then deletes those rows and marks Hold. The result goes to
// Delivered or Rejected.
type Deliver struct {
	Send []Unit
	Hold []Mark
}

// Mark is the reason that some rows are held for.
type Mark struct {
	IDs    []ID
	Reason string
}

// Rest asks to wait. If Wakes is set, a new row of this process ends the wait, and the driver calls Woken.
type Rest struct {
	For   time.Duration
	Wakes bool
}

func (Read) step()    {}
func (Look) step()    {}
func (Deliver) step() {}
func (Rest) step()    {}

// Absent returns why the metadata has no place for a record, or "".
type Absent func(*producer.Record) string

const (
	// MinPoll and MaxPoll bound the time between two reads that find nothing.
	MinPoll, MaxPoll = 4 * time.Millisecond, 50 * time.Millisecond
	// maxGather bounds the wait for the next rows of callers that were just released. Without it, they would miss the
	// next Kafka transaction, and each call would wait for two.
	maxGather = 10 * time.Millisecond

	// maxAborts is enough to find one unit. A pause without any ends the count.
	maxAborts, searchPause = 10, 10 * time.Second

	// MaxRows is the limit of a page.
	MaxRows = 10_000
	// A session begins with small pages. Under a quota, a large one could outlast the transaction's timeout each time.
	minBytes, maxBytes = 64 << 10, 4 << 20
	quick, slow        = 5 * time.Second, 20 * time.Second // a delivery that lets pages grow; shrink
)

// Machine is the state of one session's sender.
type Machine struct {
	floor floor
	holds holds
	bytes int           // the limit of the next page
	poll  time.Duration // the next wait, if there are no rows
	rest  Rest          // is due before the next read

	read  Read      // the latest
	page  Page      // its result
	todo  []Unit    // what is left of the page
	plan  plan      // of the latest Deliver
	began time.Time // that Deliver

	// So many of the next units to send include one that Kafka rejects; 0 if none is known. It is for the page, or for the sweep.
	among, amongHeld int
	aborts           int       // of units that were not held, with no long pause between them
	aborted          time.Time // the latest of those
}

// plan is what a Deliver does with the first units of the page. It counts only once it has succeeded.
type plan struct {
	units int // that it sends or keeps
	send  []int
	keep  []verdict
}

// verdict is why the unit with this index in todo stays in the table.
type verdict struct {
	at     int
	reason string
}

// New returns the machine of a new session. The driver calls Held for all held rows before the first Next.
func New() *Machine {
	// As if held units had had their turn: the first read is for the others.
	return &Machine{floor: newFloor(), holds: newHolds(), bytes: minBytes, poll: MinPoll, read: Read{Held: true}}
}

// Held reports the keys of a row that an earlier session has held. The other rows need only those, and not its records.
func (m *Machine) Held(keys []uint64) { m.holds.keys.add(keys) }

// Next returns the next step. The driver reports its result before it asks again.
func (m *Machine) Next(now time.Time, absent Absent) Step {
	for len(m.todo) > 0 {
		if d := m.decide(absent); len(d.Send)+len(d.Hold) > 0 {
			m.began = now
			return d
		}
		m.advance(now) // the table has all these verdicts already
	}
	if rest := m.rest; rest.For > 0 {
		m.rest = Rest{}
		return rest
	}

	othersHadTurn := !m.read.Held
	if after, due := m.holds.nextPage(now, othersHadTurn); due {
		m.read = Read{Held: true, After: after, Rows: MaxRows, Bytes: m.bytes}
		return m.read
	}
	if m.floor.needsLook(now) {
		return Look{}
	}
	m.read = Read{After: m.floor.from(now), Rows: MaxRows, Bytes: m.bytes}
	return m.read
}

// Looked reports the result of a Look.
func (m *Machine) Looked(open []string) { m.floor.looked(open) }

// Woken reports that this process has a new row, or is about to commit one.
func (m *Machine) Woken() { m.poll = MinPoll }

// Got reports the result of a Read.
func (m *Machine) Got(now time.Time, p Page) {
	if !m.read.Held && !m.floor.admits(p) {
		return
	}
	m.page, m.todo = p, p.Units
	m.among = 0
	if len(p.Units) == 0 {
		m.endPage(now)
	}
}

// decide plans the first units that are left. It ends where a unit must go into another Kafka transaction.
func (m *Machine) decide(absent Absent) (d Deliver) {
	most := len(m.todo)
	if among := *m.search(); among > 0 {
		most = max(among/2, 1)
	}
	m.plan = plan{}
	kept := &keySet{}
	for i := range m.todo {
		u := &m.todo[i]
		reason, isProbe := m.holds.judge(u, m.read.Held, kept, absent)
		isFull := len(d.Send) >= most || (isProbe && len(d.Send) > 0)
		if reason == "" && isFull {
			break
		}
		m.plan.units++
		if reason != "" {
			kept.add(u.Keys)
			m.plan.keep = append(m.plan.keep, verdict{i, reason})
			if reason != u.Held {
				d.Hold = append(d.Hold, Mark{u.IDs, reason})
			}
			continue
		}
		m.plan.send, d.Send = append(m.plan.send, i), append(d.Send, *u)
		if isProbe {
			break
		}
	}
	return d
}

// Delivered reports that Kafka and the database have done a Deliver.
func (m *Machine) Delivered(now time.Time) {
	took := now.Sub(m.began)
	switch {
	case took > slow:
		m.bytes = max(m.bytes/4, minBytes)
	case took < quick && m.page.More:
		m.bytes = min(m.bytes*4, maxBytes)
	}
	if len(m.plan.send) > 1 && !m.page.More {
		m.rest = Rest{For: min(took, maxGather)}
	}
	m.advance(now)
}

// Rejected reports that Kafka has aborted a Deliver because of one of its records.
//
// Halving finds the unit, and all other rows wait meanwhile. So if rejections keep coming, the search moves to the sweep,
// which lets the other rows pass after each abort.
func (m *Machine) Rejected(now time.Time, r Rejection) {
	if now.Sub(m.aborted) > searchPause {
		m.aborts = 0
	}
	if !m.read.Held {
		m.aborts, m.aborted = m.aborts+1, now
	}
	isNews, left := m.holds.topics.deny(r), 0
	switch {
	case len(m.plan.send) == 1:
		u := &m.todo[m.plan.send[0]]
		u.Flaw, left = r.Reason, m.plan.units
		*m.search() = 0
		m.holds.topics.learn(u, r)
		m.holds.rejected(u)
	case isNews:
	case !m.read.Held && m.aborts > maxAborts && r.Topic != "":
		m.suspect(r.Topic)
	default:
		*m.search() = len(m.plan.send)
	}

	if m.read.Held {
		m.todo, m.page.More = m.todo[:left], true
		if left > 0 { // rejected units come in runs, so the next ones go alone
			m.amongHeld = 3
		}
	}
}

// search returns the state of the halving for the current page.
func (m *Machine) search() *int {
	if m.read.Held {
		return &m.amongHeld
	}
	return &m.among
}

// suspect leaves the page's units with a record for the topic to the sweep.
func (m *Machine) suspect(topic string) {
	m.among = 0
	for i := range m.todo {
		u := &m.todo[i]
		if u.Flaw == "" && slices.ContainsFunc(u.Records, func(r producer.Record) bool { return r.Topic == topic }) {
			u.Flaw = Suspect
		}
	}
}

func (m *Machine) advance(now time.Time) {
	for _, at := range m.plan.send {
		m.holds.sent(&m.todo[at])
	}
	for _, v := range m.plan.keep {
		m.holds.keep(now, &m.todo[v.at], v.reason, m.read.Held)
	}
	*m.search() = max(*m.search()-len(m.plan.send), 0)
	if m.read.Held {
		m.holds.sweep.after = m.todo[m.plan.units-1].N
	}
	m.todo = m.todo[m.plan.units:]
	if len(m.todo) == 0 {
		m.endPage(now)
	}
}

// endPage follows when each unit of the page is sent or held.
func (m *Machine) endPage(now time.Time) {
	p := m.page
	m.page, m.todo = Page{}, nil
	switch {
	case m.read.Held:
		if !p.More {
			m.holds.endSweep(now)
		}
		return
	case len(p.Units) > 0:
		m.poll = MinPoll
	case !m.holds.isSweeping():
		m.rest = Rest{For: m.poll, Wakes: true}
		m.poll = min(m.poll*9/8, MaxPoll)
	}
	m.floor.passed(p)
}

// Reasons returns why rows have been held for more than a moment, in a fixed order.
func (m *Machine) Reasons(now time.Time) []string { return m.holds.lasting(now) }
