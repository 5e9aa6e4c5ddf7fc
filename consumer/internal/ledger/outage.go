package ledger

import "slices"

// manyKeys is how many keys fail without a success in between before the trouble counts as that of all keys.
const manyKeys = 10

// sinceSuccess is what has happened in all partitions since a handler last succeeded.
//
// Many bad records in an idle topic also fail without a success in between. What tells an outage from them is that new
// records get nowhere either. Those may never have a call, because their keys wait already.
type sinceSuccess struct {
	failing []failure // different records, up to manyKeys; only the first record of a key has calls
	stuck   int       // records that have arrived, or have failed for the first time
}

type failure struct {
	in     *Ledger
	offset int64
}

func (s *sinceSuccess) noteFailure(f failure, first bool) {
	if first {
		s.stuck++
	}
	if len(s.failing) < manyKeys && !slices.Contains(s.failing, f) {
		s.failing = append(s.failing, f)
	}
}

// NoteSuccess is called when a handler has succeeded.
func (r *Room) NoteSuccess() { r.since = sinceSuccess{failing: r.since.failing[:0]} }

// NoteArrivals counts records that no former owner of their partition has had.
func (r *Room) NoteArrivals(n int) { r.since.stuck += n }

// AllFail reports whether no key seems to go on, as in an outage that the handler does not recognize.
func (r *Room) AllFail() bool { return len(r.since.failing) == manyKeys && r.since.stuck >= manyKeys }
