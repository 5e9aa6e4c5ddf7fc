package consumer

// maxIdleWorkers limits the goroutines that stay after a burst. It needs no timer, and a larger Concurrency still reuses
// most workers, because only the swing of the load makes them idle.
const maxIdleWorkers = 128

// idleWorkers are the goroutines of an engine that wait for records. On live traffic a worker runs out of records after
// nearly each call. A new goroutine would have to look up its id and grow its stack, which costs more than the rest of
// a record's way. The engine's mutex protects the list.
type idleWorkers []*worker

// add reports whether the worker may stay. If so, it has to receive from its channel wake.
func (l *idleWorkers) add(w *worker) bool {
	if len(*l) == maxIdleWorkers {
		return false
	}
	*l = append(*l, w)
	return true
}

// wakeOne wakes the worker that has been idle for the shortest time, whose stack is most likely in a CPU's cache. It
// returns false if there is none.
func (l *idleWorkers) wakeOne() bool {
	last := len(*l) - 1
	if last < 0 {
		return false
	}
	(*l)[last].wake <- true
	*l = (*l)[:last]
	return true
}

// dismiss ends all of them.
func (l *idleWorkers) dismiss() {
	for _, w := range *l {
		w.wake <- false
	}
	*l = nil
}
