package claims

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/internal/output"
	"github.com/ottla-kafka/ottla/producer"
)

// Held drives the output.Partition of one claim. Output belongs to its claim, so it never meets the offsets of a later
// claim of the same partition.
//
// Its mutex comes after those of the group and the pump. It has one of its own because a streak finishes records
// without the pump's.
type Held struct {
	sender *sender

	mu      sync.Mutex
	state   output.Partition
	counted output.Use // its part of the sums of output.Limit
	charged int64      // its part of the client's memory budget
	wait    rejectedWait

	// Group.mu protects these.
	servedIn uint64 // the number of the last transaction that has taken its output
	sent     int64  // the offset of the last transaction, whatever its outcome; -1 if none
}

// newHeld begins the output of a claim. g.mu is held.
func newHeld(s *sender, cl *Claim) *Held {
	if list := cl.inherited.List(); list != nil && !list.Transactional {
		cl.ignoreList(0, errWithoutOutput)
	}
	s.partitions.Add(1)
	h := &Held{sender: s, sent: -1}
	start := output.Start{List: cl.inherited.List(), Seals: s.SetsAside}
	start.Refused = cl.restarted != nil && cl.restarted.listRefusedFor == s
	h.state.Begin(start)
	return h
}

// Finished takes the output of a record, which may be nil. unfinished is as for output.Partition.Advance. The caller
// holds the lock under which it has moved the frontier, so no commit sees one without the other.
func (h *Held) Finished(now time.Time, seq uint64, o *output.Output, unfinished uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if o != nil {
		h.state.Add(now, seq, o)
	}
	h.state.Advance(unfinished)
	h.changed()
}

// FinishInStreak calls next, which finishes the current record of a streak and starts another. If that works, it copies
// the record's output in the same step. It returns false, and does neither, if the streak has to end.
func (h *Held) FinishInStreak(o *output.Output, next func() bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.state.StartsBefore(h.sender.limit()) != output.All || h.state.Refused() || !next() {
		return false
	}
	if o != nil {
		h.state.Append(o)
	}
	if h.state.Use() != h.counted { // most output is merged into memory that is counted already
		h.changed()
	}
	return true
}

// StartsBefore is output.Partition.StartsBefore.
func (h *Held) StartsBefore() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.state.StartsBefore(h.sender.limit())
}

// AheadSince is output.Partition.AheadSince.
func (h *Held) AheadSince() time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.state.AheadSince()
}

// DropAhead is output.Partition.DropAhead.
func (h *Held) DropAhead() {
	h.update(func(p *output.Partition) { Discard(p.DropAhead()...) })
}

func (h *Held) dropAll() {
	h.update(func(p *output.Partition) {
		Discard(p.DropAll()...)
		h.wait = rejectedWait{}
	})
}

// update calls f under the lock.
func (h *Held) update(f func(*output.Partition)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f(&h.state)
	h.changed()
}

func (h *Held) readied() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.state.Readied()
}

// awaitsCommit reports whether output is ready, or in the open transaction.
func (h *Held) awaitsCommit() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.state.Use().Ready > 0
}

// changed accounts for the memory, and wakes the sender. h.mu is held.
func (h *Held) changed() {
	s, use := h.sender, h.state.Use()
	grown := use.Due > h.counted.Due || (s.SetsAside && use.Ahead > h.counted.Ahead)
	s.ready.Add(use.Due - h.counted.Due)
	s.held.Add(use.Total() - h.counted.Total())
	h.counted = use

	limit := s.limit()
	if s.budget > 0 {
		// It counts as fetched, so the producer keeps the quarter of the budget that the commit needs. What running calls
		// have added beyond the limit does not count, or stuck records could stop the fetches of all partitions.
		charge := min(use.Total(), h.charged+max(limit.Bytes-s.charged.Load(), 0))
		s.charged.Add(charge - h.charged)
		s.g.Config.Driver.ChargeAside(charge - h.charged)
		h.charged = charge
	}

	if h.state.Urgent(limit) {
		signal(s.urgent)
	} else if grown {
		signal(s.wake)
	}
}

var errDropped = fmt.Errorf("%w: the output of a handler call was dropped before a transaction has committed it",
	producer.ErrNotWritten)

// Discard notifies the observers of output that will not be committed. It does not block.
func Discard(list ...*output.Output) { discard(errDropped, list...) }

func discard(why error, list ...*output.Output) {
	if slices.ContainsFunc(list, isObserved) {
		go notify(slices.Clone(list), why) // ends with the interceptors, which must not block
	}
}

func isObserved(o *output.Output) bool { return o != nil && o.Observers != nil }

// notify passes the outcome of output to its observers. They are the application's code, so no lock is held.
func notify(list []*output.Output, err error) {
	if !slices.ContainsFunc(list, isObserved) {
		return
	}
	goroutine.Isolate(func() {
		for _, o := range list {
			if isObserved(o) {
				notifyOne(o, err)
			}
		}
	})
}

func notifyOne(o *output.Output, err error) {
	for i, end := range o.Observers.Ends {
		var ack producer.Ack
		if err == nil {
			ack = o.Observers.Acks[i]
		}
		end(ack, err)
	}
	if report := o.Observers.Committed; report != nil && err == nil {
		report()
	}
}
