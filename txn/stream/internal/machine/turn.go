package machine

import (
	"encoding/binary"
	"slices"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/order"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// turnHeader is the last header of a record that its reader sorts. Its value is varints:
//
//	task | entered | entered - time | time - floor | timestamp - time | undated | origin
//
// entered, floor and timestamp are those of order.Entry. Records with the same key and origin keep their order. An
// earlier release writes and reads only the first four.
const turnHeader = "__stream.turn"

// appendTurn appends the header's value for a result of the current item.
func (st *StageTask) appendTurn(b []byte, to *Feed, time, floor int64) []byte {
	entered, timestamp := st.task.now, time
	var undated, origin int64
	if in := st.current.input; in != nil { // so each later stage waits for the same records, and not for more
		entered = in.next.Entered
		timestamp = in.next.Timestamp
		if in.head().undated {
			undated = 1
		}
		// The changes of one row must share an origin. If timers or several partitions cause them, that is zero.
		hasManyCauses := len(st.schedules) > 0 || (to.mixesInputs && st.task.layout.Plan.Grace == 0)
		if !hasManyCauses {
			origin = in.origin()
		}
	}

	for _, n := range [...]int64{int64(st.task.Number), entered, entered - time, time - floor, timestamp - time,
		undated, origin} {
		b = binary.AppendVarint(b, n)
	}
	return b
}

// origin returns a hash of what fixes the order of the head: its key. In an input topic it is the whole partition,
// unless Grace says that records may be written later than others which they precede.
func (in *Input) origin() int64 {
	r := &in.head().Record
	switch {
	case in.feed.Writer == nil && in.task.layout.Plan.Grace == 0:
		return int64(hash.CRC32C([]byte(in.Topic)) ^ uint32(in.originPartition()))
	case in.hasNoPredecessor(r):
		return r.Offset
	case in.feed.Writer == nil && in.task.layout.Plan.AllowGrowth:
		// Nothing has fixed the order between a key's old and new partition, so the reader must sort them by time. The
		// task's first partition adds nothing, so that its records keep their order while the option is deployed.
		return int64(hash.CRC32C(r.Key) ^ uint32(in.originPartition()-in.task.Number))
	}
	return int64(hash.CRC32C(r.Key))
}

// originPartition returns the partition that counts in an origin. If all partitions of a wide input change the same rows,
// they count as one, because those changes must keep their order.
func (in *Input) originPartition() int32 {
	if in.feed.ordersState {
		return in.task.Number
	}
	return in.Partition
}

// hasNoPredecessor reports whether only its time orders a record. Records without a key do not share one.
func (in *Input) hasNoPredecessor(r *consumer.Record) bool {
	return r.Key == nil && in.feed.Writer == nil && in.task.layout.Plan.Grace > 0
}

// findOrigins decides which records must keep their order on their way through a repartition.
func (p *Plan) findOrigins() {
	causes := make([][]*Feed, len(p.nodes)) // by Node.ID: the feeds whose records make results of the node
	mixed := make([]bool, len(p.nodes))
	isInputTopic := func(f *Feed) bool { return f.Writer == nil }
	for _, n := range p.nodes {
		for _, parent := range n.causes() {
			causes[n.ID] = appendNew(causes[n.ID], causes[parent.ID]...)
			mixed[n.ID] = mixed[n.ID] || mixed[parent.ID]
		}
		if len(n.Stores) > 0 && len(causes[n.ID]) > 1 {
			mixed[n.ID] = slices.ContainsFunc(causes[n.ID], isInputTopic)
		}

		f := p.reads[n.ID]
		if f == nil {
			continue
		}
		// Records with different keys may get the same one here, as the events of an outbox do. Their order would be
		// lost if the stage sorted them first.
		if n.Role == Rekey && f.sorted {
			for _, from := range causes[n.ID] {
				from.keepsOrder = from.keepsOrder || (isInputTopic(from) && !p.sortsForState(from, n))
			}
		}
		f.mixesInputs = mixed[n.ID]
		causes[n.ID], mixed[n.ID] = []*Feed{f}, false
	}
}

// causes returns the parents whose records make results. A change of the table of a Join makes none.
func (n *Node) causes() []*Node {
	if n.Lookup != nil && len(n.Stores) == 0 {
		return n.Parents[:1]
	}
	return n.Parents
}

// sortsForState reports whether the records of a feed are sorted by time, although they are on their way to a Rekey. That
// is so if an operator needs the order between them and another input, in any branch: a join must not get a slow
// producer's record after those of other keys. It is also so if they pass state and then meet another input before the
// Rekey. Other state gets the order of the partition, as in a live run. See also noteSwap.
func (p *Plan) sortsForState(f *Feed, rekey *Node) bool {
	isRekey := func(n *Node) bool { return n == rekey }
	meetsOthers := len(p.above(rekey)) > 1
	return slices.ContainsFunc(p.nodes, func(n *Node) bool {
		if !needsOrder(n) || !slices.Contains(p.feeds[n.ID], f) {
			return false
		}
		return len(p.feeds[n.ID]) > 1 || (meetsOthers && p.follows(n, isRekey, nil))
	})
}

// readTurn moves the header into the other fields. It returns false if the writer does not sort, or is no task.
func (f *front) readTurn(tasks int32) bool {
	last := len(f.Headers) - 1
	if last < 0 || f.Headers[last].Key != turnHeader {
		return false
	}
	rest := f.Headers[last].Value
	next := func() int64 { // zero after the end
		n, size := binary.Varint(rest)
		rest = rest[max(size, 0):]
		return n
	}
	task := next()
	if len(rest) == 0 || task < 0 || task >= int64(tasks) {
		return false
	}

	f.writer = int32(task)
	f.hasTurn = true
	entered := next()
	f.entry.Entered = min(f.entry.Entered, entered)
	f.entry.Floor = entered - next() - next()
	f.entry.Timestamp += next()
	f.undated = next() == 1
	f.origin = uint64(next())

	f.Headers = f.Headers[:last:last]
	if last == 0 {
		f.Headers = nil
	}
	return true
}

// sorts reports whether this program wants the records of a repartition topic in the order of their times.
func (l *Layout) sorts(f *Feed) bool {
	return f.sorted && !l.Plan.ArrivalOrder && l.Tasks <= order.MaxWriters
}

// sortsAlone reports whether an input topic is sorted, also if it meets no other. Otherwise a record within Grace could
// come after a timer or the end of a window that another key has caused. With AllowGrowth, an earlier record of the
// same key may be in a partition that the task has yet to find.
func (l *Layout) sortsAlone(f *Feed) bool {
	hasGrace := l.Plan.Grace > 0 && !l.Plan.ArrivalOrder
	waits := f.timed || (l.Plan.AllowGrowth && f.ordersState)
	return hasGrace && waits && f.Writer == nil
}

// marked reports whether the writers of a feed send marks.
func (l *Layout) marked(f *Feed) bool { return f.marked || l.sorts(f) }
