package run

import (
	"errors"
	"maps"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// search finds the item that keeps a transaction from being committed. After each such failure, the work is done again
// in transactions of half as many items.
type search struct {
	limit int // items in a transaction; zero while there is no search
	// suspects counts the items of the last failed transaction that are not committed yet. Other items come in between.
	suspects map[machine.Origin]int
	until    int64 // see searchTimeout
}

// searchTimeout is how long a search waits for its next suspect, in milliseconds. That one's task may have moved, or
// wait for another system, and small transactions slow all others.
const searchTimeout = 30_000

// narrow begins or continues the search, after the open transaction has failed.
func (w *worker) narrow() {
	w.search = search{limit: max(w.items()/2, 1), suspects: w.origins(), until: clock() + searchTimeout}
}

// acquit takes the items of a committed transaction from the suspects.
func (s *search) acquit(committed map[machine.Origin]int, now int64) {
	for origin, n := range committed {
		left, suspected := s.suspects[origin]
		if suspected {
			s.suspects[origin], s.until = left-n, now+searchTimeout
		}
	}
	maps.DeleteFunc(s.suspects, func(_ machine.Origin, left int) bool { return left <= 0 })
	if len(s.suspects) == 0 || now > s.until {
		*s = search{}
	}
}

// origins counts the items of the open transaction.
func (w *worker) origins() map[machine.Origin]int {
	counts := map[machine.Origin]int{}
	for _, t := range w.tasks {
		if t.core != nil {
			t.core.CountItems(counts)
		}
	}
	return counts
}

// items returns how many the open transaction has.
func (w *worker) items() (n int) {
	for _, t := range w.tasks {
		if t.core != nil {
			n += t.core.Items
		}
	}
	return n
}

// isFull reports whether a search allows no more items in the open transaction.
func (w *worker) isFull() bool { return w.search.limit > 0 && w.items() >= w.search.limit }

// isRefusal reports whether an error is about the content of some record that was written.
func isRefusal(err error) bool {
	is := func(target error) bool { return errors.Is(err, target) }
	tooLarge := is(producer.ErrRecordTooLarge) || is(errcode.MessageTooLarge) || is(errcode.RecordListTooLarge)
	return tooLarge || is(errcode.InvalidRecord) || is(errcode.InvalidTimestamp)
}

// trace takes the next step to the item that a refusal is about. The caller aborts the transaction. If the item is
// found and ends the application, trace returns its task and its failure.
func (w *worker) trace(refusal error) (number int32, final *machine.Failure) {
	w.narrow()
	if w.items() > 1 {
		return 0, nil
	}
	for _, t := range w.tasks {
		if t.core == nil || t.core.Items == 0 {
			continue
		}
		if f := t.core.Blame(refusal); !f.Diverted && !f.Retried {
			return t.number, f
		}
	}
	return 0, nil
}
