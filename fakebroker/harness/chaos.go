package harness

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
)

// Chaos runs a test n times, each time through 20 seconds of other random faults. It is for tests with steady traffic,
// such as [ProducerWorkload] and [ConsumerWorkload]. The traffic must last for those 20 s.
//
// A run has dozens of faults. They are those of [RandomFaults], and also retriable error codes, requests that are
// applied and then fail, leader moves and a slow network. None of them loses a record that was written with acks=all.
// If a run fails, Chaos finds the faults that are needed for that, and prints them as code.
//
// opts set up the cluster of each run. It has three brokers by default. Create its topics with fakebroker.Topic.
// Clients must connect in memory, because the runs use virtual time. The test's ctx ends after ten minutes.
//
// Each run has a process of its own, so a client that hangs, spins or panics is a failure like any other. That process
// runs the calling test again, from TestMain up to this call. So keep that part cheap, and expect no variable to change
// in the caller. A run counts as spinning when it stops virtual time for ten seconds. A wait for a mutex does that too,
// unless the test has the overlay: see fakebroker/docs/other-clients.md.
//
// The seeds are 1 to n, and each is a subtest. When one fails, no others start. A seed decides the faults. Under
// 'ottla test' the order of the goroutines repeats too.
func Chaos(t *testing.T, n int, test func(context.Context, *fakebroker.Cluster) error, opts ...fakebroker.Option) {
	t.Helper()
	cluster := slices.Concat([]fakebroker.Option{fakebroker.Brokers(3), days.IdleCheaply}, opts)
	targets := chaosTargets(fakebroker.NewSettings(cluster...))
	f := &faultTest{
		call:    nextCall(t),
		test:    throughChaos(test),
		cluster: cluster,
		kinds:   targets.kinds(),
		limits:  limits{Virtual: 2 * runTimeout, Still: stillLimit},
		prelude: chaosPrelude,
		mayLeak: true,
	}
	f.isolated.Store(true)
	if hasJob() {
		f.serve(t)
		return
	}

	if o := f.try(t, nil); o.End != passed {
		t.Fatalf("the test fails without any fault: %s", o.Text)
	}
	f.trySeeds(t, n, targets.draw)
}

// chaosLength is how long faults begin. It is enough for a failover, which takes 9 s.
const chaosLength = 20 * time.Second

const chaosPrelude = `	k.Net().Delay(time.Millisecond, fakebroker.Clients)
	at := func(ms time.Duration, r fault.Rule) {
		start := ms * time.Millisecond
		time.AfterFunc(start, func() { time.AfterFunc(20*time.Second-start, k.Inject(r).Remove) })
	}
`

// throughChaos adds the latency of each run to a test, and fails a test that the faults would miss.
func throughChaos(
	test func(context.Context, *fakebroker.Cluster) error,
) func(context.Context, *fakebroker.Cluster) error {
	return func(ctx context.Context, k *fakebroker.Cluster) error {
		// Without latency, a client that retries at once would stop virtual time, and so the end of the fault.
		k.Net().Delay(time.Millisecond, fakebroker.Clients)
		began := time.Now()
		if err := test(ctx, k); err != nil {
			return err
		}

		if took := time.Since(began); took < chaosLength {
			return fmt.Errorf("the test ends after %s, but the faults take %s: make it longer, or use RandomFaults",
				took, chaosLength)
		}
		return nil
	}
}
