package harness

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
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
// Each run gets a copy of the cluster, and virtual time. As with EveryCrash, clients must connect in memory. The test's
// ctx ends after ten minutes. A run also fails if it does not return then, leaves goroutines behind, or stops virtual
// time for ten seconds. Further runs then get processes of their own, as those of [Chaos].
//
// The seeds are 1 to n, so go test picks the same faults each time. Each seed is a subtest. When one fails, no others
// start.
func RandomFaults(t *testing.T, k *fakebroker.Cluster, n int, test func(ctx context.Context, k *fakebroker.Cluster) error) {
	t.Helper()
	c := copiesOf(t, k)
	defer c.test.watch(t)()
	f := &faultTest{call: nextCall(t), test: test, start: c.first.now, kinds: slices.Concat(faultKinds, faultsOfOne)}
	f.cluster = []fakebroker.Option{c.settings, fakebroker.From(c.first.data)}
	if len(k.Addrs()) > 1 {
		f.kinds = slices.Concat(faultKinds, faultsOfSeveral)
	}
	if hasJob() {
		f.serve(t)
		return
	}

	steps := f.rehearse(t)
	f.trySeeds(t, n, func(r *rand.Rand) []plannedFault { return drawAtSteps(r, steps, f.kinds) })
}

// rehearse runs the test without faults, and returns its requests. It sets the limits of the other runs.
func (f *faultTest) rehearse(t *testing.T) (steps []step) {
	t.Helper()
	var mu sync.Mutex
	count := map[wire.Key]int{}
	record := fault.Any().Except(wire.KeyApiVersions).OnArrival(func(p fault.Point) {
		mu.Lock()
		defer mu.Unlock()
		count[p.Key]++
		steps = append(steps, step{key: p.Key, nth: count[p.Key]})
	})

	began := time.Now()
	b := &bubble{start: f.start, limits: limits{Virtual: 24 * time.Hour, Still: 3 * stillLimit}}
	o := f.runHere(t, b, func(_ context.Context, k *fakebroker.Cluster) { k.Inject(record) })
	if o.End != passed {
		t.Fatalf("the test fails without any fault: %s", o.Text)
	}
	if len(steps) == 0 {
		t.Fatalf("the test has sent no request to the cluster that it was given")
	}
	f.limits = limits{Virtual: b.elapsed() + 2*runTimeout, Still: max(stillLimit, 10*time.Since(began))}

	slices.SortFunc(steps, func(a, b step) int { // requests of two connections come in any order
		return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.nth, b.nth))
	})
	return steps
}

// drawAtSteps returns one to eight faults.
func drawAtSteps(r *rand.Rand, steps []step, kinds []faultKind) (faults []plannedFault) {
	at := r.Perm(len(steps))
	at = at[:min(1+r.IntN(8), len(at))]
	slices.Sort(at)
	for _, i := range at {
		kind := kinds[r.IntN(len(kinds))]
		faults = append(faults, plannedFault{Keys: []wire.Key{steps[i].key}, Nth: steps[i].nth, Kind: kind.code})
	}
	return faults
}
