package harness_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
	"github.com/ottla-kafka/ottla/fakebroker/internal/mutants"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var pointsPerColumn = flag.Int("points", 1,
	"how many crash points of each kind TestEveryCrashPoint tries in each setup; 0 is all, a minute's work")

// setups are the pipelines: both group protocols, with both kinds of transactions, by Do and by Pipe.
var setups = func() (all []setup) {
	groups := []setup{
		{name: "classic", cons: []consumer.Option{consumer.GroupProtocol("classic"), consumer.Assignors("cooperative-sticky")}},
		{name: "KIP-848", cons: []consumer.Option{consumer.GroupProtocol("consumer")}},
	}
	for _, g := range groups {
		for _, version := range []int16{1, 2} {
			for _, way := range []setup{{name: "Do", work: doing}, {name: "Pipe", work: piping}} {
				way.name = fmt.Sprintf("%s/transaction.version=%d/%s", g.name, version, way.name)
				way.opts, way.cons = []fakebroker.Option{fakebroker.Feature("transaction.version", version)}, g.cons
				all = append(all, way)
			}
		}
	}
	return all
}()

// doing is the loop that users write with Do.
func doing(ctx context.Context, s *txn.Session, c *consumer.Consumer) error {
	release, err := s.Consume(c)
	if err != nil {
		return err
	}
	defer release()
	for {
		records, err := c.Poll(ctx, perTransaction)
		if err != nil {
			return err
		}
		err = s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error {
			for _, r := range records {
				if err := send(ctx, tx, r); err != nil {
					return err
				}
			}
			return nil
		})
		if ctx.Err() != nil || txn.Class(err) == txn.Fenced || errors.Is(err, consumer.ErrClosed) {
			return err
		}
	}
}

// piping has Pipe do all of it.
func piping(ctx context.Context, s *txn.Session, c *consumer.Consumer) error {
	return s.Pipe(ctx, c, send, txn.CommitRecords(perTransaction))
}

// point is a step of the exchange between a worker and the broker: the nth request of an API.
type point struct {
	key wire.Key
	nth int
}

func (p point) String() string { return fmt.Sprintf("%s-%d", p.key, p.nth) }

// column is what happens at a point.
type column struct {
	name string
	rule func(pl *pipeline, at fault.Rule) fault.Rule
}

var columns = []column{
	{"worker killed before it", func(pl *pipeline, at fault.Rule) fault.Rule {
		return at.OnArrival(func(fault.Point) { pl.kill() }).DropConnection()
	}},
	{"worker killed after it", func(pl *pipeline, at fault.Rule) fault.Rule {
		return at.OnAnswer(func(fault.Point) { pl.kill() })
	}},
	{"worker killed, and it comes soon", func(pl *pipeline, at fault.Rule) fault.Rule {
		return at.OnArrival(func(fault.Point) { pl.kill() }).Late(30 * time.Millisecond)
	}},
	{"worker killed, and it comes late", func(pl *pipeline, at fault.Rule) fault.Rule {
		return at.OnArrival(func(fault.Point) { pl.kill() }).Late(7 * time.Second)
	}},
	{"request lost", func(_ *pipeline, at fault.Rule) fault.Rule { return at.DropConnection() }},
	{"response lost", func(_ *pipeline, at fault.Rule) fault.Rule { return at.LoseResponse() }},
	{"late by one request", func(_ *pipeline, at fault.Rule) fault.Rule { return at.LateAfter(1) }},
	{"late by four requests", func(_ *pipeline, at fault.Rule) fault.Rule { return at.LateAfter(4) }},
	{"late by twelve requests", func(_ *pipeline, at fault.Rule) fault.Rule { return at.LateAfter(12) }},
	{"late by a time", func(_ *pipeline, at fault.Rule) fault.Rule { return at.Late(300 * time.Millisecond) }},
	{"broker restarted before it", func(pl *pipeline, at fault.Rule) fault.Rule {
		return at.OnArrival(func(fault.Point) { pl.restart(false) })
	}},
	{"broker restarted after it", func(pl *pipeline, at fault.Rule) fault.Rule {
		return at.OnAnswer(func(fault.Point) { pl.restart(false) })
	}},
	{"broker killed before it", func(pl *pipeline, at fault.Rule) fault.Rule {
		return at.OnArrival(func(fault.Point) { pl.restart(true) })
	}},
	{"broker killed after it", func(pl *pipeline, at fault.Rule) fault.Rule {
		return at.OnAnswer(func(fault.Point) { pl.restart(true) })
	}},
	{"power cut before it", func(pl *pipeline, at fault.Rule) fault.Rule {
		return at.OnArrival(func(fault.Point) { pl.powerCut() })
	}},
	{"power cut after it", func(pl *pipeline, at fault.Rule) fault.Rule {
		return at.OnAnswer(func(fault.Point) { pl.powerCut() })
	}},
}

// diskOf is a disk that loses what was not flushed when the power is cut. The broker flushes each record, because one broker
// alone promises nothing else about what survives.
func diskOf(pl *pipeline, seed uint64) fakebroker.Option {
	chance := rand.New(rand.NewPCG(seed, 5))
	return func(s *fakebroker.Settings) {
		s.Properties["log.flush.interval.messages"] = "1"
		hooks.Of(s).Disk = func(before vfs.FS) vfs.FS {
			switch {
			case before == nil:
				return vfs.NewCrash()
			case pl.dark:
				pl.dark = false
				return before.(*vfs.MemFS).Crash(chance)
			}
			return before
		}
	}
}

// enableChosenMutant enables the mutant that -mutant names, until the test ends.
func enableChosenMutant(t *testing.T) {
	if *onlyMutant == "" {
		return
	}
	m, err := theOne(*onlyMutant)
	require.NoError(t, err)
	require.NotEmpty(t, m.planted, "-mutant %q: that is a mistake of pipelines, want one of the broker", m.name)
	t.Cleanup(mutants.Enable(t, m.planted))
}

// powerCut ends the broker and drops its unsynced data.
func (pl *pipeline) powerCut() {
	pl.dark = true
	pl.restart(true)
}

// restart ends the broker and starts it again, in good order or not.
func (pl *pipeline) restart(kill bool) {
	if kill {
		if err := pl.k.Kill(context.Background()); err != nil {
			pl.Errorf("Crash: %v", err)
		}
	}
	if err := pl.k.Restart(context.Background()); err != nil {
		pl.Errorf("Restart: %v", err)
	}
}

// TestEveryCrashPoint runs a pipeline of three transactions once undisturbed, which yields the steps of its exchange with the
// broker, and then once for each step and each thing that can happen there. Whatever happens, every record comes out once.
func TestEveryCrashPoint(t *testing.T) {
	enableChosenMutant(t)
	total, missed := 0, 0
	for i := range setups {
		if !sampled(t, i) {
			continue
		}
		s := &setups[i]
		t.Run(s.name, func(t *testing.T) {
			points := steps(t, s)
			ran := 0
			for j, column := range columns {
				for k, at := range points {
					if n := *pointsPerColumn; n > 0 && (k+i+3*j)%max(1, len(points)/n) != 0 {
						continue
					}
					ran++
					t.Run(column.name+"/"+at.String(), func(t *testing.T) {
						runPipeline(t, s, uint64(100*k+j), func(pl *pipeline) {
							hit := pl.inject(column.rule(pl, fault.On(at.key).Nth(at.nth)))
							pl.accompany((j+k)%2 == 1)
							pl.begin()
							pl.carried()
							pl.epilogue()
							if hit.Hits() == 0 {
								missed++
							}
						})
					})
				}
			}
			t.Logf("%d steps, %d crash points: %v", len(points), ran, points)
			total += ran
		})
	}
	t.Logf("%d crash points, %d of them where the exchange took another course", total, missed)
	require.LessOrEqual(t, missed, total/4, "faults that never happen prove nothing")
}

// sampled reports whether set-up i is tested. The quick sample is the first and the last, which differ in everything.
func sampled(t *testing.T, i int) bool {
	return *pointsPerColumn != 1 || i%wiretest.Effort(t, len(setups)-1, 1) == 0
}

// steps runs the pipeline undisturbed and returns its requests in order, but for those that open connections.
func steps(t *testing.T, s *setup) (points []point) {
	var mu sync.Mutex
	runPipeline(t, s, 0, func(pl *pipeline) {
		count := map[wire.Key]int{}
		seen := pl.inject(fault.Any().Except(wire.KeyApiVersions).OnArrival(func(p fault.Point) {
			mu.Lock()
			defer mu.Unlock()
			count[p.Key]++
			points = append(points, point{p.Key, count[p.Key]})
		}))
		pl.begin()
		pl.carried()
		seen.Remove()
		pl.epilogue()
		require.Empty(t, pl.ends)
	})
	mu.Lock()
	defer mu.Unlock()
	return points
}

// epilogue lets what is late arrive, and has a fourth transaction carried, which it must not harm.
func (pl *pipeline) epilogue() {
	pl.Helper()
	time.Sleep(8 * time.Second)
	pl.write(perTransaction)
	pl.carried()
	pl.halt()
	pl.exactlyOnce()
}

// accompany delays every response, so that more requests overlap, and logs all requests if that is enabled.
func (pl *pipeline) accompany(slow bool) {
	if *showLogs {
		start := time.Now()
		say := func(what string) func(fault.Point) {
			return func(p fault.Point) {
				fmt.Printf("%8.3f %s %s %s\n", time.Since(start).Seconds(), what, p.ClientID, p.Key)
			}
		}
		pl.k.Inject(fault.Any().OnArrival(say("->")).OnAnswer(say("<-")))
		return
	}
	if slow {
		pl.k.Inject(fault.Any().Delay(2 * time.Millisecond))
	}
}

func brokerLog() io.Writer {
	if *showLogs {
		return os.Stdout
	}
	return io.Discard
}
