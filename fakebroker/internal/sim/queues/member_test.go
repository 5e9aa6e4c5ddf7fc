//go:build explore

package queues

import (
	"fmt"
	"time"

	machine "github.com/ottla-kafka/ottla/consumer/seam/explore"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sharepartition"
)

// A member has a session with one leader, and one request under way at a time.
type member struct {
	w        *world
	name     string
	leader   *leader
	acquired machine.Loans[struct{}]
	busy     bool
	stalled  time.Time
}

func (w *world) newMember() *member {
	return &member{w: w, name: fmt.Sprint(w.Uint64()), leader: w.leader()}
}

// hangUp ends the session. The leader may never notice.
func (m *member) hangUp() {
	if l := m.leader; !m.w.trouble(2) {
		m.w.send(func() {
			if l.p != nil {
				l.write(l.p.ReleaseAll(m.name), func(bool) {})
			}
		})
	}
	m.leader, m.acquired = m.w.leader(), machine.Loans[struct{}]{}
}

// act acknowledges some records, and sends the next request.
func (m *member) act() {
	w := m.w
	if w.now.Before(m.stalled) {
		return
	}
	for l := range m.acquired.All {
		kind := machine.Accept
		if w.trouble(2) {
			kind = []machine.AnswerKind{machine.Release, machine.Release, machine.Renew, machine.Reject}[w.IntN(4)]
		}
		if w.IntN(3) == 0 && !m.acquired.Answer(w.now, l, kind) {
			m.acquired.End(w.now, l)
		}
	}
	if m.busy {
		return
	}
	if m.leader != w.leader() && w.IntN(4) == 0 {
		m.hangUp()
	}
	said := m.acquired.Renewals()
	if len(said) == 0 {
		said = m.acquired.Answers()
	}
	m.busy = true
	w.send(func() { m.arrive(said) })
}

// arrive is the request at the leader.
func (m *member) arrive(said []machine.Answer) {
	w, l := m.w, m.leader
	reply := func(f func()) {
		if w.trouble(25) {
			f = m.hangUp // the reply is lost
		}
		w.send(func() { m.busy = false; f() })
	}
	switch {
	case l.p == nil:
		reply(m.hangUp)
	case len(said) > 0:
		l.acknowledge(m.name, said, func(ok bool) {
			var until time.Time
			if ok {
				until = w.now.Add(w.settings.Lock)
			}
			reply(func() { m.acquired.Renewed(until) })
		})
	default:
		got := l.fetch(m.name)
		reply(func() { m.borrow(got) })
	}
}

func (m *member) borrow(got []sharepartition.Acquisition) {
	var lot []machine.Loan[struct{}]
	for _, a := range got {
		for o := a.First; o <= a.Last; o++ {
			lot = append(lot, machine.Loan[struct{}]{Offset: o, Until: m.w.now.Add(m.w.settings.Lock)})
		}
	}
	for _, stale := range m.acquired.Add(lot) {
		m.acquired.End(m.w.now, stale)
	}
}
