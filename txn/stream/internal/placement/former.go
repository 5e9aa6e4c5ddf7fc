package placement

import "slices"

// leastEvidence is high, because FormerCount tries each count with each partitioner. About 20 keys reach it.
const leastEvidence = 9

// manyMoved keys are no strays, however many newer keys follow them. If the partitions have doubled, those fit both counts.
const manyMoved = 10

// FormerCount returns how many partitions a topic had when its oldest records were written, if that was fewer than now.
// Otherwise it returns 0. oldest are the first keys of its first partitions, and last those of the last that has any.
//
// A key in two partitions proves nothing, because some partitioners ignore keys. So a known partitioner must explain
// the oldest keys with the former count, and any later partition with a higher one.
func FormerCount(partitions int32, oldest []Sample, last Sample) (former int32) {
	explainsAll := func(place partitioner) bool {
		wrong, _ := place.misplaced(partitions, oldest...)
		return wrong < 2
	}
	if slices.ContainsFunc(partitioners, explainsAll) {
		return 0
	}

	best := float64(leastEvidence)
	for _, place := range partitioners {
		later, isExplained := place.laterEvidence(partitions, last)
		for count := int32(1); count < partitions; count++ {
			moved, keys := place.misplaced(partitions, place.writtenWith(count, oldest)...)
			found := evidence(keys, count)
			isAdded := last.Partition >= count
			if isAdded && !isExplained {
				continue
			}
			if isAdded {
				found += later
			}
			hasMoved := Systematic(moved, keys) || moved >= manyMoved
			if hasMoved && found > best {
				former, best = count, found
			}
		}
	}
	return former
}

// laterEvidence reports whether a sample was written with the present count of partitions. If the topic has just grown
// again, the sample's partition was the last one.
func (place partitioner) laterEvidence(partitions int32, s Sample) (found float64, ok bool) {
	for _, count := range []int32{partitions, s.Partition + 1} {
		if strays, of := place.misplaced(count, s); 20*strays <= of {
			return evidence(of-strays, count), true
		}
	}
	return 0, false
}

// writtenWith returns the start of each sample that fits a count of partitions. The rest may be from after the growth.
func (place partitioner) writtenWith(count int32, samples []Sample) (starts []Sample) {
	for _, s := range samples {
		isElsewhere := func(key string) bool { return place([]byte(key), count) != s.Partition }
		if end := slices.IndexFunc(s.Keys, isElsewhere); end >= 0 {
			s.Keys = s.Keys[:end]
		}
		starts = append(starts, s)
	}
	return starts
}
