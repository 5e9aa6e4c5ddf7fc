package harness

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
)

// RandomFaults runs a test n times, with different random faults each time. Each run has up to eight: lost requests and
// responses, delays, late requests, broker crashes, and a briefly slow or full disk. With several brokers, one may also
// be killed, stopped, paused or partitioned for 20 s, so that the others take over. If the test returns an error,
// RandomFaults finds the faults that are needed for it, and prints them as code that you can copy into a test.
//
//	func TestCheckout(t *testing.T) {
//		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
//		harness.RandomFaults(t, k, 100, func(ctx context.Context, k *fakebroker.Cluster) error {
//			if err := checkout(ctx, k, "book"); err != nil {
//				return err
//			}
//			orders, err := k.TopicRecords(ctx, "orders", 1)
//			if err == nil && len(orders) != 1 {
//				err = fmt.Errorf("%d orders instead of one", len(orders))
//			}
//			return err
//		})
//	}
//
// Each run gets a copy of the cluster, and virtual time. As with EveryCrash, clients must connect in memory, and the
// test must leave no goroutine running. Its ctx ends after ten minutes.
//
// The seeds are 1 to n, so go test picks the same faults each time. Each seed is a subtest. When one fails, no others
// start.
func RandomFaults(t *testing.T, k *fakebroker.Cluster, n int, test func(ctx context.Context, k *fakebroker.Cluster) error) {
	t.Helper()
	f := &faultTest{copies: copiesOf(t, k), test: test, kinds: slices.Concat(faultKinds, faultsOfOne)}
	if len(k.Addrs()) > 1 {
		f.kinds = slices.Concat(faultKinds, faultsOfSeveral)
	}
	if err := f.try(t, nil); err != nil {
		t.Fatalf("the test fails without any fault: %v", err)
	}
	if len(f.steps) == 0 {
		t.Fatalf("the test has sent no request to the cluster that it was given")
	}
	slices.SortFunc(f.steps, func(a, b step) int { // requests of two connections come in any order
		return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.nth, b.nth))
	})
	runParallel(t, n, func(i int) {
		t.Run(fmt.Sprintf("seed=%d", i+1), func(t *testing.T) {
			faults := f.draw(rand.New(rand.NewPCG(uint64(i+1), 0)))
			if err := f.try(t, faults); err != nil {
				faults, err = f.shrink(t, faults, err)
				t.Fatalf("%v\nThese faults are enough:\n%s%s", err, code(faults), repeat(t))
			}
		})
	})
}

// faultTest is one call of RandomFaults.
type faultTest struct {
	copies
	test  func(ctx context.Context, k *fakebroker.Cluster) error
	kinds []faultKind
	steps []step // the requests of a run without faults
}

// runTimeout is the virtual time that one run of a test may take.
const runTimeout = 10 * time.Minute

// try runs the test with faults. With nil faults it records the requests.
func (f *faultTest) try(t *testing.T, faults []plannedFault) (err error) {
	f.run(t, f.first, func(ctx context.Context, k *fakebroker.Cluster) {
		ctx, cancel := context.WithTimeout(ctx, runTimeout)
		defer cancel() // ends the outages
		for _, p := range faults {
			k.Inject(p.do(ctx, k, fault.On(p.key).Nth(p.nth)))
		}
		if faults == nil {
			var mu sync.Mutex
			count := map[wire.Key]int{}
			k.Inject(fault.Any().Except(wire.KeyApiVersions).OnArrival(func(p fault.Point) {
				mu.Lock()
				defer mu.Unlock()
				count[p.Key]++
				f.steps = append(f.steps, step{key: p.Key, nth: count[p.Key]})
			}))
		}
		err = f.test(ctx, k)
	})
	return err
}

// plannedFault is a fault at a request.
type plannedFault struct {
	step
	*faultKind
}

// draw returns one to eight faults.
func (f *faultTest) draw(r *rand.Rand) (faults []plannedFault) {
	at := r.Perm(len(f.steps))
	at = at[:min(1+r.IntN(8), len(at))]
	slices.Sort(at)
	for _, i := range at {
		faults = append(faults, plannedFault{f.steps[i], &f.kinds[r.IntN(len(f.kinds))]})
	}
	return faults
}

// shrink leaves out one fault after the other, as long as the test still fails.
func (f *faultTest) shrink(t *testing.T, faults []plannedFault, err error) ([]plannedFault, error) {
	for i := 0; i < len(faults); {
		fewer := slices.Delete(slices.Clone(faults), i, i+1)
		if failure := f.try(t, fewer); failure != nil {
			faults = fewer
			err = failure
			i = 0
		} else {
			i++
		}
	}
	return faults, err
}

// code returns the faults as Go.
func code(faults []plannedFault) string {
	var b strings.Builder
	for _, p := range faults {
		fmt.Fprintf(&b, "\tk.Inject(fault.On(wire.Key%s).Nth(%d).%s)\n", p.key, p.nth, p.code)
	}
	return b.String()
}
