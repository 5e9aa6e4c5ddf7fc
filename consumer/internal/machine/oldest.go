package machine

import (
	"container/heap"
	"slices"
)

// oldest is a set of sequence numbers that hands out the lowest first. Most arrive in rising order and need only a
// queue. The others go into a heap.
type oldest struct {
	rising fifo[uint64]
	others seqHeap
}

func (o *oldest) len() int { return o.rising.len() + len(o.others) }

func (o *oldest) push(seq uint64) {
	if n := o.rising.len(); n == 0 || *o.rising.at(n - 1) < seq {
		*o.rising.push() = seq
		return
	}
	o.others = append(o.others, seq)
	heap.Fix(&o.others, len(o.others)-1)
}

func (o *oldest) inHeap() bool {
	return len(o.others) > 0 && (o.rising.len() == 0 || o.others[0] < *o.rising.at(0))
}

// peek returns the lowest number. The set must not be empty.
func (o *oldest) peek() uint64 {
	if o.inHeap() {
		return o.others[0]
	}
	return *o.rising.at(0)
}

// pop removes the lowest number.
func (o *oldest) pop() {
	if o.inHeap() {
		heap.Pop(&o.others)
	} else {
		o.rising.drop(1)
	}
}

func (o *oldest) deleteFunc(del func(uint64) bool) {
	kept := 0
	for i := range o.rising.len() {
		if seq := *o.rising.at(i); !del(seq) {
			*o.rising.at(kept) = seq
			kept++
		}
	}
	o.rising.truncate(kept)
	o.others = slices.DeleteFunc(o.others, del)
	heap.Init(&o.others)
}

// seqHeap is a heap.Interface. To save the allocation of an interface value, push appends by itself, and Pop returns
// nothing.
type seqHeap []uint64

func (h seqHeap) Len() int           { return len(h) }
func (h seqHeap) Less(i, j int) bool { return h[i] < h[j] }
func (h seqHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *seqHeap) Push(seq any)      { *h = append(*h, seq.(uint64)) }
func (h *seqHeap) Pop() any {
	*h = (*h)[:len(*h)-1]
	return nil
}
