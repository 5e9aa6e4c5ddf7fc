package server

import "sync"

// backgroundTasks are the goroutines of a node that outlive a request. The node stops them and waits for them before it
// closes its logs.
type backgroundTasks struct {
	sync.WaitGroup
	stop chan struct{}
}

// newTasks returns an empty set of goroutines.
func newTasks() *backgroundTasks { return &backgroundTasks{stop: make(chan struct{})} }

// Stopping returns a channel that is closed when the goroutines have to end.
func (t *backgroundTasks) Stopping() <-chan struct{} { return t.stop }

// Stop tells the goroutines to end, without waiting for them. Call it once.
func (t *backgroundTasks) Stop() { close(t.stop) }
