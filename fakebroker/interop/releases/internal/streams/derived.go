package streams

import "slices"

// taps has the rows that each tap has written, by its name. Those of one key are in their order.
type taps map[string][]row

// misfits counts the final rows of a derived table that do not fit what its parents have written. However late the
// input came, and in whichever order the parents have taken it, there should be none.
type misfits func(taps) int

func (f flow) checking(m misfits) flow {
	f.derived = append(slices.Clone(f.derived), m)
	return f
}

// rowsNotFrom is for a table whose final rows follow from those of its parent.
func rowsNotFrom(name, parent string, model func([]row) []row) misfits {
	return func(t taps) int {
		different, _ := differentRows(model(t[parent]), t[name])
		return different
	}
}

// rowsNotFromBoth is rowsNotFrom for a join of tables.
func rowsNotFromBoth(name, left, right string, model func(left, right []row) []row) misfits {
	return func(t taps) int {
		different, _ := differentRows(model(t[left], t[right]), t[name])
		return different
	}
}

// overtakenRows is for a table that keeps the changes of its parents under another key. Several rows of a parent may
// have the same new key, and any of them may be the last. But no row may end with a value that the same row of the
// parent has replaced. That holds of the changes that have the same keys all along their route, since others do not
// share a partition.
func overtakenRows(name string, parents []string, route []field, by field) misfits {
	type path struct{ parent, from, via, to string }
	return func(t taps) int {
		isNewest := map[content]bool{}
		newest := map[path]content{}
		for _, parent := range parents {
			for _, r := range withoutNulls(t[parent]) {
				c := content{key: by.of(*r.value), sum: r.value.Sum}
				isNewest[c] = false
				via := ""
				for _, key := range route {
					via += key.of(*r.value) + "/"
				}
				newest[path{parent, r.key, via, c.key}] = c
			}
		}
		for _, c := range newest {
			isNewest[c] = true
		}

		overtaken := 0
		for _, c := range finalRows(t[name]) {
			c.n = 0 // Fold counts in it
			if is, fromParent := isNewest[c]; fromParent && !is {
				overtaken++
			}
		}
		return overtaken
	}
}
