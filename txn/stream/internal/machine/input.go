package machine

import (
	"slices"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// Reader passes the records of a partition to the operators.
type Reader interface {
	// Decode decodes a record, and returns its event time.
	Decode(r *consumer.Record) (time int64, err error)
	// Deliver passes the last decoded record on.
	Deliver()
}

// Input is a partition that a task reads.
type Input struct {
	client.TopicPartition
	feed    *Feed
	rank    int // at equal times the lower one goes first
	readers []Reader

	queue          []batch
	records, bytes int // in queue
	items          int // of Task.Items
	kept           kept

	lanes *lanes            // nil unless it is a repartition topic
	read  consumer.Position // after the records that have left queue
	seeks bool              // see Seek

	decoded  bool  // the readers have the head
	headTime int64 // of that record
	headErr  error // why it cannot be decoded
	// headTimes has the time that each reader has found in that record.
	headTimes []int64
	tombstone int64 // the time of those since the last value; see noteTombstone

	next      consumer.Position // of the first record that is not processed; the offset is -1 if unknown
	committed int64             // -1 if the group has no offset
	metadata  string            // of the offset at which the task has started
	received  int64             // all records below this offset were queued

	latest   watermark // the newest one
	target   watermark // the one that next is to reach. Under load, next never reaches the newest
	readAt   int64     // all records that were written before this time are processed
	wanted   int64     // the earliest time at which the task needs to be caught up; see Task.Plan
	lastCame int64     // when the last record for the operators was queued
	stuck    standstill

	// Ends of the partition: an old one, for as long as records are below it, and the newest.
	oldEnd, newEnd end

	marks *marks // nil unless the feed has them
}

// watermark says that all records that were written before a time are below an offset.
type watermark struct{ offset, at int64 }

// end says that all records below an offset could be read at a time.
type end struct{ offset, at int64 }

// batch is records that were fetched together.
type batch struct {
	records  []consumer.Record
	came     int64 // when they were queued
	readable int64 // they could be read by then
}

// The limits of an input's queue.
const maxQueuedRecords, maxQueuedBytes = 10_000, 4 << 20

// Add queues records of the partition.
func (in *Input) Add(records []consumer.Record, now int64) {
	in.received = records[len(records)-1].Offset + 1
	b := batch{records, now, in.readableSince(in.received, now)}
	in.queue = append(in.queue, b)
	if in.kept.whole {
		in.kept.batches = append(in.kept.batches, b)
	}
	in.count(records)
	hasValue := func(r consumer.Record) bool { return r.Value != nil }
	if !in.feed.dropsNulls || slices.ContainsFunc(records, hasValue) {
		in.lastCame = now
	}
}

// readableSince returns a time by which the records below an offset could be read.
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
		in.newEnd = end{offset, at}
	}
}

func (in *Input) count(records []consumer.Record) {
	in.records += len(records)
	for i := range records {
		in.bytes += len(records[i].Key) + len(records[i].Value)
	}
}

// Full reports whether the partition should be paused.
func (in *Input) Full() bool { return in.records >= maxQueuedRecords || in.bytes >= maxQueuedBytes }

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

// Lag returns how many offsets are not processed, as far as that is known.
func (in *Input) Lag() int64 {
	if in.next.Offset < 0 {
		return int64(in.records)
	}
	return max(in.latest.offset, in.received, in.next.Offset) - in.next.Offset
}

func (in *Input) advance() {
	if len(in.queue) == 0 && in.received > in.read.Offset {
		in.read = consumer.Position{Offset: in.received, Epoch: -1}
	}
	in.next = in.read
	if !in.lanes.isEmpty() {
		in.next = consumer.Position{Offset: min(in.read.Offset, in.lanes.lowest()), Epoch: -1}
	}
	if in.next.Offset >= in.target.offset {
		in.readAt, in.target = max(in.readAt, in.target.at), in.latest
	}
	if in.next.Offset >= in.latest.offset {
		in.readAt, in.target = in.latest.at, in.latest
	}
}

// hasHead reports whether the input has a record to be processed next.
func (in *Input) hasHead() bool {
	if in.lanes != nil {
		return in.lanes.ready != nil || in.lanes.direct
	}
	return len(in.queue) > 0
}

// isMerged reports whether the input's lanes take turns with the other inputs of the stage.
func (in *Input) isMerged() bool { return in.lanes != nil && in.lanes.merged }

// heldHead returns the head if it is in a lane, or nil.
func (in *Input) heldHead() *held {
	if in.lanes == nil || in.lanes.ready == nil {
		return nil
	}
	return in.lanes.ready.first()
}

func (in *Input) head() *consumer.Record {
	if h := in.heldHead(); h != nil {
		return &h.Record
	}
	return in.fetched()
}

// headCame returns when the head was queued.
func (in *Input) headCame(now int64) int64 {
	var came *int64
	if h := in.heldHead(); h != nil {
		came = &h.came
	} else {
		came = &in.queue[0].came
	}
	*came = min(*came, now) // the clock may have been set back
	return *came
}

// headCameForMarks is headCame for a wait that only marks can end. They take seconds, so a backlog would crawl if it
// waited for new ones after each fetch. Any from after the head could be read will do.
func (in *Input) headCameForMarks(now int64) int64 {
	came := in.headCame(now)
	if in.lanes != nil { // the records of a repartition topic say when they were sent
		return came
	}
	return min(came, in.queue[0].readable)
}

// hasUnread reports whether a topic that is no repartition topic is known to have records that are not queued.
func (in *Input) hasUnread() bool { return in.lanes == nil && in.received < in.newEnd.offset }

// headTurn returns the event time by which the head takes turns with those of other inputs.
func (in *Input) headTurn() int64 {
	if in.heldHead() != nil && in.headTime > 0 {
		return in.lanes.readyTurn
	}
	return in.headTime
}

// moved reports whether the open transaction has something to commit about the input.
func (in *Input) moved() bool {
	return in.next.Offset != in.committed || (in.lanes != nil && in.lanes.moved)
}

// pop removes the head.
func (in *Input) pop() {
	in.decoded = false
	switch ls := in.lanes; {
	case ls == nil:
		in.dequeue()
	case ls.direct:
		ls.direct, in.kept.wholeLanes = false, false
		in.dequeue()
	default:
		l := ls.ready
		before := l.mark()
		ls.take()
		if in.marks != nil && l.mark() != before {
			in.marks.add(l.mark())
		}
		if ls.takenBytes > ls.budget {
			ls.forgetTaken()
			in.kept.wholeLanes = false
		}
	}
	in.advance()
}

// fetched returns the first record of the queue.
func (in *Input) fetched() *consumer.Record { return &in.queue[0].records[0] }

// dequeue removes the first record of the queue. Call advance afterwards.
func (in *Input) dequeue() {
	r := in.fetched()
	in.read = consumer.Position{Offset: r.Offset + 1, Epoch: r.LeaderEpoch}
	in.records--
	in.bytes = in.bytes - len(r.Key) - len(r.Value)
	in.kept.left(len(r.Key) + len(r.Value))
	if in.lanes != nil {
		in.lanes.frontier = max(in.lanes.frontier, in.read.Offset)
	}
	if b := &in.queue[0]; len(b.records) > 1 {
		b.records = b.records[1:]
	} else {
		*b, in.queue = batch{}, in.queue[1:]
	}
}

// decode gives the head to the readers. A record that cannot be decoded has the time -1, so it goes first.
func (in *Input) decode() {
	in.decoded = true
	in.headTimes = in.headTimes[:0]
	for _, reader := range in.readers {
		in.headTime, in.headErr = reader.Decode(in.head())
		if in.headErr != nil {
			in.headTime = -1
			return
		}
		in.headTimes = append(in.headTimes, in.headTime)
	}
}

// caughtUp returns the time before which all records that entered the application have passed this input.
func (in *Input) caughtUp() int64 {
	if in.marks != nil {
		return in.marks.caughtUp
	}
	return in.readAt
}

// inputs are those from which the records of a node come.
type inputs []*Input

func (list inputs) caughtUp() int64 {
	at := int64(never)
	for _, in := range list {
		at = min(at, in.caughtUp())
	}
	return at
}

// limit returns the event time below which upstream tasks have sent all records.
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
