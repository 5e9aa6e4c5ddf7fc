package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
)

const (
	// waitInterval is how long a command waits in silence. It is longer than the first rebalance of a group takes by
	// default.
	waitInterval = 5 * time.Second
	// waitReminder is the time after which the same reason is printed again.
	waitReminder = 30 * time.Second
)

// dialWatch is a client.Observer that keeps the result of the last attempt to connect.
type dialWatch struct {
	client.NopObserver
	last atomic.Pointer[client.ConnectEvent]
}

// Connected implements client.Observer.
func (w *dialWatch) Connected(e client.ConnectEvent) { w.last.Store(&e) }

func (w *dialWatch) lastDial() (addr string, err error) {
	if e := w.last.Load(); e != nil {
		return e.Addr, e.Err
	}
	return "", nil
}

// ExplainWait sets a function that returns what the command waits for, or "". The session calls it from another
// goroutine, if it knows no reason itself.
func (s *Session) ExplainWait(reason func() string) { s.ownReason.Store(&reason) }

// waitReason returns why the work does not go on, or "". Reasons of one kind say the same, perhaps with other numbers.
func (s *Session) waitReason() (kind, reason string) {
	for _, w := range s.Client.Metrics().Waits {
		// A command's own work waits for whoever reads its output.
		if w.Cause == "chosen" || w.Cause == "processing" {
			continue
		}
		reason = "still waiting: " + w.Err.Error()
		if !strings.Contains(reason, w.Hint) {
			reason += "; hint: " + w.Hint
		}
		return w.Cause, reason
	}
	if own := s.ownReason.Load(); own != nil {
		reason = (*own)()
	}
	return reason, reason
}

// RegistryWait is the reason of a command that waits for a schema registry.
const RegistryWait = "still waiting for the schema registry: it is slow, cannot be reached, or waits for its brokers"

// ReportRegistryWait says that the command waits for the registry, if stop is not called within a few seconds.
func ReportRegistryWait(stderr io.Writer) (stop func()) {
	return report(context.Background(), stderr, func() (kind, reason string) { return "", RegistryWait })
}

// report asks for a reason to wait until stop is called. It prints reasons of a new kind, and reminders.
func report(ctx context.Context, stderr io.Writer, ask func() (kind, reason string)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { // ends with stop
		ticker := time.NewTicker(waitInterval)
		defer ticker.Stop()
		printed, at := "", time.Time{}
		for {
			select {
			case <-ctx.Done():
				return
			case now := <-ticker.C:
				kind, reason := ask()
				isDue := kind != printed || now.Sub(at) >= waitReminder
				if reason != "" && isDue {
					fmt.Fprintf(stderr, "ottla: %s\n", WithoutGo(reason))
					printed, at = kind, now
				}
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
