package streams

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// row is a record of the model, or one that the application has written.
type row struct {
	key   string
	value *value        // nil deletes
	when  time.Duration // in the model, its true time; otherwise when a reader got it
	time  time.Duration // its timestamp

	heldBack time.Duration // how much of when it has waited for another record of its key, which was written first
}

// with returns the row with another value.
func (r row) with(v value) row {
	r.value = &v
	r.heldBack = 0 // the result of an operator is as late as its cause
	return r
}

func (r row) later(d time.Duration) row {
	r.when += d
	r.time += d
	return r
}

// notBefore returns the row when it has waited until then.
func (r row) notBefore(when time.Duration) row {
	wait := max(0, when-r.when)
	r.when += wait
	r.heldBack += wait
	return r
}

// withNewKeys is the model of KeyBy. Two rows of one key keep their order only if they get the same new key. Otherwise
// they may be in different partitions, and each goes at its own time.
func withNewKeys(all []row, by field) (rows []row) {
	type path struct{ from, to string }
	latest := map[path]time.Duration{}
	for _, r := range withoutNulls(all) {
		p := path{r.key, by.of(*r.value)}
		r.key = p.to
		r.when -= r.heldBack
		r.heldBack = 0
		if before, ok := latest[p]; ok && p.from != "" {
			r = r.notBefore(before)
		}
		latest[p] = r.when
		rows = append(rows, r)
	}
	return inTrueOrder(rows)
}

func inTrueOrder(rows []row) []row {
	return slices.SortedStableFunc(slices.Values(rows), func(a, b row) int { return cmp.Compare(a.when, b.when) })
}

func withoutNulls(rows []row) []row {
	return slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return r.value == nil })
}

// perKey applies f to the rows of each key, without nulls, and returns all its results.
func perKey(rows []row, f func(rows []row) []row) []row {
	byKey := map[string][]row{}
	for _, r := range withoutNulls(rows) {
		byKey[r.key] = append(byKey[r.key], r)
	}

	var results []row
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		results = append(results, f(byKey[key])...)
	}
	return inTrueOrder(results)
}

// folded returns each value that an aggregate takes.
func folded(rows []row, add func(a, v value) value) []row {
	return perKey(rows, func(rows []row) (results []row) {
		var a value
		for _, r := range rows {
			a = add(a, *r.value)
			results = append(results, r.with(a))
		}
		return results
	})
}

// interleave goes through the rows of two sides in their true order. The right side wins a tie, as a table does.
func interleave(left, right []row, onLeft, onRight func(row)) {
	for len(left)+len(right) > 0 {
		if len(right) == 0 || (len(left) > 0 && left[0].when < right[0].when) {
			onLeft(left[0])
			left = left[1:]
		} else {
			onRight(right[0])
			right = right[1:]
		}
	}
}

// changeLog collects the changes of a table.
type changeLog struct {
	rows []row
	has  map[string]bool
}

// set changes the row of r's key to v, or deletes it if ok is false. Deleting a missing row is no change.
func (c *changeLog) set(r row, v value, ok bool) {
	if c.has == nil {
		c.has = map[string]bool{}
	}
	switch {
	case ok:
		c.rows = append(c.rows, r.with(v))
	case c.has[r.key]:
		r.value = nil
		c.rows = append(c.rows, r)
	}
	c.has[r.key] = ok
}

// content is the part of a row that is compared.
type content struct {
	key    string
	n, sum int64
}

// content must not be called for a null.
func (r row) content() content { return content{r.key, r.value.N, r.value.Sum} }

// finalRows returns the table that some changes leave.
func finalRows(changes []row) map[string]content {
	final := map[string]content{}
	for _, r := range changes {
		if r.value == nil {
			delete(final, r.key)
		} else {
			final[r.key] = r.content()
		}
	}
	return final
}

// differentRows counts the keys for which two lists of changes leave different rows, and all keys that have a row.
func differentRows(a, b []row) (different, all int) {
	inA, inB := finalRows(a), finalRows(b)
	keys := maps.Clone(inA)
	maps.Copy(keys, inB)
	for key := range keys {
		if inA[key] != inB[key] {
			different++
		}
	}
	return different, len(keys)
}
