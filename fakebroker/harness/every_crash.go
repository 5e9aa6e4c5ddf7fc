package harness

import (
	"context"
	"flag"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// EveryCrash fails the test unless a pipeline processes each record exactly once, wherever it crashes. It runs the
// pipeline many times on copies of a cluster, with one fault in each run:
//
//	worker killed    before or after the broker applies a request; a new worker continues
//	response lost    the broker applies the request and closes the connection
//	request late     it arrives after the worker has reconnected and moved on
//	broker killed    before or after it applies a request; it restarts, and other brokers take over meanwhile
//
// It tries each fault at each request that the pipeline sends. The package comment has an example.
//
// CheckExactlyOnce checks each run; opts are its options. Group is required: a run ends when the group has committed
// all records of in. For a queue, use ShareGroup. For a stream.App, whose results may come later, add AwaitOutput.
//
// run is one worker from its start to its end. It must use the cluster that it gets, return when ctx ends, and leave no
// goroutine running. If it returns earlier, it is restarted after 100 ms, as by a supervisor.
//
// Each run uses virtual time, as in testing/synctest, so waiting costs nothing. Clients must therefore connect in
// memory: with client.Cluster(k), or with k.DialContext as the dialer of another client. Do not call EveryCrash inside
// synctest.Test. The clock of a run begins at the time of the call.
//
// Each crash is a subtest, and some run in parallel. The first failure prints the command that repeats it, and no
// further subtests start. Points sets how many crashes to try.
func EveryCrash(t *testing.T, k *fakebroker.Cluster, run func(ctx context.Context, k *fakebroker.Cluster) error, in, out string, opts ...Option) {
	t.Helper()
	if hasJob() {
		return
	}
	c := &crashTest{worker: run, in: in, out: out, opts: options(append([]Option{Within(5 * time.Minute)}, opts...)), covered: coverage{}}
	if c.opts.group == "" && c.opts.queue == "" {
		t.Fatalf("EveryCrash needs the consumer group of the pipeline: add harness.Group or harness.ShareGroup")
	}
	c.copies = copiesOf(t, k)
	defer c.test.watch(t)()
	c.explore(t, c.first, c.opts.points)
	switch {
	case t.Failed():
	case len(c.covered) == 0:
		t.Errorf("EveryCrash has tried no crash: -run selects none, or this time the pipeline has sent other requests")
	default:
		table, n := c.covered.table()
		promise := "exactly once"
		if c.opts.queue != "" {
			promise = "at least once"
		}
		t.Logf("EveryCrash: %d crashes in %s, %s after each\n%s", n, time.Since(c.first.now).Round(time.Millisecond), promise, table)
	}
}

// Points makes EveryCrash try n crashes. By default it tries each possible crash once. A smaller n samples them evenly
// over faults and requests. A larger n adds pairs, in which a second fault hits the worker that replaced a killed one.
func Points(n int) Option { return func(s *settings) { s.points = n } }

// crashTest is one call of EveryCrash.
type crashTest struct {
	copies
	worker  func(ctx context.Context, k *fakebroker.Cluster) error
	in, out string
	opts    *settings

	turn    int // varies the choice of spread
	mu      sync.Mutex
	covered coverage
}

// explore runs the pipeline from a moment without faults, and then once with each crash that is possible in that run.
// budget is how many crashes to try; 0 means each once.
func (c *crashTest) explore(t *testing.T, from moment, budget int) {
	first := c.runPipeline(t, from, nil)
	points := first.points()
	switch {
	case len(points) == 0:
		t.Fatalf("EveryCrash: no request has arrived: connect with client.Cluster(k) or k.DialContext, where k is the argument of run: %v", first.err)
	case first.err != nil && from.trace == "":
		t.Fatalf("EveryCrash: the pipeline fails without any fault: %v", first.err)
	case first.err != nil:
		t.Fatalf("%swithout another fault: %v", from.trace, first.err)
	}
	chosen := points
	if budget > 0 && selectedDepth(t) == 0 {
		chosen = c.spread(points, budget)
	}
	runParallel(t, len(chosen), func(i int) {
		t.Run(chosen[i].name(), func(t *testing.T) { c.try(t, from, chosen[i]) })
	})
	// A run can end before the request that the first one sent last, so a small sample may have hit nothing.
	if len(chosen) < len(points) && len(c.covered) == 0 && !t.Failed() {
		t.Run(points[0].name(), func(t *testing.T) { c.try(t, from, points[0]) })
	}

	left := max(budget-len(points), 0)
	points = slices.DeleteFunc(points, func(p *point) bool { return !p.successor() })
	if selectedDepth(t) < 2 {
		points = c.spread(points, (left+minSecondCrashes-1)/minSecondCrashes)
	}
	for i, p := range points {
		if t.Failed() {
			return
		}
		share := left / (len(points) - i)
		left -= share
		p.at.trace = from.trace + p.String() + "; then "
		t.Run(p.name()+",_then", func(t *testing.T) { c.explore(t, p.at, share) })
	}
}

// minSecondCrashes is the fewest second crashes to try after a first one, because finding their requests costs a run.
const minSecondCrashes = 20

// try runs the pipeline with one crash.
func (c *crashTest) try(t *testing.T, from moment, p *point) {
	trace := from.trace + p.String()
	if p.successor() {
		from = p.at
	}
	l := c.runPipeline(t, from, p)
	if l.err != nil {
		t.Fatalf("%s: %v\n%s", trace, l.err, repeat(t))
	}
	if l.hit {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.covered.add(p)
	}
}

// selectedDepth returns how many levels of subtests below t the flag -run selects. If there are any, no point is
// skipped by sampling.
func selectedDepth(t *testing.T) int {
	f := flag.Lookup("test.run")
	if f == nil {
		return 0
	}
	return max(0, strings.Count(f.Value.String(), "/")-strings.Count(t.Name(), "/"))
}

// spread returns n evenly spaced points, and different ones on each call.
func (c *crashTest) spread(points []*point, n int) (some []*point) {
	c.turn++
	for i, p := range points {
		if n >= len(points) || (i+c.turn)*n%len(points) < n {
			some = append(some, p)
		}
	}
	return some
}
