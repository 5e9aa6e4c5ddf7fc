package core

import (
	"context"
	"sync"
)

// Goroutines starts the goroutines of something that can be closed, and waits for them. Unlike sync.WaitGroup, it may
// be asked to start one at any time: after Close it refuses. The zero value is ready to use.
type Goroutines struct {
	mu      sync.Mutex
	running int
	gone    chan struct{} // made by Close, and closed when no goroutine runs any more
}

// Go runs f in a goroutine and returns true. After Close it does nothing and returns false.
func (g *Goroutines) Go(f func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.gone != nil {
		return false
	}
	g.running++
	go func() { // the owner makes f return when it closes
		defer g.done()
		f()
	}()
	return true
}

func (g *Goroutines) done() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.running--
	if g.gone != nil && g.running == 0 {
		close(g.gone)
	}
}

// Close makes Go refuse. It reports whether this was the first call.
func (g *Goroutines) Close() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.gone != nil {
		return false
	}
	g.gone = make(chan struct{})
	if g.running == 0 {
		close(g.gone)
	}
	return true
}

// Wait calls Close, and waits until all goroutines have ended. If ctx ends first, it returns its cause.
func (g *Goroutines) Wait(ctx context.Context) error {
	g.Close()
	select {
	case <-g.gone:
		return nil
	default:
	}
	select {
	case <-g.gone:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
