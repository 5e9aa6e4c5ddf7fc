package order

import (
	"cmp"
	"slices"
)

// Place is where a record belongs among all others.
type Place struct {
	Time int64
	// Timestamp is that of the input record that it stems from. It decides between equal event times.
	Timestamp int64
	// IsRow means that other records look it up. It goes before all those of its Time, whatever their Timestamp.
	IsRow bool
}

func (p Place) isBefore(other Place) bool {
	switch {
	case p.Time != other.Time:
		return p.Time < other.Time
	case p.IsRow != other.IsRow:
		return p.IsRow
	}
	return p.Timestamp < other.Timestamp
}

// Entry is a record in a queue. The caller sets the exported fields before Partition.Add.
type Entry struct {
	Place
	Record any
	Offset int64
	Key    uint64 // a hash. The records of one key and one writer keep their order
	Size   int    // bytes in memory
	// Entered is a clock time by which its input record could be read. It waits for all that enter within Wait of that.
	Entered, Wait int64
	// Lead is how far its time is ahead of Entered, up to a limit. It waits that much longer.
	Lead int64
	// Floor is an event time below which its writer had written all records.
	Floor int64
	// Early means that it was moved to an earlier Place, to make room.
	Early bool

	queue    *queue
	own      Place  // see OwnPlace
	mark     Mark   // the writer's last one before it
	after    int64  // Partition.caughtUp when it was added
	from     int64  // the offset after the writer's previous record
	follower *Entry // the next record of its key. That enters queue.sorted when this one is taken
	taken    bool
	punctual bool // it has entered within Wait of its time
}

// OwnPlace returns the Place that it had before it became Early.
func (e *Entry) OwnPlace() Place { return e.own }

// due returns when a writer must have been caught up, so that it has no record to go before this one.
func (e *Entry) due() int64 { return e.Entered + e.Lead + e.Wait + 1 }

// holdsAt returns how far its writer counts as caught up while it waits. A record that is ahead counts as one that has
// entered later. Otherwise all records of the next stage would wait for it.
func (e *Entry) holdsAt() int64 {
	if e.mark.CaughtUp == 0 {
		return 0
	}
	return max(e.mark.CaughtUp, min(e.mark.CaughtUp, e.Entered-1)+e.Lead)
}

// Mark is what a writer promises about its later records.
type Mark struct {
	Time     int64 // they have no earlier event time; -1 if unknown
	CaughtUp int64 // they enter the application after this time of the clock; 0 if unknown
	Due      int64 // those that are results of open windows come at this event time or later; 0 if there are none
}

// queue has the records of one writer in one partition.
type queue struct {
	partition *Partition
	writer    int
	entries   []*Entry // by offset, from the first that is not committed
	head      int      // the index of the first entry that waits
	sorted    []*Entry // those that wait and follow no other, in the order in which they go
	holder    *Entry   // of those that wait, the last with the lowest holdsAt
	newest    map[uint64]*Entry
	waiting   int
	bytes     int   // of those that wait
	end       int64 // the offset after the last record that was added
	mark      Mark  // the last one

	processed, committed ranges

	// upTo is an offset below which the queue has had its records and marks. Unless it is behind, it also has had those
	// below the partition's Position.
	upTo   int64
	behind bool
}

// enlist makes an entry wait. Entries come in the order of their offsets.
func (q *queue) enlist(e *Entry) {
	q.count(1, e.Size)
	e.taken = false
	e.follower = nil
	q.noteHold(e)
	q.partition.Times.add(e)

	previous := q.newest[e.Key]
	q.newest[e.Key] = e
	if previous != nil {
		previous.follower = e
	} else {
		q.insertSorted(e)
	}
}

func (q *queue) noteHold(e *Entry) {
	if !e.taken && e.holdsAt() <= q.holdsAt() {
		q.holder = e
	}
}

// holdsAt returns the lowest holdsAt of the entries that wait, or Never.
func (q *queue) holdsAt() int64 {
	if q.holder == nil {
		return Never
	}
	return q.holder.holdsAt()
}

// settled returns the last mark, as far as the entries that wait allow.
func (q *queue) settled() Mark {
	if q.waiting == 0 {
		return q.mark
	}
	m := q.entries[q.head].mark
	m.CaughtUp = min(q.mark.CaughtUp, q.holdsAt())
	return m
}

func (q *queue) count(records, bytes int) {
	q.waiting += records
	q.bytes += bytes
	q.partition.waiting += records
	q.partition.bytes += bytes
}

// search returns the index that an entry has in sorted, or would have.
func (q *queue) search(e *Entry) int {
	i, _ := slices.BinarySearchFunc(q.sorted, e, func(a, b *Entry) int {
		return cmp.Or(cmp.Compare(a.Time, b.Time), cmp.Compare(a.Timestamp, b.Timestamp),
			cmp.Compare(a.Offset, b.Offset))
	})
	return i
}

func (q *queue) insertSorted(e *Entry) {
	i := len(q.sorted)
	if i > 0 && !q.sorted[i-1].isBefore(e.Place) { // most records come in order, and need no search
		i = q.search(e)
	}
	q.sorted = slices.Insert(q.sorted, i, e)
}

func (q *queue) removeSorted(e *Entry) {
	if q.sorted[0] == e {
		q.sorted[0] = nil
		q.sorted = q.sorted[1:]
		return
	}
	i := q.search(e)
	q.sorted = slices.Delete(q.sorted, i, i+1)
}

func (q *queue) take(e *Entry) {
	q.count(-1, -e.Size)
	e.taken = true
	q.partition.Times.remove(e)
	q.processed.add(e.from, e.Offset)
	for q.head < len(q.entries) && q.entries[q.head].taken {
		q.head++
	}
	if e == q.holder {
		q.holder = nil
		for i := q.head; i < len(q.entries) && q.entries[i].mark.CaughtUp <= q.holdsAt(); i++ {
			q.noteHold(q.entries[i])
		}
	}

	q.removeSorted(e)
	if q.newest[e.Key] == e {
		delete(q.newest, e.Key)
	}
	if next := e.follower; next != nil {
		q.insertSorted(next)
	}
}

// maxOvertaking is how many records of its queue may overtake one. The committed offset cannot pass that one, so a
// crash would read them all again. It is about what a queue of small records holds.
const maxOvertaking = 10_000

// first implements Merge.first.
func (q *queue) first(counts func(*Entry) bool) *Entry {
	i := slices.IndexFunc(q.sorted, counts)
	if i < 0 {
		return nil
	}
	e, head := q.sorted[i], q.entries[q.head]
	if e == head {
		return e
	}
	isLeftBehind := len(q.entries)-q.head-q.waiting >= maxOvertaking
	if !isLeftBehind && q.processed.sizeWith(e.Offset) <= q.rangeBytes()+q.partition.spareBytes {
		return e
	}

	// No more may overtake the head, so it goes first. The minority has the wrong clock, and loses its place. If most
	// records have overtaken the head, it is ahead. Otherwise e is behind, and waits for the head's turn.
	q.partition.crowdOut(head)
	if isLeftBehind || q.processed.areMajority() {
		q.removeSorted(head)
		head.Place = e.Place
		head.Early = true
		q.insertSorted(head)
	}
	return head
}

// mayPrecede reports whether the queue may still get a record that goes before an entry. That is nil if none waits.
func (q *queue) mayPrecede(e *Entry) bool {
	p := q.partition
	switch {
	case e == nil || q.behind || p.Unread: // what the topic is known to have is worth a fetch, whatever was promised
		return true
	case e.queue == q && e.Wait == 0: // only a late record could, and a transaction may be open in the partition
		return false
	}
	return !q.hasPromisedAfter(e) && q.mark.CaughtUp < e.due()
}

// hasPromisedAfter reports whether the writer's later records go after an entry. A bulk load has thousands of records with
// the very time of the promise. Of those, the lowest writer's go first, unless they have timestamps that decide.
func (q *queue) hasPromisedAfter(e *Entry) bool {
	if q.mark.Time != e.Time {
		return q.mark.Time > e.Time
	}
	return e.Timestamp == e.Time && q.partition == e.queue.partition && q.writer >= e.queue.writer
}

// isFull reports whether the queue holds its share of the memory, so that nothing waits for more of it.
func (q *queue) isFull() bool { return q.bytes > q.partition.budget/2/len(q.partition.queues) }

// lacks reports whether the writer's record or mark at an offset is new to the queue, and the next one.
func (q *queue) lacks(offset int64) bool { return !q.behind && offset >= q.upTo }

// nextOffset returns the offset from which the partition must be read for the queue.
func (q *queue) nextOffset() int64 {
	if q.behind {
		return q.upTo
	}
	return max(q.upTo, q.partition.Position)
}
