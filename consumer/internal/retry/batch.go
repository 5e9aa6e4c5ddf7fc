package retry

import (
	"errors"
	"fmt"
	"slices"
)

// ErrNotTried marks a record of a batch that the handler has left out.
var ErrNotTried = errors.New("the record was not tried")

// Split returns one Failure for each of n records if err is a List, which has errors by index, or wraps one.
// Otherwise it returns nil. A List that is joined with other errors does not count: those may be about the records that
// it leaves out. Nor does one in which no record was tried.
func Split[List ~map[int]error](err error, n int) ([]Failure, error) {
	outer := Classify(err)
	for wrapped := false; err != nil; err, wrapped = errors.Unwrap(err), true {
		list, ok := any(err).(List)
		if !ok || (wrapped && len(list) == 0) {
			continue
		}
		each := make([]Failure, n)
		for i, err := range list {
			if i < 0 || i >= n {
				return nil, fmt.Errorf("BatchErrors has the index %d, but the batch has %d records: "+
					"use indexes of the slice, not offsets", i, n)
			}
			if f := Classify(err); err != nil {
				f.Down = f.Down || outer.Down
				f.Permanent = (f.Permanent || outer.Permanent) && !f.Down
				f.Delay = max(f.Delay, outer.Delay)
				each[i] = f
			}
		}
		if n > 0 && !slices.ContainsFunc(each, func(f Failure) bool { return !errors.Is(f.Err, ErrNotTried) || f.Down }) {
			return nil, nil // without an attempt that counts, the same call would be repeated for ever
		}
		return each, nil
	}
	return nil, nil
}

// Realign converts the result of Split from the order in which the handler has left its batch to the order in which it
// got it. given and left return comparable values that identify the record at an index, before and after the call.
func Realign(each []Failure, given, left func(i int) any) ([]Failure, error) {
	places := make(map[any][]int, len(each)) // a retry topic may have a record twice
	for i := range each {
		places[given(i)] = append(places[given(i)], i)
	}
	moved := false
	for i := range each {
		at := places[left(i)]
		moved = moved || (at != nil && !slices.Contains(at, i))
	}
	if !moved { // the handler may still have overwritten records
		return each, nil
	}
	aligned := make([]Failure, len(each))
	for i, f := range each {
		if f.Err == nil {
			continue
		}
		at := places[left(i)]
		if at == nil {
			return nil, fmt.Errorf("BatchErrors has the index %d, but the handler has reordered the batch and left "+
				"none of its records there: keep Topic, Partition and Offset of failed records", i)
		}
		for _, j := range at {
			aligned[j] = f
		}
	}
	return aligned, nil
}
