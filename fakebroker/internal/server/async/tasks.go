package async

import "sync"

// Tasks are the goroutines of a node that outlive a request. The node stops them and waits for them before it
// closes its logs.
type Tasks struct {
	sync.WaitGroup
	stop chan struct{}
}

// NewTasks returns an empty set of goroutines.
func NewTasks() *Tasks { return &Tasks{stop: make(chan struct{})} }

// Stopping returns a channel that is closed when the goroutines have to end.
func (t *Tasks) Stopping() <-chan struct{} { return t.stop }

// Stop tells the goroutines to end, without waiting for them. Call it once.
func (t *Tasks) Stop() { close(t.stop) }
