package invariants

import (
	"hash/maphash"
	"sort"
)

// chain is a log as a hash chain, from offset 0 on. Each batch has the hash of the log up to its end. So two chains
// with the same hash at an offset are equal below it.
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

// sumAt returns the hash of the log up to offset, or false if no batch ends there.
func (c *chain) sumAt(offset int64) (uint64, bool) {
	i := sort.Search(len(c.batches), func(i int) bool { return c.batches[i].end >= offset })
	if i == len(c.batches) || c.batches[i].end != offset {
		return 0, false
	}
	return c.batches[i].sum, true
}

func (c *chain) truncate(offset int64) {
	i := sort.Search(len(c.batches), func(i int) bool { return c.batches[i].end > offset })
	c.batches = c.batches[:i]
}

// agrees reports whether two chains are equal up to an offset, or to the end of the shorter one. Both must have a batch
// boundary at that point.
func (c *chain) agrees(o *chain, upTo int64) bool {
	at := min(upTo, c.end(), o.end())
	if at == 0 {
		return true // nothing in common
	}
	a, ok := c.sumAt(at)
	b, both := o.sumAt(at)
	return ok && both && a == b
}

// learn extends the chain with o's batches up to an offset. It returns false if the chains differ below it.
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

func (ck *Checker) sum(past uint64, bytes []byte) uint64 {
	var h maphash.Hash
	h.SetSeed(ck.seed)
	maphash.WriteComparable(&h, past)
	h.Write(bytes)
	return h.Sum64()
}
