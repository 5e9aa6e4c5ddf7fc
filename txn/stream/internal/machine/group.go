package machine

import (
	"slices"

	"github.com/ottla-kafka/ottla/txn/stream/internal/order"
)

// group is inputs of a stage task whose records wait for each other.
type group struct {
	inputs inputs // those of tables first, because a row goes before a record with the same place
	merge  order.Merge
	latest order.Latest // the last place of each key, to count the records that miss their turn
}

// findGroups puts the inputs of an ordered stage task into one group, and each other input into a group of its own.
func (st *StageTask) findGroups() {
	all := &group{}
	for _, in := range st.inputs {
		switch {
		case !st.ordered || in.feed.loop: // the records of a loop may come only after those that would wait for them
			st.groups = append(st.groups, &group{inputs: inputs{in}})
		case in.feed.table:
			// The partitions of one topic keep their order, because a key's newer row is in the added one.
			ofTopic := int(in.Partition / st.task.layout.Tasks)
			all.inputs = slices.Insert(all.inputs, ofTopic, in)
		default:
			all.inputs = append(all.inputs, in)
		}
	}
	if len(all.inputs) > 0 {
		st.groups = append(st.groups, all)
	}
	keepsDisorder := func(in *Input) bool { return !in.feed.converges || st.task.layout.mergesPartitions(in.feed) }
	for _, g := range st.groups {
		g.merge.Prompt = !slices.ContainsFunc(g.inputs, keepsDisorder)
	}
}

// take processes the earliest record that need not wait. It reports whether there was one, or marks may have moved.
func (st *StageTask) take(now int64) bool {
	st.load.update(now)
	st.task.hasRead = false

	var earliest *Input
	var itsGroup *group
	for _, g := range st.groups {
		in := st.nextOf(g, now)
		if in != nil && (earliest == nil || in.next.Time < earliest.next.Time) {
			earliest, itsGroup = in, g
		}
	}
	if earliest == nil {
		return st.task.hasRead
	}

	st.hasTaken = true
	st.process(earliest, itsGroup)
	return true
}

// nextOf reads the inputs of a group until it knows the one whose record goes next. It returns nil if that must wait.
func (st *StageTask) nextOf(g *group, now int64) *Input {
	merged := len(g.inputs) > 1
	// readMore reads beyond the usual share of memory, for a queue that the merge waits for.
	readMore := func(in *Input) bool {
		if !in.queues.Blocks() || in.seekForWriter() {
			return false
		}
		return st.read(in, merged) || in.queues.IsDraining()
	}
	for {
		g.merge.Partitions = g.merge.Partitions[:0]
		for _, in := range g.inputs {
			in.next = nil
			for in.queues.HasRoom() && st.read(in, merged) {
			}
			in.hasBacklog = len(in.fetched) > 0
			if st.load.holds(in) {
				continue
			}
			if in.next != nil { // its record bypasses the queues
				return in
			}

			in.queues.Position = in.position()
			in.queues.Unread = in.marks == nil && in.queues.Position < max(in.received, in.newEnd.offset)
			g.merge.Partitions = append(g.merge.Partitions, in.queues)
		}

		if e, inTurn := g.merge.Next(now); e != nil {
			return st.choose(g, e, inTurn)
		}
		if !slices.ContainsFunc(g.inputs, readMore) {
			return nil
		}
	}
}

// choose makes an entry the next one of its input, and returns that.
func (st *StageTask) choose(g *group, e *order.Entry, inTurn bool) (chosen *Input) {
	for _, in := range g.inputs {
		if in.queues.Has(e) {
			chosen = in
		}
		isSorted := in.marks != nil && !in.queues.Draining && !st.load.holds(in)
		if inTurn && isSorted { // so clocks follow the records without waiting for more marks
			in.marks.limit = max(in.marks.limit, min(in.queues.Floor, e.Time))
		}
	}
	chosen.next = e
	return chosen
}
