package share

import (
	"fmt"

	"github.com/ottla-kafka/ottla/wire"
)

// A Key identifies a share partition: one topic partition in one share group.
type Key struct {
	Group     string
	Topic     wire.UUID
	Partition int32
}

// String returns the key for FindCoordinator. Its hash selects the partition of __share_group_state.
func (k Key) String() string { return fmt.Sprintf("%s:%s:%d", k.Group, k.Topic, k.Partition) }

// DeliveryState is the stored state of a record. Acquired (1) is never stored, because acquisition locks end with the
// leader.
type DeliveryState int8

// The states that are stored.
const (
	Available    DeliveryState = 0
	Acknowledged DeliveryState = 2
	Archiving    DeliveryState = 3 // becomes Archived when its dead letter is written
	Archived     DeliveryState = 4
)

// A Batch is a range of offsets in one state.
type Batch struct {
	First, Last int64
	State       DeliveryState
	Count       int16 // deliveries so far
}

// supersedes reports whether b is at least as new as o for the same offset. The higher delivery count wins, then the
// higher state.
func (b Batch) supersedes(o Batch) bool {
	return b.Count > o.Count || (b.Count == o.Count && b.State >= o.State)
}

// combine overlays older with newer and drops offsets below start. older must be sorted and disjoint; newer need not
// be. The result is sorted, and adjacent batches with the same state and count are merged.
func combine(older, newer []Batch, start int64) []Batch {
	return merge(trimBelow(older, start), sorted(trimBelow(newer, start)))
}

// trimBelow returns the batches without the offsets below start.
func trimBelow(batches []Batch, start int64) []Batch {
	trimmed := make([]Batch, 0, len(batches))
	for _, b := range batches {
		b.First = max(b.First, start)
		if b.First <= b.Last {
			trimmed = append(trimmed, b)
		}
	}
	return trimmed
}

// sorted returns the batches sorted and disjoint, as merge requires.
func sorted(batches []Batch) []Batch {
	if len(batches) < 2 {
		return batches
	}
	half := len(batches) / 2
	return merge(sorted(batches[:half]), sorted(batches[half:]))
}

func merge(a, b []Batch) []Batch {
	out := make([]Batch, 0, len(a)+len(b))
	add := func(x Batch) {
		n := len(out)
		adjacent := n > 0 && out[n-1].Last+1 == x.First
		if adjacent && out[n-1].State == x.State && out[n-1].Count == x.Count {
			out[n-1].Last = x.Last
			return
		}
		out = append(out, x)
	}
	var x, y Batch // heads of a and b
	haveX, haveY := false, false
	for {
		if !haveX && len(a) > 0 {
			x = a[0]
			a = a[1:]
			haveX = true
		}
		if !haveY && len(b) > 0 {
			y = b[0]
			b = b[1:]
			haveY = true
		}
		switch {
		case !haveX && !haveY:
			return out
		case !haveY || (haveX && x.Last < y.First):
			add(x)
			haveX = false
		case !haveX || y.Last < x.First:
			add(y)
			haveY = false
		case x.First < y.First:
			add(Batch{x.First, y.First - 1, x.State, x.Count})
			x.First = y.First
		case y.First < x.First:
			add(Batch{y.First, x.First - 1, y.State, y.Count})
			y.First = x.First
		default:
			both := y
			if !y.supersedes(x) {
				both = x
			}
			both.Last = min(x.Last, y.Last)
			add(both)
			haveX, haveY = x.Last > both.Last, y.Last > both.Last
			x.First, y.First = both.Last+1, both.Last+1
		}
	}
}
