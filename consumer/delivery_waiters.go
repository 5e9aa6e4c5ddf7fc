package consumer

import (
	"context"
	"slices"
	"sync"
)

// waiters are the calls of Deliveries that wait while another one works the pump. On live traffic a pool has more of them
// than records. So only one is woken at a time, and that one wakes the next if it leaves anything to do. The pump's mutex
// protects them.
type waiters struct {
	line  []chan struct{} // each has the capacity 1
	woken chan struct{}   // of the call that has left the line and has not run yet, or nil
	spare []chan struct{}
}

// wait returns after wakeOne, or when ctx ends. It releases the mutex meanwhile.
func (w *waiters) wait(ctx context.Context, held *sync.Mutex) {
	own := w.channel()
	w.line = append(w.line, own)
	held.Unlock()
	select {
	case <-own:
	case <-ctx.Done():
	}
	held.Lock()

	if w.woken == own {
		w.woken = nil
	} else {
		w.line = slices.DeleteFunc(w.line, func(other chan struct{}) bool { return other == own })
	}
	if len(own) == 0 {
		w.spare = append(w.spare, own)
	}
}

func (w *waiters) channel() chan struct{} {
	last := len(w.spare) - 1
	if last < 0 {
		return make(chan struct{}, 1)
	}
	c := w.spare[last]
	w.spare = w.spare[:last]
	return c
}

// wakeOne wakes the call that has waited longest, unless one is about to run.
func (w *waiters) wakeOne() {
	if w.woken == nil && len(w.line) > 0 {
		w.woken, w.line = w.line[0], w.line[1:]
		w.woken <- struct{}{}
	}
}
