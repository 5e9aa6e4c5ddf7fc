package wait

import (
	"context"
	"time"
)

// Sleep waits for d, or until ctx ends. It returns the cause if ctx has ended, even if d has passed too.
func Sleep(ctx context.Context, d time.Duration) error {
	Pause(ctx.Done(), d)
	return context.Cause(ctx)
}

// Pause waits for d. It returns false if stop is closed first.
func Pause(stop <-chan struct{}, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-stop:
		return false
	}
}
