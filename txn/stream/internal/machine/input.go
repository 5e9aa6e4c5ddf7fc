package machine

import (
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/order"
)

// Reader passes the records of a partition to the operators.
type Reader interface {
	// Decode decodes a record, and returns its event time.
	Decode(r *consumer.Record) (time int64, err error)
	// Deliver passes the last decoded record on.
	Deliver()
}

// Input is a partition that a task reads. A record is first in fetched. If the input is merged with others or sorted,
// it then waits in queues; see queues.go.
type Input struct {
	client.TopicPartition
	task    *Task
	feed    *Feed
	readers []Reader // one for each operator that reads the feed

	// Fetch.

	fetched        []batch
	records, bytes int   // in fetched. Beyond a limit, the driver pauses the partition
	received       int64 // all records below this offset were fetched
	lastFetchedAt  int64 // when the last record for the operators was fetched; it tells a quiet input
	seeks          bool  // the consumer must continue at read, because a full queue has passed over records
	// Last stable offsets: an old one, for as long as records are below it, and the newest. They say when records have entered.
	oldEnd, newEnd watermark
	// Gaps is where fetches have skipped offsets of a joined table, whose old rows may be lost to compaction.
	Gaps Gaps

	// Queue.

	front      front // the first record of fetched, without its turn
	queues     *order.Partition
	read       consumer.Position // after the records that have left fetched; the offset is -1 if unknown
	hasBacklog bool              // the stage task has last left records in fetched, so it may not have seen all marks
	skips      []int64           // the offsets of the records that an operator has asked to leave out

	// Wait.

	latest watermark  // the newest high watermark
	target watermark  // the one that read is to reach. Under load, read never reaches the newest
	readAt int64      // all records that were written before this time have left fetched
	marks  *marks     // what the writers have promised and requested; nil if the feed has no marks
	wanted int64      // the earliest time at which the task needs the input to be caught up, or never
	stuck  standstill // since when it has been wanted without progress, for a warning

	requested int64 // without marks: the time that a task of another version waits for, or 0; see Shuffle.respond

	// Process.

	next     *order.Entry // the head: an entry of queues, or that of front; nil if there is none
	headTime int64        // the event time of the record that the readers have last decoded
	headErr  error        // why that cannot be decoded
	valueAt  int64        // the timestamp of the last record with a value. Tombstones soon after it move no time
	lead     lead         // see future.go

	overtakers order.Latest // by new key, the offsets of records that have overtaken another; see noteSwap

	// Commit and abort.

	committed int64  // the group's offset; -1 if it has none
	metadata  string // of the offset at which the task has started
	items     int    // how many of Task.Items are its records, for the search for a refused one
	failed    int64  // the offset of a record that has ended Run, or -1. Commits note it until they have passed it
	kept      kept   // what the open transaction has taken, so that an abort needs no fetch
}

// watermark is an end of the partition at a time.
type watermark struct{ offset, at int64 }

// batch is records that were fetched together.
type batch struct {
	records  []consumer.Record
	readable int64 // they could be read by then
}

// The limits of fetched.
const maxFetchedRecords, maxFetchedBytes = 10_000, 4 << 20

// Add adds fetched records of the partition.
func (in *Input) Add(records []consumer.Record, now int64) {
	end := records[len(records)-1].Offset + 1
	in.noteGaps(len(records), end, now)
	in.received = end

	b := batch{records, in.readableSince(end, now)}
	in.fetched = append(in.fetched, b)
	if in.kept.whole {
		in.kept.batches = append(in.kept.batches, b)
	}
	in.count(records)

	hasValue := func(r consumer.Record) bool { return r.Value != nil }
	if !in.feed.dropsNulls || slices.ContainsFunc(records, hasValue) {
		in.lastFetchedAt = now
	}
}

// readableSince returns a time by which the records below an offset could be read. With the time of their fetch, a
// backlog would wait for the other inputs again after each fetch.
func (in *Input) readableSince(offset, now int64) int64 {
	if offset > in.oldEnd.offset {
		in.oldEnd = in.newEnd
	}
	if offset > in.oldEnd.offset {
		return now
	}
	return min(in.oldEnd.at, now)
}

// EndsAt records the partition's last stable offset, which was known by a time.
func (in *Input) EndsAt(offset, at int64) {
	if offset != in.newEnd.offset {
		in.newEnd = watermark{offset, at}
	}
}

// count adds records to the size of fetched.
func (in *Input) count(records []consumer.Record) {
	in.records += len(records)
	for i := range records {
		in.bytes += len(records[i].Key) + len(records[i].Value)
	}
}

// Full reports whether fetched is at its limit, so that the driver should pause the partition.
func (in *Input) Full() bool { return in.records >= maxFetchedRecords || in.bytes >= maxFetchedBytes }

// Received records the consumer's position. It also passes transaction markers and aborted records.
func (in *Input) Received(position int64) {
	if position >= 0 {
		in.received = position
		in.advance()
	}
}

// Confirm records a high watermark that was requested at a time.
func (in *Input) Confirm(highWatermark, at int64) {
	if highWatermark >= 0 && at > in.latest.at {
		in.latest = watermark{highWatermark, at}
		in.advance()
	}
}

// Seek returns where the consumer must continue, if the input has moved. Call it before Add and Received.
func (in *Input) Seek() (to consumer.Position, moved bool) {
	moved, in.seeks = in.seeks, false
	return in.read, moved
}

// Lag returns how many offsets are not processed, as far as that is known.
func (in *Input) Lag() int64 {
	offset := in.unprocessed().Offset
	if offset < 0 {
		return int64(in.records)
	}
	return max(in.latest.offset, in.received, offset) - offset
}

// unprocessed returns the position of the first record that is not processed.
func (in *Input) unprocessed() consumer.Position {
	if in.queues.IsEmpty() {
		return in.read
	}
	return consumer.Position{Offset: min(in.read.Offset, in.queues.Lowest()), Epoch: -1}
}

// advance moves read past transaction markers, and notes the watermarks that it has reached.
func (in *Input) advance() {
	if len(in.fetched) == 0 && in.received > in.read.Offset {
		in.read = consumer.Position{Offset: in.received, Epoch: -1}
	}

	// All that was written before a watermark was requested lies below it.
	before := in.readAt
	if in.read.Offset >= in.target.offset {
		in.readAt = max(in.readAt, in.target.at)
		in.target = in.latest
	}
	if in.read.Offset >= in.latest.offset {
		in.readAt = in.latest.at
	}

	if in.marks == nil && in.readAt != before { // the watermark stands for the marks of all writers
		for writer := range in.writers() {
			in.queues.AddMark(writer, never, order.Mark{Time: -1, CaughtUp: in.readAt})
		}
	}
}

// writers returns the number of the input's queues.
func (in *Input) writers() int32 {
	if in.feed.Writer == nil {
		return 1
	}
	return in.task.layout.Tasks
}

// moved reports whether the open transaction has something to commit about the input.
func (in *Input) moved() bool { return in.unprocessed().Offset != in.committed || in.queues.HasTaken() }

// head returns the record that is processed next.
func (in *Input) head() *record { return in.next.Record.(*record) }

// pop removes the head, which is processed. Its writer's later marks may count from now on.
func (in *Input) pop() {
	if in.queues.Draining {
		in.kept.wholeQueues = false // put back, such records would be sorted
	}
	if in.next == &in.front.entry {
		in.dequeue()
	} else if in.queues.Take(in.next) {
		in.settleMarks()
	}
}

// firstFetched returns the first record of fetched.
func (in *Input) firstFetched() *consumer.Record { return &in.fetched[0].records[0] }

// dequeue removes the first record of fetched, which is now queued, processed or of no use.
func (in *Input) dequeue() {
	r := in.firstFetched()
	size := len(r.Key) + len(r.Value)
	in.read = consumer.Position{Offset: r.Offset + 1, Epoch: r.LeaderEpoch}
	in.records--
	in.bytes -= size
	in.kept.left(size)
	in.task.hasRead = true

	b := &in.fetched[0]
	b.records = b.records[1:]
	if len(b.records) == 0 {
		*b = batch{}
		in.fetched = in.fetched[1:]
	}
	in.advance()
}

// caughtUp returns the time before which all records that entered the application have passed this input.
func (in *Input) caughtUp() int64 {
	if in.marks != nil {
		return in.marks.caughtUp
	}
	settled, _ := in.queues.Marks(0)
	return settled.CaughtUp
}

// inputs are those from which the records of a node come.
type inputs []*Input

// caughtUp returns the time at which all of them are caught up.
func (list inputs) caughtUp() int64 {
	at := int64(never)
	for _, in := range list {
		at = min(at, in.caughtUp())
	}
	return at
}

// limit returns the event time below which the records of all upstream tasks are processed.
func (list inputs) limit() int64 {
	limit := int64(never)
	for _, in := range list {
		if in.marks != nil {
			limit = min(limit, in.marks.limit)
		}
	}
	return limit
}

// want notes that something waits until the inputs are caught up at a time.
func (list inputs) want(at int64) {
	for _, in := range list {
		if in.caughtUp() < at {
			in.wanted = min(in.wanted, at)
		}
	}
}
