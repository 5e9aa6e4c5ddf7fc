package sending

import (
	"math"
	"slices"
	"time"
)

// Bottom is below the number of each row.
const Bottom = math.MinInt64

const (
	lookEvery = 100 * time.Millisecond
	// fullReadEvery is how soon a row is found that something other than a commit has put below the floor.
	fullReadEvery = 10 * time.Second
)

// floor lets reads skip the deleted rows that vacuum may not remove yet. No row ever waits for it.
//
// A transaction that has drawn a number holds a lock on the sequence. So once those that held it after n was drawn have
// ended, no number up to n can appear. Other long transactions do not matter.
type floor struct {
	n     int64 // all rows up to it are sent or held
	safe  int64 // no open transaction has a number up to it
	drawn int64 // of the latest page

	next     int64    // becomes safe when waitsFor have ended; 0 if there is none
	waitsFor []string // transactions

	lookedAt, fullReadAt time.Time
}

func newFloor() floor { return floor{n: Bottom} }

func (f *floor) needsLook(now time.Time) bool {
	if f.drawn <= f.safe || now.Sub(f.lookedAt) < lookEvery {
		return false
	}
	f.lookedAt = now
	return true
}

func (f *floor) looked(open []string) {
	if f.next == 0 {
		f.next, f.waitsFor = f.drawn, open
	}
	if !slices.ContainsFunc(f.waitsFor, func(t string) bool { return slices.Contains(open, t) }) {
		f.safe, f.next = f.next, 0
	}
}

// from returns the number above which the next read begins.
func (f *floor) from(now time.Time) int64 {
	if now.Sub(f.fullReadAt) >= fullReadEvery {
		f.n, f.fullReadAt = Bottom, now
	}
	return f.n
}

// admits is false if someone has reset the sequence. The page may then lack rows with new, low numbers.
func (f *floor) admits(p Page) bool {
	if p.Drawn < f.drawn {
		*f = newFloor()
		return false
	}
	f.drawn = p.Drawn
	return true
}

// passed notes that all units of the page are sent or held.
func (f *floor) passed(p Page) {
	f.n = f.safe
	if p.More {
		f.n = min(f.n, p.Units[len(p.Units)-1].N)
	}
}
