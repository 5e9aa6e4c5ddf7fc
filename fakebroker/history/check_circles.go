package history

import (
	"slices"
	"strconv"
	"strings"
)

// checkCircles looks for a cycle of transactions that read each other's records (G1c). Only reads make edges, because
// Kafka allows transactions to interleave their writes (G0). It uses Tarjan's algorithm, without recursion.
func (f *facts) checkCircles() {
	after := make([][]int, len(f.txns)) // writer -> readers
	for i := range f.ops {
		o := &f.ops[i]
		if o.Kind != KindProcessed || o.Txn == 0 || f.settled(o) == aborted {
			continue
		}
		l := f.logs[o.tp()]
		if l == nil {
			continue
		}
		s := l.at[o.Offset]
		inTxn := s != nil && s.by != nil && s.by.Txn != 0
		if !inTxn || s.by.Txn == o.Txn || f.settled(s.by) == aborted {
			continue
		}
		after[s.by.Txn] = append(after[s.by.Txn], o.Txn)
	}
	for _, circle := range components(after) {
		var names []string
		var ops []*Op
		for _, n := range circle {
			names = append(names, "T"+strconv.Itoa(n))
			ops = append(ops, f.txns[n].commit, f.txns[n].end)
		}
		f.report.find(Circular, ops, "transactions %s read each other's records", strings.Join(names, ", "))
	}
}

// components returns the strongly connected components that have more than one node, each in ascending order. It is
// Tarjan's algorithm.
func components(after [][]int) (found [][]int) {
	var (
		stack   []int
		index   = make([]int, len(after)) // 0: not visited
		low     = make([]int, len(after))
		on      = make([]bool, len(after))
		visited = 0
		visit   func(n int)
	)
	visit = func(n int) {
		visited++
		index[n], low[n] = visited, visited
		at := len(stack)
		stack = append(stack, n)
		on[n] = true
		for _, m := range after[n] {
			if index[m] == 0 {
				visit(m)
				low[n] = min(low[n], low[m])
			} else if on[m] {
				low[n] = min(low[n], index[m])
			}
		}
		if low[n] < index[n] {
			return
		}

		component := stack[at:]
		stack = stack[:at]
		for _, m := range component {
			on[m] = false
		}
		if len(component) > 1 {
			found = append(found, slices.Sorted(slices.Values(component)))
		}
	}
	for root := range after {
		if index[root] == 0 {
			visit(root)
		}
	}
	return found
}
