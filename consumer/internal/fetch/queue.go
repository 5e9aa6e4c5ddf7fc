package fetch

import (
	"slices"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// item is an entry of the reader's queue: a new delivery, or a partly read chunk that was put back.
type item struct {
	cell *Cell
	machine.Delivery
	reading *Reading
	scout   *scout // nil until the reader has looked ahead into the chunk

	prev, next *item
}

// due reports whether the reader may take the item now.
func (it *item) due() bool { return !it.paused() && (it.Chunk == nil || !it.cell.atEnd()) }

// paused reports whether the item waits for its partition to be resumed. A new position never does.
func (it *item) paused() bool { return it.Moved == nil && it.cell.paused() }

// queue holds the items that wait for the reader, in order. Each cell lists its own items too, so that a change of one
// partition costs the same however many there are. Driver.mu protects it.
type queue struct {
	head, tail *item
	scanFrom   *item // the items before it are paused; nil if all are
}

func (q *queue) empty() bool { return q.head == nil }

func (q *queue) pushBack(it *item) {
	q.link(it, q.tail, nil)
	it.cell.items = append(it.cell.items, it)
	if q.scanFrom == nil {
		q.scanFrom = it
	}
}

func (q *queue) pushFront(it *item) {
	q.link(it, nil, q.head)
	it.cell.items = slices.Insert(it.cell.items, 0, it)
	q.scanFrom = it
}

func (q *queue) link(it, prev, next *item) {
	q.join(prev, it)
	q.join(it, next)
}

// join makes two items neighbours. nil stands for an end of the queue.
func (q *queue) join(prev, next *item) {
	if prev == nil {
		q.head = next
	} else {
		prev.next = next
	}
	if next == nil {
		q.tail = prev
	} else {
		next.prev = prev
	}
}

func (q *queue) remove(it *item) {
	if q.scanFrom == it {
		q.scanFrom = it.next
	}
	q.join(it.prev, it.next)
	it.prev, it.next = nil, nil
	it.cell.items = slices.DeleteFunc(it.cell.items, func(other *item) bool { return other == it })
}

// resumed must be called when a partition is no longer paused.
func (q *queue) resumed() { q.scanFrom = q.head }

// firstDue returns the first item that the reader may take now, or nil.
func (q *queue) firstDue() *item {
	for q.scanFrom != nil && q.scanFrom.paused() {
		q.scanFrom = q.scanFrom.next
	}
	it := q.scanFrom
	for it != nil && !it.due() {
		it = it.next
	}
	return it
}

// cells returns the cells that have items and for which match returns true, each once.
func (q *queue) cells(match func(*Cell) bool) (list []*Cell) {
	for it := q.head; it != nil; it = it.next {
		if it == it.cell.items[0] && match(it.cell) {
			list = append(list, it.cell)
		}
	}
	return list
}
