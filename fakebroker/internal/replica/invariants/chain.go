package invariants

import (
	"hash/maphash"
	"sort"
)

// chain is a log from offset 0 on. Each batch has the sum of everything up to its end, so two chains that have the same sum at
// one offset are the same below it.
type chain struct{ batches []batch }

type batch struct {
	base, end int64
	epoch     int32
	sum       uint64
}

func (c *chain) end() int64 {
	if n := len(c.batches); n > 0 {
		return c.batches[n-1].end
	}
	return 0
}

// sumAt is the sum up to an offset; false if no batch ends there.
func (c *chain) sumAt(offset int64) (uint64, bool) {
	i := sort.Search(len(c.batches), func(i int) bool { return c.batches[i].end >= offset })
	if i == len(c.batches) || c.batches[i].end != offset {
		return 0, false
	}
	return c.batches[i].sum, true
}

func (c *chain) cut(offset int64) {
	i := sort.Search(len(c.batches), func(i int) bool { return c.batches[i].end > offset })
	c.batches = c.batches[:i]
}

// agrees tells whether two chains are the same up to an offset, as far as both go. Where one ends the other has the end of a
// batch, or they are different.
func (c *chain) agrees(o *chain, upTo int64) bool {
	at := min(upTo, c.end(), o.end())
	if at == 0 {
		return true // nothing in common
	}
	a, ok := c.sumAt(at)
	b, both := o.sumAt(at)
	return ok && both && a == b
}

// learn makes the chain as long as another one up to an offset. It is false if they are not the same below.
func (c *chain) learn(o *chain, upTo int64) bool {
	if !c.agrees(o, upTo) {
		return false
	}
	for _, b := range o.batches {
		if b.base >= c.end() && b.end <= upTo {
			c.batches = append(c.batches, b)
		}
	}
	return true
}

func (l *Ledger) sum(past uint64, bytes []byte) uint64 {
	var h maphash.Hash
	h.SetSeed(l.seed)
	maphash.WriteComparable(&h, past)
	h.Write(bytes)
	return h.Sum64()
}
