package retry

import (
	"cmp"
	"slices"
)

// A partition's new owner skips the records that the former owner has finished. So it gets the bad records of a list
// without the successes between them. After a burst, it would have no evidence, and would need hours for the dead letters.
//
// The finished records cannot stand in for that evidence. They may have succeeded before the failure, or have served
// another record already. Only the former owner knows, so its list says how many records it could have given up.

// Inherit notes that a former owner has had the evidence against the record.
func (d *Doubt) Inherit() { d.handedOver = true }

// MayBeProven reports whether a record would have enough successes if no other record needed any. d may be nil.
func (d *Doubt) MayBeProven() bool {
	return d != nil && d.in != nil && !d.together && d.To-d.from >= successesPerRecord
}

// HandOver uses up the evidence against a record that goes to another owner, so that it serves no record here.
func (d *Doubt) HandOver() { d.prove() }

// A Suspect is a record that waits for another attempt, with its doubt as of its last failure.
type Suspect[P comparable] struct {
	Partition P
	Doubt     Doubt
}

// CountProven returns how many records of each partition would have their evidence if all had to be given up now. It uses
// none up, because they may yet succeed. It sorts its argument.
func CountProven[P comparable](suspects []Suspect[P]) map[P]int {
	slices.SortFunc(suspects, func(a, b Suspect[P]) int {
		return cmp.Or(cmp.Compare(a.Doubt.To, b.Doubt.To), cmp.Compare(a.Doubt.from, b.Doubt.from))
	})

	copies, counts := map[*Evidence]*Evidence{}, map[P]int{}
	for _, s := range suspects {
		d := s.Doubt
		if copies[d.in] == nil {
			copies[d.in] = &Evidence{used: slices.Clone(d.in.used)}
		}
		d.in = copies[d.in]
		if d.prove() {
			counts[s.Partition]++
		}
	}
	return counts
}
