package machine

import "container/heap"

// A record that is set aside keeps its sequence, its state and its place in the queue of its key, and Frontier does not
// pass it. But it leaves the buffer: Len and Bytes no longer count it, nor the finished records after it.

// SetAside moves the oldest task out of the buffer, if there is one and accept agrees. accept may change the item.
// taken says that Take has returned the record.
func (w *Work[T]) SetAside(accept func(seq uint64, item *T, taken bool) bool) bool {
	if w.tasks.len() == 0 {
		return false
	}
	t := w.tasks.at(0)
	if !accept(w.first, &t.item[0], t.state != offered) {
		return false
	}
	heap.Push(&w.aside, &asideTask[T]{task: *t, seq: w.first})
	w.dropFirst()
	return true
}

// IsAside reports whether a record is set aside.
func (w *Work[T]) IsAside(seq uint64) bool { return seq < w.first && w.aside.find(seq) != nil }

// Aside returns how many records are set aside.
func (w *Work[T]) Aside() int { return len(w.aside.byOffset) }

// Buffered visits the unfinished tasks of the buffer. It returns the positions after the last task that was ever taken,
// and after the last of all. Both are at least BufferStart.
func (w *Work[T]) Buffered(visit func(*T)) (started, end Position) {
	started = w.BufferStart()
	end = started
	for i := range w.tasks.len() {
		t := w.tasks.at(i)
		if t.state != finished {
			visit(&t.item[0])
		}
		if w.first+uint64(i) < w.started {
			started = t.next
		}
		end = t.next
	}
	return started, end
}

// beforeAside lowers a position to the first record that is set aside.
func (w *Work[T]) beforeAside(p Position) Position {
	if w.Aside() == 0 || p.Offset < w.aside.byOffset[0].next.Offset {
		return p
	}
	next := w.aside.byOffset[0].next
	return Position{next.Offset - 1, next.Epoch}
}

type asideTask[T any] struct {
	task[T]
	seq   uint64
	index int // in asideTasks.byOffset

	older, newer *asideTask[T] // by sequence
}

// asideTasks implements heap.Interface. After a truncation, a later record can have a lower offset.
type asideTasks[T any] struct {
	byOffset []*asideTask[T]
	bySeq    map[uint64]*asideTask[T]

	oldest, newest *asideTask[T]
}

func (a *asideTasks[T]) find(seq uint64) *task[T] {
	if t := a.bySeq[seq]; t != nil {
		return &t.task
	}
	return nil
}

func (a *asideTasks[T]) remove(seq uint64) {
	heap.Remove(a, a.bySeq[seq].index)
	if a.Len() == 0 {
		*a = asideTasks[T]{} // a map never shrinks
	}
}

func (a *asideTasks[T]) Len() int { return len(a.byOffset) }

func (a *asideTasks[T]) Less(i, j int) bool {
	return a.byOffset[i].next.Offset < a.byOffset[j].next.Offset
}

func (a *asideTasks[T]) Swap(i, j int) {
	list := a.byOffset
	list[i], list[j] = list[j], list[i]
	list[i].index, list[j].index = i, j
}

func (a *asideTasks[T]) Push(x any) {
	t := x.(*asideTask[T])
	if a.bySeq == nil {
		a.bySeq = map[uint64]*asideTask[T]{}
	}
	t.index = a.Len()
	a.byOffset, a.bySeq[t.seq] = append(a.byOffset, t), t
	a.link(a.newest, t)
	a.link(t, nil)
}

// link makes two tasks neighbours. nil stands for an end of the list.
func (a *asideTasks[T]) link(older, newer *asideTask[T]) {
	if older != nil {
		older.newer = newer
	} else {
		a.oldest = newer
	}
	if newer != nil {
		newer.older = older
	} else {
		a.newest = older
	}
}

func (a *asideTasks[T]) Pop() any {
	last := a.Len() - 1
	t := a.byOffset[last]
	a.byOffset[last] = nil
	a.byOffset = a.byOffset[:last]
	delete(a.bySeq, t.seq)
	a.link(t.older, t.newer)
	return t
}
