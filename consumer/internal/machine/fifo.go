package machine

// fifo is a queue in a ring. In steady state it neither allocates nor moves its items.
type fifo[T any] struct {
	ring  []T // the free slots are zero
	head  int // index of the first item
	count int
}

func (q *fifo[T]) len() int { return q.count }

// at returns the i-th item.
func (q *fifo[T]) at(i int) *T { return &q.ring[q.index(i)] }

func (q *fifo[T]) index(i int) int {
	if i >= len(q.ring)-q.head {
		return i + q.head - len(q.ring)
	}
	return i + q.head
}

// push appends a zero item, for the caller to fill.
func (q *fifo[T]) push() *T {
	if q.count == len(q.ring) {
		q.resize(q.count + q.count/2 + 1)
	}
	q.count++
	return q.at(q.count - 1)
}

// pushFront inserts an item before the first.
func (q *fifo[T]) pushFront(item T) {
	q.push() // for its slot
	q.head = q.index(len(q.ring) - 1)
	*q.at(0) = item
}

// drop removes the first n items.
func (q *fifo[T]) drop(n int) {
	q.zero(0, n)
	q.head, q.count = q.index(n), q.count-n
	if q.count == 0 { // so that light traffic stays in the same few cache lines
		q.head = 0
	}
}

// truncate keeps only the first n items.
func (q *fifo[T]) truncate(n int) {
	q.zero(n, q.count)
	q.count = n
}

func (q *fifo[T]) zero(from, to int) {
	var none T
	for i := from; i < to; i++ {
		*q.at(i) = none
	}
}

// shrink moves the items to an array that just fits.
func (q *fifo[T]) shrink() { q.resize(q.count) }

func (q *fifo[T]) resize(slots int) {
	ring := make([]T, slots)
	n := copy(ring[:q.count], q.ring[q.head:])
	copy(ring[n:q.count], q.ring)
	q.ring, q.head = ring, 0
}
