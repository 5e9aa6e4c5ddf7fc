package machine

// fifo is a queue that keeps its array: in steady state it allocates nothing.
type fifo[T any] struct {
	items []T
	head  int // index of the first item; the slots before it are free
}

func (q *fifo[T]) len() int { return len(q.items) - q.head }

// at returns the i-th item.
func (q *fifo[T]) at(i int) *T { return &q.items[q.head+i] }

func (q *fifo[T]) push(v T) { q.items = append(q.items, v) }

// drop removes the first n items. It moves the rest to the start once half of the array is free.
func (q *fifo[T]) drop(n int) {
	clear(q.items[q.head : q.head+n])
	q.head += n
	if q.head == len(q.items) || (q.head >= 32 && 2*q.head >= len(q.items)) {
		left := copy(q.items, q.items[q.head:])
		clear(q.items[left:])
		q.items, q.head = q.items[:left], 0
	}
}

// truncate keeps only the first n items.
func (q *fifo[T]) truncate(n int) {
	clear(q.items[q.head+n:])
	q.items = q.items[:q.head+n]
}

// shrink moves the items to an array that just fits.
func (q *fifo[T]) shrink() { q.items, q.head = append([]T(nil), q.items[q.head:]...), 0 }
