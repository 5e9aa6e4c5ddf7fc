package history

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// checkCircles looks for a cycle of transactions that read each other's records (G1c). Only reads make edges, because
// Kafka allows transactions to interleave their writes (G0).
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

// components returns the strongly connected components that have more than one node, each in ascending order. It uses
// up the edges in after.
//
// It is Tarjan's algorithm without recursion: only Limit bounds a chain of transactions, and a stack overflow is fatal.
func components(after [][]int) (found [][]int) {
	var stack []int
	place := make([]int, len(after)) // on the stack, from 1; 0: not visited
	low := make([]int, len(after))   // the lowest place that the node reaches; math.MaxInt once it has left the stack
	for root := range after {
		for path := []int{root}; len(path) > 0; {
			n := path[len(path)-1]
			if place[n] == 0 {
				stack = append(stack, n)
				place[n], low[n] = len(stack), len(stack)
			}
			if len(after[n]) > 0 {
				if m := after[n][0]; place[m] == 0 {
					path = append(path, m) // the edge stays until m is done
				} else {
					low[n] = min(low[n], low[m])
					after[n] = after[n][1:]
				}
				continue
			}

			path = path[:len(path)-1]
			if low[n] != place[n] {
				continue
			}
			component := stack[place[n]-1:]
			stack = stack[:place[n]-1]
			for _, m := range component {
				low[m] = math.MaxInt
			}
			if len(component) > 1 {
				found = append(found, slices.Sorted(slices.Values(component)))
			}
		}
	}
	return found
}
