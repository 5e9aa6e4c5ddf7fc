package machine

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/consumer"
)

// lanes has the records of a repartition topic's partition that wait for their turn, in a queue for each writer.
//
// Memory is bounded, and the topic holds the rest. A lane that is full passes over its records, and is then behind. When
// it has run empty, the input goes back for them. So each lane reads the partition once at most.
type lanes struct {
	all    []lane // by task
	budget int    // see isFull

	waiting, behind int // records that are held and not taken; lanes that are behind
	bytes           int // of the waiting records
	takenBytes      int
	moved           bool // the open transaction has taken a record

	frontier int64 // the highest offset at which the input has been
	filling  *lane // the one for which the input has last moved
	ready    *lane // the one whose first record is the input's head
	flushed  bool  // no record waits for its turn
	direct   bool  // the head is the first record of the input's queue, and passes no lane
	awaited  int64 // when the writers must be caught up for the next record to go; never if none waits for that

	unsorted  bool  // some task does not sort the topic
	merged    bool  // the lanes take turns with the other inputs of the stage, one by one
	front     turn  // of the first record of the input's queue
	floor     int64 // see Input.blocker
	readyTurn int64 // the earliest turn when ready was chosen
}

// lane is the records of one writer, in the order of their offsets.
type lane struct {
	held  []held
	taken int // of held, by the open transaction
	bytes int // of the others

	before mark  // the writer's last mark before held
	done   int64 // its records below this offset were processed before held
	// upTo is an offset below which the lane has had its records and marks. Unless it is behind, it also has had those
	// that the input has passed.
	upTo   int64
	behind bool
}

// held is a record in a lane.
type held struct {
	consumer.Record
	turn  turn
	came  int64
	after mark // the writer's last mark before its next record
	size  int
}

const (
	// heldBudget is the default of Options.HeldBudget.
	heldBudget = 8 << 20
	// heldOverhead is about the size of a held.
	heldOverhead = 300
)

// lanesPrefix begins the metadata of an offset above which records were processed. Then follows, in base64, an unsigned
// varint for each task: its records below the offset plus that number are processed.
const lanesPrefix = "done="

// newLanes returns the lanes of an input at its committed offset.
func newLanes(l *Layout, offset int64, metadata string) (*lanes, error) {
	ls := &lanes{all: make([]lane, l.Tasks), budget: l.Plan.HeldBudget, frontier: offset, awaited: never}
	if ls.budget == 0 {
		ls.budget = heldBudget
	}
	for i := range ls.all {
		ls.all[i] = lane{before: noMark(int32(i)), done: offset, upTo: offset}
	}
	text, scattered := strings.CutPrefix(metadata, lanesPrefix)
	if !scattered {
		return ls, nil
	}
	b, err := base64.RawStdEncoding.DecodeString(text)
	for i := range ls.all {
		n, size := binary.Uvarint(b)
		if err != nil || size <= 0 {
			return nil, fmt.Errorf("the metadata %q does not say what was processed of %d tasks: reset the "+
				"application with %s", metadata, l.Tasks, l.Plan.ResetCommand())
		}
		b = b[size:]
		ls.all[i].done, ls.all[i].upTo = offset+int64(n), offset+int64(n)
		ls.frontier = max(ls.frontier, offset+int64(n))
	}
	return ls, nil
}

// isScattered reports whether a record above an offset was processed.
func (ls *lanes) isScattered(offset int64) bool {
	return ls != nil && slices.ContainsFunc(ls.all, func(l lane) bool { return l.processed() > offset })
}

// metadata returns the text to commit with an offset.
func (ls *lanes) metadata(offset int64) string {
	if !ls.isScattered(offset) {
		return ""
	}
	var b []byte
	for i := range ls.all {
		b = binary.AppendUvarint(b, uint64(max(ls.all[i].processed()-offset, 0)))
	}
	return lanesPrefix + base64.RawStdEncoding.EncodeToString(b)
}

// isEmpty reports whether all records that the input has passed are processed.
func (ls *lanes) isEmpty() bool { return ls == nil || (ls.waiting == 0 && ls.behind == 0) }

// lowest returns the offset of the first record that the input has passed, and that is not processed.
func (ls *lanes) lowest() int64 {
	offset := int64(never)
	for i := range ls.all {
		if l := &ls.all[i]; !l.isEmpty() {
			offset = min(offset, l.first().Offset)
		} else if l.behind {
			offset = min(offset, l.upTo)
		}
	}
	return offset
}

// isFull reports whether a lane takes no more. Each may have its share of the budget, and more while there is room. So
// all together hold twice the budget at most, and one record each.
func (ls *lanes) isFull(l *lane) bool {
	return ls.bytes >= ls.budget && l.bytes > ls.budget/len(ls.all)
}

// offer gives a lane its record, unless it has had it or has no room.
func (ls *lanes) offer(r *consumer.Record, t turn, came int64) {
	l := &ls.all[t.task]
	switch {
	case !l.lacks(r.Offset):
	case ls.isFull(l):
		l.behind, l.upTo = true, r.Offset
		ls.behind++
	default:
		h := held{Record: *r, turn: t, came: came, after: *l.newestMark()}
		h.Headers = withoutTurn(h.Headers)
		h.size = heldOverhead + detach(&h.Record)
		l.held, l.upTo = append(l.held, h), r.Offset+1
		ls.count(l, 1, h.size)
	}
}

func (ls *lanes) count(l *lane, records, bytes int) {
	ls.waiting += records
	ls.bytes += bytes
	l.bytes += bytes
}

// detach copies the bytes of a record, which would keep its whole fetch in memory. It returns their number.
func detach(r *consumer.Record) (size int) {
	r.Key, r.Value = slices.Clone(r.Key), slices.Clone(r.Value)
	r.Headers = slices.Clone(r.Headers)
	for i := range r.Headers {
		h := &r.Headers[i]
		h.Key, h.Value = strings.Clone(h.Key), slices.Clone(h.Value)
		size += len(h.Key) + len(h.Value)
	}
	return size + len(r.Key) + len(r.Value)
}

// take removes the first record of the ready lane.
func (ls *lanes) take() {
	l := ls.ready
	size := l.first().size
	ls.count(l, -1, -size)
	l.taken++
	ls.takenBytes += size
	ls.ready, ls.moved = nil, true
}

// forgetTaken frees the records that were taken.
func (ls *lanes) forgetTaken() {
	for i := range ls.all {
		l := &ls.all[i]
		l.before, l.done = l.mark(), l.processed()
		clear(l.held[:l.taken])
		l.held, l.taken = l.held[l.taken:], 0
		if len(l.held) == 0 {
			l.held = nil
		}
	}
	ls.takenBytes = 0
}

// putBack undoes take.
func (ls *lanes) putBack() {
	for i := range ls.all {
		for l := &ls.all[i]; l.taken > 0; l.taken-- {
			ls.count(l, 1, l.held[l.taken-1].size)
		}
	}
	ls.takenBytes, ls.moved = 0, false
	ls.ready, ls.direct = nil, false
}

// move notes that the input goes from one offset to another, for the sake of a lane.
func (ls *lanes) move(from, to int64, filling *lane) {
	ls.behind, ls.filling = 0, filling
	for i := range ls.all {
		l := &ls.all[i]
		l.upTo = l.needs(from)
		l.behind = l.upTo < to
		if l.behind {
			ls.behind++
		}
	}
}

func (l *lane) isEmpty() bool { return l.taken == len(l.held) }
func (l *lane) first() *held  { return &l.held[l.taken] }

// lacks reports whether the writer's record or mark at an offset is the lane's next.
func (l *lane) lacks(offset int64) bool { return !l.behind && offset >= l.upTo }

// needs returns the offset from which the lane goes on, if the input is at a position.
func (l *lane) needs(position int64) int64 {
	if l.behind {
		return l.upTo
	}
	return max(l.upTo, position)
}

// processed returns an offset below which the lane's records are processed.
func (l *lane) processed() int64 {
	if l.taken > 0 {
		return l.held[l.taken-1].Offset + 1
	}
	return l.done
}

// mark returns the last mark that has only processed records before it.
func (l *lane) mark() mark {
	if l.taken > 0 {
		return l.held[l.taken-1].after
	}
	return l.before
}

func (l *lane) newestMark() *mark {
	if len(l.held) > 0 {
		return &l.held[len(l.held)-1].after
	}
	return &l.before
}
