package order

import "slices"

// Partition has the records of one partition that are read and not processed.
type Partition struct {
	// The reader sets these before Merge.Next.

	Position int64 // the offset of the next record that it can add
	Unread   bool  // the partition is known to have more records, and they may have any time
	// Draining means that the reader adds nothing until the waiting records have gone, so they do not wait for that.
	Draining bool
	// HasRows means that other records look up those of this partition. While it drains, they go early if need be.
	HasRows bool
	// Times, if the reader sets it before the first Add, follows the records that wait.
	Times *Times

	// Merge.Next sets these.

	// Awaited is when the writers must be caught up for the next record to go. It is Never if none waits for them.
	Awaited int64
	// Floor is the lowest Entry.Floor of the heads of the queues.
	Floor int64
	// CrowdedTo is the highest time of a record that could not wait for earlier ones, because a queue was at a limit.
	CrowdedTo int64

	queues         []queue
	budget         int   // see Add
	spareBytes     int64 // of the metadata, beyond the rangeBytes of all queues
	waiting, bytes int
	behind         int // queues
	// caughtUp is how far all writers of the Merge were. One writer's mark would not do, because its clock may be ahead.
	caughtUp int64

	taken      []*Entry // by the open transaction, unless they were too many to keep
	takenBytes int

	awaited  *queue // of those that the next record waits for, the one that continues from the lowest offset
	filling  *queue // the one for which the reader has last moved
	frontier int64  // the highest offset from which the reader has moved
}

// Lacks reports whether a writer's record at an offset is to be added. Otherwise it has been, or will be read again.
func (p *Partition) Lacks(writer int32, offset int64) bool {
	q := &p.queues[writer]
	return q.lacks(offset) && !q.processed.has(offset)
}

// HasRoom reports whether the reader should add more, also if no record waits for that.
func (p *Partition) HasRoom() bool { return p.bytes <= p.budget/2 }

// Add queues a record that the partition Lacks, or passes over it if its queue is full. Each queue may have its share
// of the budget, and more while there is room. So all together hold twice the budget at most, and one record each.
func (p *Partition) Add(writer int32, e *Entry) {
	q := &p.queues[writer]
	if p.bytes >= p.budget && q.bytes > p.budget/len(p.queues) {
		q.behind = true
		q.upTo = e.Offset
		p.behind++
		return
	}

	e.queue = q
	e.own = e.Place
	e.punctual = e.Entered-e.Time <= e.Wait
	e.mark = q.mark
	e.after = min(p.caughtUp, e.Entered)
	e.from = q.end
	q.end = e.Offset + 1
	q.upTo = q.end
	q.entries = append(q.entries, e)
	q.enlist(e)
}

// AddMark notes a writer's mark at an offset.
func (p *Partition) AddMark(writer int32, offset int64, m Mark) {
	if q := &p.queues[writer]; q.lacks(offset) {
		m.CaughtUp = max(m.CaughtUp, q.mark.CaughtUp)
		q.mark = m
	}
}

// Marks returns what holds of a writer's records that are not processed, and its last mark.
func (p *Partition) Marks(writer int) (settled, last Mark) {
	q := &p.queues[writer]
	return q.settled(), q.mark
}

// HoldsAt returns the time beyond which no mark makes all writers caught up, until a record has gone. It may be Never.
func (p *Partition) HoldsAt() int64 {
	at := int64(Never)
	for i := range p.queues {
		at = min(at, p.queues[i].holdsAt())
	}
	return at
}

// Take removes the entry that Merge.Next has returned. It reports whether a mark is settled by that.
func (p *Partition) Take(e *Entry) (settles bool) {
	q := e.queue
	before := q.settled()
	q.take(e)

	p.taken = append(p.taken, e)
	p.takenBytes += e.Size
	if p.takenBytes > p.budget {
		p.forgetTaken()
	}
	return before != q.settled()
}

// crowdOut notes that a record cannot wait. A time that is ahead does not make all records until then suspect.
func (p *Partition) crowdOut(e *Entry) { p.CrowdedTo = max(p.CrowdedTo, min(e.own.Time, e.Entered)) }

// Has reports whether an entry was added to this partition.
func (p *Partition) Has(e *Entry) bool { return e.queue.partition == p }

// Waits reports whether a record is queued.
func (p *Partition) Waits() bool { return p.waiting > 0 }

// IsDraining reports whether the reader waits for queued records to go.
func (p *Partition) IsDraining() bool { return p.Draining && p.Waits() }

// IsEmpty reports whether all records below Position are processed.
func (p *Partition) IsEmpty() bool { return p.waiting == 0 && p.behind == 0 }

// Lowest returns the offset of the first record below Position that is not processed, or Never.
func (p *Partition) Lowest() int64 {
	offset := int64(Never)
	for i := range p.queues {
		if q := &p.queues[i]; q.waiting > 0 {
			offset = min(offset, q.entries[q.head].Offset)
		} else if q.behind {
			offset = min(offset, q.upTo)
		}
	}
	return offset
}

// Earliest returns the lowest time of the records that wait, or Never. Those without a valid time do not count.
func (p *Partition) Earliest() int64 {
	time := int64(Never)
	for i := range p.queues {
		q := &p.queues[i]
		for _, e := range q.entries[q.head:] {
			if !e.taken && e.own.Time >= 0 {
				time = min(time, e.own.Time)
			}
		}
	}
	return time
}

// Blocks reports whether the last Merge.Next has waited for more of this partition.
func (p *Partition) Blocks() bool { return p.awaited != nil }

// IsRereading reports whether the reader has been beyond an offset before.
func (p *Partition) IsRereading(offset int64) bool { return offset < p.frontier }

// Move returns where the reader must continue for the queue that Blocks. ok is false if it should read on. Offsets
// below near are as good as fetched.
func (p *Partition) Move(near int64) (to int64, ok bool) {
	to = p.awaited.nextOffset()
	if to >= p.Position && to <= near {
		return 0, false
	}
	// The queue of the last move is filled first. Otherwise two queues could cost a fetch for each record.
	isFilling := p.filling != nil && !p.filling.behind && p.IsRereading(p.Position)
	if isFilling && !p.Draining {
		return 0, false
	}

	p.frontier = max(p.frontier, p.Position)
	p.filling = p.awaited
	p.behind = 0
	for i := range p.queues {
		q := &p.queues[i]
		q.upTo = q.nextOffset()
		q.behind = q.upTo < to
		if q.behind {
			p.behind++
		}
	}
	return to, true
}

// forgetTaken frees the records that were taken.
func (p *Partition) forgetTaken() {
	for _, e := range p.taken {
		e.Record = nil
		q := e.queue
		clear(q.entries[:q.head])
		q.entries = q.entries[q.head:]
		q.head = 0
	}
	p.taken = nil
}

// HasTaken reports whether the open transaction has taken a record.
func (p *Partition) HasTaken() bool { return p.takenBytes > 0 }

// Commit ends the transaction, whose offset is committed.
func (p *Partition) Commit(offset int64) {
	p.forgetTaken()
	p.takenBytes = 0
	for i := range p.queues {
		q := &p.queues[i]
		q.committed = q.processed.from(offset)
		q.processed = slices.Clone(q.committed)
	}
}

// RollBack puts the records back that the open transaction has taken. If it returns false, they were too many to keep,
// and the Partition is of no more use.
func (p *Partition) RollBack() bool {
	if p.takenBytes > p.budget {
		return false
	}
	p.taken, p.takenBytes = nil, 0
	p.Times.clear()

	for i := range p.queues {
		q := &p.queues[i]
		q.count(-q.waiting, -q.bytes)
		q.processed = slices.Clone(q.committed)
		q.sorted, q.head = nil, 0
		q.holder = nil
		clear(q.newest)
		for _, e := range q.entries {
			if e.Record != nil { // an earlier transaction has taken the others
				q.enlist(e)
			}
		}
	}
	return true
}
