// Package sticky is the sticky partitioner for records without a key. It fills a batch for one partition, then chooses
// another.
package sticky

// Load is what Next knows about a partition.
type Load struct {
	Partition int32
	// Queued is the number of batches that wait for the partition's broker.
	Queued int
	// Rack is the rack of the leader. It is empty if unknown.
	Rack string
	// Stalled means that the broker has accepted nothing for a while.
	Stalled bool
}

// Next chooses where the producer puts the next batch of records without a key. u is a random number from 0 up to 1.
//
// With adaptive, a partition with a shorter queue is more likely (KIP-794): its weight is the longest queue + 1 - its own.
// Next leaves out stalled partitions, and, if rack is set, those led in another rack (KIP-1123), unless none would be left. It
// may reorder loads, which must not be empty.
func Next(loads []Load, u float64, adaptive bool, rack string) int32 {
	loads = narrow(loads, func(l Load) bool { return !l.Stalled })
	if rack != "" {
		loads = narrow(loads, func(l Load) bool { return l.Rack == rack })
	}
	if !adaptive {
		return loads[int(u*float64(len(loads)))].Partition
	}
	longest := 0
	for _, l := range loads {
		longest = max(longest, l.Queued)
	}
	total := 0
	for _, l := range loads {
		total += longest + 1 - l.Queued
	}
	at := int(u * float64(total))
	for _, l := range loads {
		at -= longest + 1 - l.Queued
		if at < 0 {
			return l.Partition
		}
	}
	return loads[len(loads)-1].Partition
}

// narrow returns the loads for which fits is true, or all of them if there is none.
func narrow(loads []Load, fits func(Load) bool) []Load {
	n := 0
	for i, l := range loads {
		if fits(l) {
			loads[i], loads[n] = loads[n], loads[i]
			n++
		}
	}
	if n == 0 {
		return loads
	}
	return loads[:n]
}
