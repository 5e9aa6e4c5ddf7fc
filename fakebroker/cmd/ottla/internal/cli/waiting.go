package cli

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
)

const (
	// waitDelay is how long a command waits in silence. By default, a group's first rebalance takes 3 s.
	waitDelay = 4 * time.Second
	// waitReminder is the time after which the same reason is printed again.
	waitReminder = 30 * time.Second
)

// ReportRegistryWait says that the command waits for the registry, if stop is not called within a few seconds.
func ReportRegistryWait(io Streams) (stop func() bool) {
	return time.AfterFunc(waitDelay, func() {
		io.Notef("still waiting for the schema registry: it is slow, cannot be reached, or waits for its brokers")
	}).Stop
}

// oldestWait returns the entry of the client's table of waits that the user should know of.
func (s *Session) oldestWait() (client.Wait, bool) {
	for _, w := range s.Client.Metrics().Waits {
		// A command's own work waits for whoever reads its output.
		if w.Cause != "chosen" && w.Cause != "processing" {
			return w, time.Since(w.Since) >= waitDelay
		}
	}
	return client.Wait{}, false
}

// reportWaits prints why the work does not go on, until stop is called: each new cause, and reminders.
func (s *Session) reportWaits(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { // ends with stop
		printed, at := "", time.Time{}
		for wait.Sleep(ctx, waitDelay/16) == nil {
			w, waiting := s.oldestWait()
			if !waiting || (w.Cause == printed && time.Since(at) < waitReminder) {
				continue
			}
			reason := w.Err.Error()
			if !strings.Contains(reason, w.Hint) {
				reason += "; hint: " + w.Hint
			}
			s.Notef("still waiting: %s", WithoutGo(reason))
			printed, at = w.Cause, time.Now()
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
