package driver

import (
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// ErrBusy is Submit's error when too many requests are waiting. Nothing was changed.
var ErrBusy = errors.New("controller: too many requests wait for it, try again")

// maxQueued limits both the inbox and the uncommitted proposals. It is above max.connections, and a connection has one
// request at a time.
const maxQueued = 16_384

// post queues f for the driver's goroutine. It never blocks. After an error f will never run.
func (d *Driver) post(f func()) error {
	err := d.inbox.Post(f)
	switch {
	case errors.Is(err, wait.ErrClosed):
		return ErrClosed
	case errors.Is(err, wait.ErrFull):
		return ErrBusy
	}
	return err
}

// Load returns how many requests wait, how many batches this node has committed as the active controller, and how long that took.
func (d *Driver) Load() (waiting int, commits int64, took time.Duration) {
	return d.inbox.Len(), d.commits.Load(), time.Duration(d.commitTime.Load())
}
