package memory

const (
	// slotBytes is what machine.Work needs for a record: its task in a half-empty array, and its key's queue.
	slotBytes = 512
	// freeShare is the part of the budget that the slots of all partitions may keep without being counted.
	freeShare = 64
	// leastFree keeps live traffic on thousands of partitions from allocating slots for each record.
	leastFree = 4
)

// Slots follows the size of the arrays in which one partition's records wait. They grow with the records, and shrink
// only on request. After a backlog on 120 partitions, the empty arrays would hold 60 MiB.
type Slots struct{ most int64 }

// Note takes the present number of records of one of so many partitions. It returns the bytes to count, and whether the
// caller has to shrink the arrays.
func (s *Slots) Note(records, partitions int, budget int64) (bytes int64, shrink bool) {
	free := max(budget/freeShare/slotBytes/int64(max(partitions, 1)), leastFree)
	n := int64(records)
	worthCopying := s.most > 4*fewRecords && n < s.most/4
	shrink = s.most > free && (n == 0 || worthCopying)
	if shrink || n > s.most {
		s.most = n
	}
	return max(s.most-free, 0) * slotBytes, shrink
}
