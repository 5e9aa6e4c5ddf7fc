package harness_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// carelessEnv is set in the child processes of runCareless.
const carelessEnv = "OTTLA_TEST_CARELESS"

// runCareless runs tests that must fail in a process of their own, and returns its output.
func runCareless(t *testing.T, pattern string) string {
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.cpu=1", "-test.run="+pattern)
	cmd.Env = append(os.Environ(), carelessEnv+"=1")
	out, err := cmd.CombinedOutput()
	require.Error(t, err, "%s", out)
	require.NotContains(t, string(out), "has seen this", "the harness explains its own failures")
	return string(out)
}

// copying is a pipeline without transactions.
func copying(ctx context.Context, k *fakebroker.Cluster) error {
	cl, err := client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
	if err != nil {
		return err
	}
	defer cl.Close()
	p, err := producer.New(cl)
	if err != nil {
		return err
	}
	c, err := consumer.New(cl, consumer.Group("copy"), consumer.Topics("in"), consumer.From(consumer.Earliest))
	if err != nil {
		return err
	}
	for {
		records, err := c.Poll(ctx, 0)
		if err != nil {
			return err
		}
		for _, r := range records {
			if _, err := p.Send(ctx, r.Forward("out")); err != nil {
				return err
			}
		}
		if err := c.Commit(ctx); err != nil {
			return err
		}
	}
}

// EveryCrash with both group protocols, both kinds of transactions, and both ways to write a pipeline, and with three
// brokers. -points and -mutant are for this test, too.
func TestEveryCrashOfEachSetup(t *testing.T) {
	wiretest.LongTest(t)
	enableChosenMutant(t)
	for i := range len(setups) + 1 {
		if i < len(setups) && !sampled(t, i) {
			continue
		}
		s, brokers := &setups[i%len(setups)], 1+2*(i/len(setups))
		t.Run(fmt.Sprintf("%s,brokers=%d", s.name, brokers), func(t *testing.T) {
			k := fakebroker.Start(t, append([]fakebroker.Option{fakebroker.Brokers(brokers), fakebroker.Topic("in", 2), fakebroker.Topic("out", 2)}, s.opts...)...)
			cl, err := client.New(client.Cluster(k))
			require.NoError(t, err)
			var records []string
			for i := range transactions * perTransaction {
				records = append(records, fmt.Sprintf("record-%02d", i))
			}
			write(cl, "in", records...)
			require.NoError(t, cl.Close())
			points := harness.Points(wiretest.Effort(t, 3, 6) * *pointsPerColumn)
			harness.EveryCrash(t, k, func(ctx context.Context, k *fakebroker.Cluster) error {
				return (&worker{plug: plug{k: k}, name: "worker"}).live(ctx, s)
			}, "in", "out", harness.Group("g"), points,
				harness.OutIdentity(func(r consumer.Record) string { return string(r.Key) }))
		})
	}
}

// TestACarelessPipeline is for the test below, which runs it in a process of its own.
func TestACarelessPipeline(t *testing.T) {
	if os.Getenv(carelessEnv) == "" {
		t.Skip("it fails: see TestEveryCrashNamesTheFirstOneThatRepeatsARecord")
	}
	k, cl, stop := start("a", "b", "c")
	defer stop()
	require.NoError(t, cl.Close())
	harness.EveryCrash(t, k, copying, "in", "out", harness.Group("copy"), harness.Points(300))
}

func TestEveryCrashSaysThatNoFaultWasNeeded(t *testing.T) {
	if os.Getenv(carelessEnv) == "" {
		require.Regexp(t, `(?s)fails without any fault: not exactly once.*pass harness.ByKey`, runCareless(t, t.Name()))
		return
	}
	k, cl, stop := start("a", "b", "c")
	defer stop()
	require.NoError(t, cl.Close())
	changed := harness.OutIdentity(func(r consumer.Record) string { return "invoice " + string(r.Value) })
	harness.EveryCrash(t, k, copying, "in", "out", harness.Group("copy"), changed)
}

func TestEveryCrashNamesTheFirstOneThatRepeatsARecord(t *testing.T) {
	wiretest.LongTest(t)
	failure := regexp.MustCompile(`(?s)the worker was killed before the broker applied Produce request 2 \(topic out\): not exactly once: in 3 · out 4 · duplicates 1 .*` +
		`duplicate: "a" .*repeat it: [^\n]*-run '(\^TestACarelessPipeline\$/[^']+)'`)
	out := runCareless(t, "^TestACarelessPipeline$")
	require.Regexp(t, failure, out)
	require.Len(t, regexp.MustCompile("repeat it").FindAllString(out, -1), 1, "the first failure ends the test")
	require.Regexp(t, failure, runCareless(t, failure.FindStringSubmatch(out)[1]))
	require.Regexp(t, `killed after .* Metadata request 1 \(topic in\); then the worker was killed after .* Produce request 1 \(topic out\): not exactly once`,
		runCareless(t, "^TestACarelessPipeline$/^worker_killed_after_Metadata-1,_then$/^worker_killed_after_Produce-1$"),
		"pairs")
	require.Contains(t, runCareless(t, "^TestACarelessPipeline$/misspelt"), "EveryCrash has tried no crash")
}
