package harness_test

import (
	"context"
	"errors"
	"os"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// outside never gets a value. It belongs to no bubble, so a wait for it stops virtual time.
var outside = make(chan struct{})

func spin() {
	for began := time.Now(); time.Since(began) < time.Second; {
	}
}

// waitForMutex needs a second of virtual time while it waits for a mutex.
func waitForMutex() {
	var mu sync.Mutex
	mu.Lock()
	time.AfterFunc(time.Second, mu.Unlock)
	mu.Lock()
}

// misbehaviours are what the clients of these tests do when something has gone wrong.
var misbehaviours = map[string]func(*testing.T){
	"stall":  func(*testing.T) { <-make(chan struct{}) },
	"leak":   func(*testing.T) { go func() { <-make(chan struct{}) }() },
	"freeze": func(*testing.T) { <-outside },
	"mutex":  func(*testing.T) { waitForMutex() },
	"spin":   func(*testing.T) { spin() },
	"panic":  func(*testing.T) { panic("out of sequence") },
	"error":  func(t *testing.T) { t.Error("out of sequence") },
}

// afterADuplicate is a test that misbehaves once a fault has made its producer write a record twice.
func afterADuplicate(t *testing.T, how string) func(context.Context, *fakebroker.Cluster) error {
	return func(ctx context.Context, k *fakebroker.Cluster) error {
		defer time.Sleep(20 * time.Second)
		err := ordering(producer.Idempotent(false))(ctx, k)
		if err != nil && strings.Contains(err.Error(), "instead of 5") {
			misbehaviours[how](t)
		}
		return nil
	}
}

// TestAClientThatMisbehaves is for the tests below, which run it in a process of its own.
func TestAClientThatMisbehaves(t *testing.T) {
	if os.Getenv(carelessEnv) == "" {
		t.Skip("it fails: see TestAClientThatMisbehavesGetsAReport")
	}
	cluster := []fakebroker.Option{fakebroker.Brokers(1), fakebroker.Topic("orders", 1)}
	for how := range misbehaviours {
		t.Run("RandomFaults "+how, func(t *testing.T) {
			harness.RandomFaults(t, fakebroker.Start(t, cluster...), 100, afterADuplicate(t, how))
		})
		t.Run("Chaos "+how, func(t *testing.T) { harness.Chaos(t, 100, afterADuplicate(t, how), cluster...) })
		t.Run("EveryDay "+how, func(t *testing.T) {
			harness.EveryDay(t, orderOf, func(ctx context.Context, _ client.ClusterSource, _ func(string)) error {
				misbehaviours[how](t)
				<-ctx.Done()
				return nil
			})
		})
	}
}

// Any number in OTTLA_EFFORT adds the slow cases.
func TestAClientThatMisbehavesGetsAReport(t *testing.T) {
	wiretest.LongTest(t)
	const (
		place  = `goroutines:\s+1 \[chan receive\] harness_test\.\S+ at isolation_test.go:\d+\s+`
		faults = `These faults are enough:\n.*On\(wire.KeyProduce\)`
	)
	cases := map[string]string{
		"RandomFaults_stall":      `has not returned after 20m\d+s, although its ctx has ended\s+` + place + faults,
		"RandomFaults_leak":       `left goroutines behind\s+` + place + faults,
		"Chaos_panic":             `the process has died.*panic: out of sequence.*` + faults,
		"Chaos_error":             `isolation_test.go:\d+: out of sequence.*` + faults,
		"EveryDay_stall/good_day": `stalled \d+ .*` + place + `.*the service has not returned`,
		"EveryDay_panic/good_day": `panic: out of sequence`,
	}
	if wiretest.Amount(t, 0) > 0 { // each run that stops virtual time takes ten seconds
		cases["Chaos_stall"] = `has not returned after 20m0s.*` + place + faults
		cases["RandomFaults_spin"] = `virtual time stands still.*harness_test.spin at .*` + faults
		cases["Chaos_freeze"] = `virtual time stands still.*` + place + faults
		cases["EveryDay_spin/good_day"] = `virtual time stands still.*harness_test.spin at `
		if os.Getenv("OTTLA_OVERLAY") == "" {
			cases["EveryDay_mutex/good_day"] = `waits for a mutex.*ottla test --seed 1 .*harness_test.waitForMutex at `
		}
	}
	for name, want := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out := runCareless(t, "^TestAClientThatMisbehaves$/^"+strings.ReplaceAll(name, "/", "$/^")+"$")
			require.Regexp(t, `(?s)`+want+`.*repeat it: `, out)
			require.LessOrEqual(t, len(regexp.MustCompile(`fault\.On\(`).FindAllString(out, -1)), 2, out)
		})
	}
}

// Without the guard, the runtime ends the process when the second run takes the channel.
func TestRandomFaultsTakesAClientThatPoolsChannels(t *testing.T) {
	wiretest.LongTest(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4))
	pool := sync.Pool{New: func() any { return make(chan error, 1) }}
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
	harness.RandomFaults(t, k, 8, func(ctx context.Context, k *fakebroker.Cluster) error {
		result := pool.Get().(chan error)
		for range 20 { // with -race, a pool drops some
			defer pool.Put(make(chan error, 1))
		}
		result <- ordering()(ctx, k)
		return <-result
	})
}

// Tests of users count on both: the runs change their variables, and take several processors.
func TestRandomFaultsRunsInThisProcessAndInParallel(t *testing.T) {
	if os.Getenv("OTTLA_SEED") != "" {
		t.Skip("a seed needs one processor")
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	var runs atomic.Int32
	meeting := make(chan struct{})
	timeout := time.After(time.Minute)
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
	harness.RandomFaults(t, k, 6, func(ctx context.Context, k *fakebroker.Cluster) error {
		if runs.Add(1) > 5 {
			select {
			case meeting <- struct{}{}:
			case <-meeting:
			case <-timeout:
				return errors.New("no other run has begun")
			}
		}
		return ordering()(ctx, k)
	})
	require.EqualValues(t, 7, runs.Load())
}

func TestEachCallOfATestGetsItsOwnRuns(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Run("a name (with [signs]+", func(t *testing.T) {
		for _, topic := range []string{"first", "second"} {
			harness.Chaos(t, 1, func(ctx context.Context, k *fakebroker.Cluster) error {
				time.Sleep(20 * time.Second)
				return k.AwaitTopic(ctx, topic)
			}, fakebroker.Brokers(1), fakebroker.Topic(topic, 1))
		}
	})
}
