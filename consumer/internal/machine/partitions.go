package machine

import "slices"

// partitionList holds partitions in the order of their addition. Removal takes constant time on average: it leaves a
// gap, and the gaps are closed once they are half of the list.
type partitionList struct {
	slots []*partition // nil is a gap
	gaps  int
}

// noSlot is the slot of a partition that was removed.
const noSlot = -1

func (l *partitionList) add(p *partition) {
	p.slot = len(l.slots)
	l.slots = append(l.slots, p)
}

func (l *partitionList) remove(p *partition) {
	l.slots[p.slot] = nil
	p.slot = noSlot
	l.gaps++
	if 2*l.gaps < len(l.slots) {
		return
	}
	l.slots = slices.DeleteFunc(l.slots, func(p *partition) bool { return p == nil })
	l.gaps = 0
	for i, p := range l.slots {
		p.slot = i
	}
}

// all iterates over the partitions. The loop must not add or remove any.
func (l *partitionList) all(yield func(*partition) bool) {
	for _, p := range l.slots {
		if p != nil && !yield(p) {
			return
		}
	}
}
