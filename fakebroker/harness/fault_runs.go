package harness

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
)

// faultTest is one call of RandomFaults or Chaos.
type faultTest struct {
	call    call
	test    func(ctx context.Context, k *fakebroker.Cluster) error
	cluster []fakebroker.Option
	start   time.Time // of each run; zero: the year 2000
	kinds   []faultKind
	limits  limits

	prelude  string      // the code that the printed faults need
	mayLeak  bool        // a run may leave goroutines
	isolated atomic.Bool // each run gets a process
	pools    poolGuard
}

// runTimeout is the virtual time after which the ctx of a run ends.
const runTimeout = 10 * time.Minute

// trySeeds runs the test with the faults of each seed, and reports the first that fails.
func (f *faultTest) trySeeds(t *testing.T, n int, draw func(*rand.Rand) []plannedFault) {
	runParallel(t, n, func(i int) {
		t.Run(fmt.Sprintf("seed=%d", i+1), func(t *testing.T) {
			faults := draw(rand.New(rand.NewPCG(uint64(i+1), 0)))
			o := f.try(t, faults)
			if o.End == passed {
				return
			}
			if o.End == unreached { // the faults had no part in it
				t.Fatal(o.Text)
			}

			t.Fail() // no further seeds start
			faults, o = f.shrink(t, faults, o)
			code := f.prelude
			for _, p := range faults {
				code += "\t" + p.String() + "\n"
			}
			if f.try(t, faults).End == passed {
				code += "They have passed in another run: the failure also needs a certain order of goroutines.\n"
			}
			t.Fatalf("%s\nThese faults are enough:\n%s%s", o.Text, code, repeat(t))
		})
	})
}

// shrink leaves out faults as long as the run ends in the same way: first many at once, at last single ones.
func (f *faultTest) shrink(t *testing.T, faults []plannedFault, o outcome) ([]plannedFault, outcome) {
	faults = withoutIdle(faults, o)
	for size := max(1, len(faults)/2); ; size = max(1, size/2) {
		before := len(faults)
		for i := 0; i < len(faults); {
			fewer := slices.Delete(slices.Clone(faults), i, min(i+size, len(faults)))
			if again := f.try(t, fewer); again.End == o.End {
				faults = withoutIdle(fewer, again)
				o = again
			} else {
				i += size
			}
		}
		if size == 1 && len(faults) == before {
			return faults, o
		}
	}
}

// withoutIdle leaves out the faults that had no part in a run. A further run could not show that: without them, the
// goroutines take another order, and the failure may need this one.
func withoutIdle(faults []plannedFault, o outcome) (active []plannedFault) {
	for i, p := range faults {
		if !slices.Contains(o.Idle, i) {
			active = append(active, p)
		}
	}
	return active
}

// faultRun is the job of a process.
type faultRun struct {
	Faults []plannedFault
	Limits limits
}

// try runs the test with faults.
func (f *faultTest) try(t *testing.T, faults []plannedFault) outcome {
	run := faultRun{faults, f.limits}
	if f.isolated.Load() {
		return inProcess(t, f.call, run)
	}
	o := f.tryHere(t, run)
	if o.End == frozen { // the goroutine cannot be stopped, and shrinking would add more of them
		f.isolated.Store(true)
	}
	return o
}

func (f *faultTest) serve(t *testing.T) {
	f.pools.clean.Store(cleanRuns) // the process has only one run
	serveJob(t, f.call, func(run faultRun) outcome { return f.tryHere(t, run) })
}

func (f *faultTest) tryHere(t *testing.T, run faultRun) outcome {
	b := &bubble{start: f.start, limits: run.Limits}
	injections := make([]atomic.Pointer[fault.Injection], len(run.Faults))
	o := f.runHere(t, b, func(ctx context.Context, k *fakebroker.Cluster) {
		for i, p := range run.Faults {
			kind := f.kinds[slices.IndexFunc(f.kinds, func(kind faultKind) bool { return kind.code == p.Kind })]
			p.inject(k, kind.do(ctx, k, fault.On(p.Keys...)), &injections[i])
		}
	})

	for i := range injections {
		if in := injections[i].Load(); in == nil || in.Hits() == 0 {
			o.Idle = append(o.Idle, i)
		}
	}
	return o
}

// runHere runs the test in this process, on a new cluster that prepare has got first.
func (f *faultTest) runHere(t *testing.T, b *bubble, prepare func(context.Context, *fakebroker.Cluster)) (o outcome) {
	f.pools.run(func(mark func()) {
		o = b.run(t, func(t *testing.T) error {
			mark()
			k := startForOneRun(t, f.cluster...)
			ctx, cancel := context.WithTimeout(t.Context(), runTimeout)
			defer cancel() // ends the outages
			prepare(ctx, k)
			return f.test(ctx, k)
		})
	})
	if o.End == leaked && f.mayLeak {
		return outcome{}
	}
	return o
}

// plannedFault is a fault at one request, or at the next requests from some time on.
type plannedFault struct {
	Keys []wire.Key
	Kind string // the code of a faultKind

	Nth   int           // which of the requests; 0 in a plan of Chaos
	At    time.Duration // from when on, in such a plan
	Times int           // how many requests, likewise
}

// inject limits a rule to the fault's requests, and injects it at the fault's time.
func (p plannedFault) inject(k *fakebroker.Cluster, rule fault.Rule, in *atomic.Pointer[fault.Injection]) {
	if p.Nth > 0 {
		in.Store(k.Inject(rule.Nth(p.Nth)))
		return
	}
	time.AfterFunc(p.At, func() {
		in.Store(k.Inject(rule.Times(p.Times)))
		time.AfterFunc(chaosLength-p.At, in.Load().Remove)
	})
}

// String returns the fault as Go. The function at is that of chaosPrelude.
func (p plannedFault) String() string {
	var keys []string
	for _, key := range p.Keys {
		keys = append(keys, "wire.Key"+key.String())
	}
	on := "fault.On(" + strings.Join(keys, ", ") + ")"
	if p.Nth > 0 {
		return fmt.Sprintf("k.Inject(%s.Nth(%d).%s)", on, p.Nth, p.Kind)
	}
	return fmt.Sprintf("at(%d, %s.Times(%d).%s)", p.At.Milliseconds(), on, p.Times, p.Kind)
}
