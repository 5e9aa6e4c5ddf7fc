// Package service has the scenarios of the areas producer, consumer and typed.
//
// A scenario is a service with one or more pods (pods.go), which run one program (produce.go, consume.go, table.go).
// Other programs write its input (upstream.go) and read its output. It reaches the cluster over a link of its own
// (network.go), while things fail (faults.go) and an operator deploys it (operator.go). Each record is an item, which
// notes what became of it. At the end, audit.go turns the items into measures.
package service

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/outcome"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

const (
	lead       = 20 * time.Second // before the service starts, for the history and for early faults
	aftermath  = 15 * time.Second // in which the service may still do what it must not
	standstill = 200 * time.Second
	longest    = 15 * time.Minute
)

// fixture is one run of a scenario. Its times count from the start of the first pod.
type fixture struct {
	plan
	start    time.Time
	cluster  *fakebroker.Cluster
	registry *registry.Registry
	outside  *client.Client // of the other programs, on a perfect link
	network  network
	faults   []*trouble
	calm     time.Duration // when the input and all faults have ended
	operator operator
	items    []*item
	arrivals chan *item // what a producing service is asked to send

	mu           sync.Mutex // for what follows, and the results in items
	out          outcome.Outcome
	lastProgress time.Duration // when a record was last done
	lastCall     time.Duration // when a decoder or a handler was last called
	probes       [states]probeCounts
	tables       map[int]*consumer.Table[string, event] // by pod
	newestOffset map[keyInPartition]int64               // that a handler has finished

	marksOutages bool // the handler returns Unavailable, whatever the fault has drawn; protected by mu
}

// Run runs the scenario that package draw decides. Call it inside testing/synctest, and then end the process.
func Run(area string) *outcome.Outcome {
	f := &fixture{plan: drawPlan(area), start: time.Now().Add(lead)}
	f.tables, f.newestOffset = map[int]*consumer.Table[string, event]{}, map[keyInPartition]int64{}
	f.calm = f.length
	f.drawFaults()
	f.drawItems()
	f.drawNetwork()
	f.startCluster()
	f.startMeasures()

	if f.produces() {
		f.arrivals = make(chan *item, len(f.items))
		go f.offerItems()
	} else {
		f.startUpstream()
	}
	go f.readOutput()
	for _, t := range f.faults {
		go t.play()
	}
	f.until(0)
	f.startOperator()

	f.until(f.calm + aftermath)
	for f.isBusy() {
		time.Sleep(2 * time.Second)
	}
	end := f.now()
	f.update(f.auditTables)
	f.stopService()

	f.mu.Lock() // for good, because the outcome is printed while goroutines still run
	f.audit(end)
	return &f.out
}

// isBusy reports whether work is left, and has not stood still for long.
func (f *fixture) isBusy() bool {
	f.noteSkipped()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.now() > min(longest, max(f.calm, f.lastProgress)+standstill) {
		return false
	}
	return f.operator.orders > 0 || slices.ContainsFunc(f.items, (*item).isOpen)
}

func (f *fixture) now() time.Duration    { return time.Since(f.start) }
func (f *fixture) until(t time.Duration) { time.Sleep(t - f.now()) }

func (f *fixture) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// must is for the calls that set a scenario up. The comparison reports the panic.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
