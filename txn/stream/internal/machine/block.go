package machine

import "github.com/ottla-kafka/ottla/txn/stream/internal/order"

// A task with a backlog is not caught up, so its readers can go on only by the times that it promises. It divides the
// records that it writes into blocks, and promises the lowest time of the last block for all later records. The highest
// time would be wrong after a single record from a fast clock.

const (
	// largeBlock records end a block. That is more than a producer's batch has by default.
	largeBlock = 5000
	// blockTime ends a block by the clock, so that the readers of a slow task need not wait for that many.
	blockTime = 1000
	// sparseTime ends a block whose records come too slowly to be a smallBlock within blockTime.
	sparseTime = 250
	// smallBlock is the fewest records whose lowest time is trusted. A shorter block looks at the next ones.
	smallBlock = 100
	// lookAhead is how many next ones it looks at, to find the batches of a slow producer. With EventTime each must be
	// decoded, so it looks only at a smallBlock.
	lookAhead = 1000
)

// addToBlock notes the time of a record that was written.
func (s *Shuffle) addToBlock(at int64) {
	now := s.stageTask.task.now
	if s.records == 0 {
		s.blockBegan = now
	}
	s.records++
	s.lowest = min(s.lowest, at)

	if s.records >= largeBlock || (s.records >= smallBlock && now-s.blockBegan >= blockTime) {
		s.endBlock(now)
		s.unmarked = true
	}
}

// endShortBlock ends a block by the clock, although it has few records or none. Call it between two items.
func (s *Shuffle) endShortBlock(now int64) {
	// The readers of a task that keeps up need no promise. Without one they also sort the records of a producer that is
	// steadily slow.
	isBehind := s.inputs.caughtUp() < now-order.OverdueAfter
	// Each stage adds the time of a block to the delay. So one that will not fill in time ends early.
	isSparse := s.records < smallBlock*sparseTime/blockTime && now-s.blockBegan >= sparseTime
	isOver := isSparse || now-s.blockBegan >= blockTime
	if !isBehind || !isOver {
		return
	}

	// One of a few records may be from a fast clock, so the records that come next decide.
	next, someEmpty := int64(never), false
	for _, in := range s.inputs {
		earliest := min(in.queues.Earliest(), s.stageTask.earliestFetched(in))
		next = min(next, earliest)
		someEmpty = someEmpty || (earliest == never && in.marks == nil)
	}
	if next == never {
		return
	}
	// The next fetch of an empty input may bring a record that goes before those. Only processed ones have waited for it.
	if someEmpty {
		next = min(next, s.stageTask.highest)
	}

	before := s.promise
	s.lowest = next
	s.endBlock(now)
	s.unmarked = s.unmarked || s.promise > before
}

// endBlock promises the lowest time of the block, less Grace, and begins the next one.
func (s *Shuffle) endBlock(now int64) {
	s.promise = min(s.lowest, now) - s.stageTask.task.layout.Plan.Grace
	s.lowest = never
	s.records = 0
	s.blockBegan = now
}

// earliestQueued returns the lowest time of the records that wait in the queues, or never. One of them may wait after a
// record from a fast clock, while later records of other inputs pass.
func (list inputs) earliestQueued() int64 {
	earliest := int64(never)
	for _, in := range list {
		earliest = min(earliest, in.queues.Earliest())
	}
	return earliest
}

// earliestFetched returns the lowest time of the next records in fetched, or never if there is none. It is -1 if too few
// are known.
func (st *StageTask) earliestFetched(in *Input) int64 {
	if in.marks != nil { // the marks of its writers limit the promise
		return never
	}
	lacksRecords := in.received < in.newEnd.offset || in.latest.at == 0
	if lacksRecords && in.records < smallBlock {
		return -1
	}

	earliest, left := int64(never), lookAhead
	if in.feed.dated {
		left = smallBlock
	}
	for _, b := range in.fetched {
		for i := range min(len(b.records), left) {
			r := &b.records[i]
			if in.isSkipped(r.Offset) {
				continue
			}
			time := r.Timestamp.UnixMilli()
			if in.feed.dated {
				st.decode(in, r)
				time = in.headTime
			}
			if in.feed.dated && in.headErr != nil { // it fails when its turn comes, and its decoder may be slow to do so
				return earliest
			}
			earliest = min(earliest, time)
			left--
		}
	}
	return earliest
}
