package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

const (
	// waitInterval is the time over which a session looks for a reason to wait. It is longer than the first rebalance
	// of a group takes by default.
	waitInterval = 5 * time.Second
	// waitReminder is the time after which the same reason is printed again.
	waitReminder = 30 * time.Second
)

// traffic is what a client has done since the last look.
type traffic struct {
	failedAddr  string
	failure     error // of the last attempt to connect
	coordinator int   // searches for a coordinator
	work        int   // responses to requests that do the command's work
}

// trafficWatch is a client.Observer from which a command learns why it waits.
type trafficWatch struct {
	client.NopObserver
	mu   sync.Mutex
	seen traffic
	all  totals
}

// Connected implements client.Observer.
func (w *trafficWatch) Connected(e client.ConnectEvent) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen.failedAddr, w.seen.failure = e.Addr, e.Err
}

// Requested implements client.Observer.
func (w *trafficWatch) Requested(e client.RequestEvent) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all.ended++
	switch {
	case e.Key == new(message.FindCoordinatorRequest).Key():
		w.seen.coordinator++
	case e.Err == nil && e.Key != new(message.MetadataRequest).Key():
		w.seen.work++
		w.all.worked++
		w.all.lastKey = e.Key
	}
}

func (w *trafficWatch) last() (addr string, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.seen.failedAddr, w.seen.failure
}

func (w *trafficWatch) totals() totals {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.all
}

func (w *trafficWatch) take() traffic {
	w.mu.Lock()
	defer w.mu.Unlock()
	seen := w.seen
	w.seen = traffic{}
	return seen
}

// ExplainWait sets a function that returns what the command waits for, or "". The session calls it from another
// goroutine, if it knows no reason itself.
func (s *Session) ExplainWait(reason func() string) { s.ownReason.Store(&reason) }

// waitReason returns why the work does not go on, or "".
func (s *Session) waitReason(seen traffic) string {
	switch {
	case seen.failure != nil:
		return fmt.Sprintf("still trying %s: %v", seen.failedAddr, seen.failure)
	case seen.coordinator >= 3 && seen.work < seen.coordinator:
		return "still waiting for a coordinator: the cluster names none. Its broker may be down, or fewer brokers " +
			"run than offsets.topic.replication.factor or transaction.state.log.replication.factor asks for"
	}
	for _, t := range s.Client.Topology().Topics() {
		for _, p := range t.Partitions {
			if p.Leader < 0 && seen.work == 0 {
				return fmt.Sprintf("partition %s-%d has no leader; see 'ottla topics describe'", t.Name, p.ID)
			}
		}
	}
	if own := s.ownReason.Load(); own != nil {
		return (*own)()
	}
	return ""
}

// RegistryWait is the reason of a command that waits for a schema registry.
const RegistryWait = "still waiting for the schema registry: it is slow, cannot be reached, or waits for its brokers"

// ReportRegistryWait says that the command waits for the registry, if stop is not called within a few seconds.
func ReportRegistryWait(stderr io.Writer) (stop func()) {
	return report(context.Background(), stderr, waitInterval, func() string { return RegistryWait })
}

// reportWaits prints why the session waits, until stop is called. Without a known cause it describes the stall.
func (s *Session) reportWaits(ctx context.Context, stderr io.Writer) (stop func()) {
	s.traffic.take()
	var requests stall
	looks := 0
	return report(ctx, stderr, waitInterval/looksPerInterval, func() string {
		requests.look(s.traffic.totals(), s.Client.Metrics())
		looks++
		if looks%looksPerInterval != 0 {
			return ""
		}
		return cmp.Or(s.waitReason(s.traffic.take()), requests.reason())
	})
}

// report asks for a reason to wait once in each period, until stop is called. It prints new reasons, and reminders.
func report(ctx context.Context, stderr io.Writer, period time.Duration, ask func() string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { // ends with stop
		ticker := time.NewTicker(period)
		defer ticker.Stop()
		printed, at := "", time.Time{}
		for {
			select {
			case <-ctx.Done():
				return
			case now := <-ticker.C:
				reason := ask()
				isDue := reason != printed || now.Sub(at) >= waitReminder
				if reason != "" && isDue {
					fmt.Fprintf(stderr, "ottla: %s\n", WithoutGo(reason))
					printed, at = reason, now
				}
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
