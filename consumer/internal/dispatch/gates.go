package dispatch

import (
	"math"
	"slices"
)

// Gates keep each partition from starting a call while its finished records are not committed. The driver makes the
// commits, one at a time: it takes Waiting before a commit, and passes that to Open with the outcome.
type Gates[T any] struct {
	closed []*Partition[T] // not a map: one that has held all partitions stays slow to visit
}

// gate is a partition's state in Gates.
type gate struct {
	startsBefore uint64 // gateOpen, or the first record that waits for the commit
	closings     int    // a commit opens the gate only if it has not been closed again meanwhile
}

const gateOpen = math.MaxUint64

// Closings says how often each waiting partition's gate had been closed when a commit began.
type Closings[T any] map[*Partition[T]]int

// NewGates returns gates without partitions.
func NewGates[T any]() *Gates[T] { return &Gates[T]{} }

// Add gives a new partition its gate, as its StartsBefore. The gate begins closed, because the last commit of an
// earlier queue may have failed. So a commit is due.
func (g *Gates[T]) Add(p *Partition[T]) {
	p.gate = gate{startsBefore: gateOpen}
	p.StartsBefore = func() uint64 { return p.gate.startsBefore }
	g.Close(p, 0)
}

// Close keeps the records of a partition from starting until the next commit. seq is the first one that is not
// finished. It reports whether the gate was open, so that the driver does not know yet that a commit is due.
func (g *Gates[T]) Close(p *Partition[T], seq uint64) (wasOpen bool) {
	p.gate.closings++
	if p.gate.startsBefore != gateOpen {
		return false
	}
	p.gate.startsBefore = seq
	g.closed = append(g.closed, p)
	return true
}

// Waiting returns the partitions that wait for a commit. It forgets those that are no longer active.
func (g *Gates[T]) Waiting(active func(Claim) bool) Closings[T] {
	g.closed = slices.DeleteFunc(g.closed, func(p *Partition[T]) bool { return !active(p.Claim) })
	closings := make(Closings[T], len(g.closed))
	for _, p := range g.closed {
		closings[p] = p.gate.closings
	}
	return closings
}

// Open takes the outcome of a commit that began after those closings, and reports whether it has succeeded for one of
// the partitions. Call Queue.Readmit afterwards.
func (g *Gates[T]) Open(closings Closings[T], committed func(Claim) bool) (some bool) {
	for p, n := range closings {
		if !committed(p.Claim) {
			continue
		}
		some = true
		if p.gate.closings == n {
			p.gate.startsBefore = gateOpen
		}
	}
	g.closed = slices.DeleteFunc(g.closed, func(p *Partition[T]) bool { return p.gate.startsBefore == gateOpen })
	return some
}
