//go:build explore

package crowd

import (
	"context"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// longestLife limits how long the callers of one life go on.
const longestLife = 30 * time.Millisecond

// A life is one value, from its creation until all calls have returned.
type life struct {
	*world
	makers map[reflect.Type]func() reflect.Value

	// patient is the context that does not end while calls run. A type without Close replaces it.
	patient context.Context
	// ripe, if set, reports that the value is at work. Some lives wait for that, because a group may take longer
	// to form than a life lasts.
	ripe    func() bool
	closers []func()

	mayClose atomic.Bool
	over     atomic.Bool
	pending  sync.WaitGroup // callbacks that must still run
}

func (w *world) newLife() *life {
	l := &life{world: w, makers: map[reflect.Type]func() reflect.Value{}, patient: context.Background()}
	makes(l, l.ctx)
	makes(l, time.Now)
	makes(l, func() error { return nil })
	return l
}

// atEnd adds a function that ends the life while the callers still run. The last one runs first.
func (l *life) atEnd(f func() error) {
	l.closers = append(l.closers, func() { _ = f() })
}

func (l *life) end() {
	for _, f := range slices.Backward(l.closers) {
		f()
	}
}

// live runs one life of a crowd.
func (l *life) live(c crowd) {
	calls := chooseCalls(c.start(l))
	l.mayClose.Store(oneIn(4))
	var callers sync.WaitGroup
	begin := make(chan struct{})
	for range oneOf(2, 4, 8, 32) {
		callers.Go(func() {
			<-begin
			l.keepCalling(calls)
		})
	}
	close(begin)
	if l.ripe != nil && !l.mayClose.Load() && oneIn(2) {
		l.awaitRipe()
	}
	time.Sleep(moment(longestLife))
	l.mayClose.Store(true)
	time.Sleep(moment(longestLife / 10))
	l.end()
	l.over.Store(true)
	callers.Wait()
	l.pending.Wait()
}

// awaitRipe gives up soon, because the calls of this life may keep the value from working.
func (l *life) awaitRipe() {
	for end := time.Now().Add(3 * longestLife); !l.ripe() && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
}

// chooseCalls returns all calls or a few. With few, two particular ones meet far more often.
func chooseCalls(subjects []subject) []call {
	var all []call
	for _, s := range subjects {
		all = append(all, s.calls...)
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(len(all), oneOf(2, 4, 8, len(all)/2, len(all)))]
}

// keepCalling is one caller. It rests now and then, so that the value's own goroutines get a processor.
func (l *life) keepCalling(calls []call) {
	for n := 1; !l.over.Load(); n++ {
		c := oneOf(calls...)
		if !c.closes || l.mayClose.Load() {
			l.tally.note(c.name, c.do(l))
		}
		switch {
		case n%16 == 0:
			time.Sleep(moment(2 * time.Millisecond))
		case oneIn(4):
			runtime.Gosched()
		}
	}
}

// once checks C4 for one callback. The callback calls ran. The caller passes the result of its call to returned.
func (l *life) once(what string) (ran func(), returned func(error) error) {
	var results atomic.Int32
	l.pending.Add(1)
	ran = func() {
		if results.Add(1) > 1 {
			l.t.Errorf("%s has a second result", what)
			return
		}
		l.pending.Done()
	}
	return ran, func(err error) error {
		if err != nil {
			ran()
		}
		return err
	}
}

// closesInAnyOrder is atEnd for two values that use each other.
func (l *life) closesInAnyOrder(a, b func() error) {
	if oneIn(2) {
		a, b = b, a
	}
	l.atEnd(a)
	l.atEnd(b)
}
