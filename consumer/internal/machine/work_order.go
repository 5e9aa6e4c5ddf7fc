package machine

// Order says which records of a partition wait for each other.
type Order uint8

// The values of Order.
const (
	// ByKey makes a record wait for the earlier ones with its key. A record without a key waits for none.
	ByKey Order = iota
	// Serial makes a record wait for all earlier ones, as if they had one key.
	Serial
	// ByPartition is for a driver that runs one batch at a time. It is ByKey, and a record that has failed also blocks all
	// later ones. A handler that stores the offset of its last record would otherwise skip the failed one.
	ByPartition
)

// barrier is the state of the order ByPartition. In the other orders it stays zero.
type barrier struct {
	count     int    // of the tasks that block
	first     uint64 // the oldest of them, if count > 0; no later record starts
	overtaken uint64 // the records before this one never block
}

// ignoresKeys reports whether no record is in the queue of its key. As long as each batch is finished before the next
// one is taken, the order of the log keeps that of the keys, and the queues would be a third of what a record costs.
func (w *Work[T]) ignoresKeys() bool { return w.order == ByPartition && w.KeyOf != nil && !w.keyed }

// chooseKeys decides before records are taken whether their keys matter: only if others are taken already.
func (w *Work[T]) chooseKeys() {
	untouched := w.backlog.Offered == w.tasks.len() && w.started <= w.first && w.Aside() == 0
	switch {
	case !untouched:
		w.sortByKey()
	case w.keyed:
		w.keyed = false
		w.lineUpAgain()
	}
}

// sortByKey puts the records into the queues of their keys, if these were ignored so far.
func (w *Work[T]) sortByKey() {
	if w.ignoresKeys() {
		w.keyed = true
		w.lineUpAgain()
	}
}

// lineUpAgain rebuilds the queues. No record has failed, so the unfinished ones before w.started all run.
func (w *Work[T]) lineUpAgain() {
	clear(w.queues)
	w.ready.deleteFunc(func(uint64) bool { return true })
	w.backlog, w.running = Backlog{}, 0
	for i := range w.tasks.len() {
		if t := w.tasks.at(i); t.state != finished {
			w.lineUp(w.first+uint64(i), t, w.queueOf(w.KeyOf(&t.item)))
		}
	}
	started := w.started
	w.takeWhile(func(seq uint64, _ *task[T]) bool { return seq < started })
}

// Block notes that a running record needs another call. With ByPartition, no later record starts until it is finished
// or overtaken.
func (w *Work[T]) Block(seq uint64) {
	w.sortByKey()
	b := &w.barrier
	if w.order != ByPartition || seq < b.overtaken {
		return
	}
	t := w.task(seq)
	if t == nil || t.state != running || t.blocks {
		return
	}

	t.blocks = true
	if b.count == 0 || seq < b.first {
		b.first = seq
	}
	b.count++
}

// Overtake notes that the handler has processed a record. It does not rely on the order of the records up to that one,
// so from now on only their keys wait for them. Otherwise each bad record would stop its partition for all its attempts.
func (w *Work[T]) Overtake(seq uint64) {
	if w.order != ByPartition {
		return
	}
	b := &w.barrier
	b.overtaken = max(b.overtaken, seq+1)
	for b.count > 0 && b.first <= seq {
		w.unblock(w.task(b.first))
	}
}

// OvertakeAll is Overtake for all records that were offered so far.
func (w *Work[T]) OvertakeAll() {
	if n := w.tasks.len(); n > 0 {
		w.Overtake(w.first + uint64(n) - 1)
	}
}

// Unblock notes that a running record needs another call, and that only its key has to wait for it. Unlike after Overtake,
// Block still applies to it.
func (w *Work[T]) Unblock(seq uint64) {
	w.sortByKey()
	if t := w.task(seq); t != nil && t.blocks {
		w.unblock(t)
	}
}

// Blocked reports whether a record keeps all later ones from starting.
func (w *Work[T]) Blocked() bool { return w.barrier.count > 0 }

func (w *Work[T]) unblock(t *task[T]) {
	b := &w.barrier
	t.blocks = false
	b.count--
	for b.count > 0 && !w.blocks(b.first) {
		b.first++
	}
}

func (w *Work[T]) blocks(seq uint64) bool {
	t := w.task(seq)
	return t != nil && t.blocks // between the records that are set aside, the finished ones are gone
}

// Ready reports whether Take would return a record. A record before the barrier may start: it has waited for its key,
// and the driver may need it to be finished before it retries a later one.
func (w *Work[T]) Ready() bool {
	return w.ready.len() > 0 && (w.barrier.count == 0 || w.ready.peek() < w.barrier.first)
}
