package order

import "slices"

// Times has the event times of the records that wait in a Partition, in rising order. Unlike the heads of the queues, it
// also shows a record that waits after a later one of its key. The zero value is ready for use.
type Times struct {
	punctual []int64 // of the records that have entered within their wait
	others   []int64 // a record of a backlog is among these, because only its fetch says when it has entered
}

// Earliest returns the lowest time of the records that were punctual, or whose time is at least from. It is Never if
// there is none.
func (t *Times) Earliest(from int64) int64 {
	earliest := int64(Never)
	if len(t.punctual) > 0 {
		earliest = t.punctual[0]
	}
	if i, _ := slices.BinarySearch(t.others, from); i < len(t.others) {
		earliest = min(earliest, t.others[i])
	}
	return earliest
}

// listOf returns the list that has the time of an entry. It is nil if t is, or if the entry has no valid time.
func (t *Times) listOf(e *Entry) *[]int64 {
	switch {
	case t == nil || e.own.Time < 0:
		return nil
	case e.punctual:
		return &t.punctual
	}
	return &t.others
}

func (t *Times) add(e *Entry) {
	list := t.listOf(e)
	if list == nil {
		return
	}
	i := len(*list)
	if i > 0 && (*list)[i-1] > e.own.Time { // most records come in order, and need no search
		i, _ = slices.BinarySearch(*list, e.own.Time+1)
	}
	*list = slices.Insert(*list, i, e.own.Time)
}

func (t *Times) remove(e *Entry) {
	list := t.listOf(e)
	if list == nil {
		return
	}
	// Records go from near the start, so the times before this one are the fewer to move.
	i := 0
	if (*list)[0] != e.own.Time {
		i, _ = slices.BinarySearch(*list, e.own.Time)
	}
	copy((*list)[1:i+1], *list)
	*list = (*list)[1:]
}

func (t *Times) clear() {
	if t != nil {
		*t = Times{}
	}
}
