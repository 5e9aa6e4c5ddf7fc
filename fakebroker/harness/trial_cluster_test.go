package harness_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A budget says how much data a run may lose. Brokers acknowledge records before they sync them, so the guarantees
// depend on it.
type budget int

const (
	processes   budget = iota // A: processes end anywhere, and their disks keep everything
	onePowerCut               // B: one broker loses what it has not synced; the others end only in good order
	anyPowerCut               // C: all do. Records get lost; the metadata does not, and the replicas become equal again
)

func (b budget) String() string { return "budget " + "ABC"[b:b+1] }

// several holds the extra parts of a run with several brokers: outages, and an observer inside the brokers.
type several struct {
	tr       *seededRun
	brokers  int
	budget   budget
	schedule fakebroker.Schedule
	outages  atomic.Int32 // calls of Play that have not ended
	keeper   *keeper      // nil in seeds without one
	*observer
}

func drawCluster(tr *seededRun) *several {
	r := tr.random("cluster")
	c := &several{tr: tr, brokers: []int{3, 3, 3, 4, 5}[r.IntN(5)], budget: budget(tr.seed % 4 % 3)}
	c.observer = newObserver(tr, c.budget == anyPowerCut)
	c.drawKeeper()
	kinds := []fakebroker.Trouble{fakebroker.Killed}
	for kind := fakebroker.Killed; kind <= fakebroker.WrongClock; kind++ {
		// A broker that stops on a full disk does not end in good order.
		if r.IntN(2) == 0 && kind != fakebroker.PoweredOff && (kind != fakebroker.FullDisk || c.budget != onePowerCut) {
			kinds = append(kinds, kind)
		}
	}
	c.schedule = fakebroker.RandomSchedule(tr.seed, c.brokers, 16*time.Second, kinds...)
	victim := 1 + r.Int32N(3)
	for i := range c.schedule {
		o := &c.schedule[i]
		if c.budget != processes && (o.Is == fakebroker.Killed || o.Is == fakebroker.BrokenDisk) {
			if o.Is = fakebroker.PoweredOff; c.budget == onePowerCut {
				o.Broker = victim
			}
		}
	}
	return c
}

// settings is an Option. Its timeouts are short, so that more happens in a run.
func (c *several) settings(s *fakebroker.Settings) {
	if c == nil {
		return
	}
	s.Brokers, s.PowerCuts = c.brokers, c.budget != processes
	hooks.Of(s).Watch = c.watch
	maps.Copy(s.Properties, map[string]string{"broker.session.timeout.ms": "3000", "broker.heartbeat.interval.ms": "1000",
		"replica.lag.time.max.ms": []string{"2000", "30000"}[c.tr.random("lag").IntN(2)], "replica.fetch.wait.max.ms": "1000",
		"leader.imbalance.check.interval.seconds":         []string{"11", "300"}[c.tr.random("preferred").IntN(2)],
		"metadata.log.max.record.bytes.between.snapshots": "4000",
		"internal.metadata.log.segment.bytes":             "16000", "metadata.log.segment.ms": "3000", "metadata.max.retention.bytes": "1", "auto.create.topics.enable": "false"})
	if c.tr.random("dirs").IntN(4) == 0 {
		s.MoreDirs = []string{"second"}
	}
	c.keeper.settings(s)
}

// run drives a seeded run once its clients have started. stop ends them.
func (c *several) run(stop func()) {
	tr := c.tr
	tr.note("%s, %d brokers", c.budget, c.brokers)
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	// Without any delay, nothing would be on its way when an outage begins.
	tr.k.Net().Delay([]time.Duration{0, time.Millisecond, 10 * time.Millisecond}[tr.random("delay").IntN(3)])
	if tr.random("janitor").IntN(2) == 0 {
		tr.keep("janitor", c.janitor)
	}
	c.keeper.start(ctx)
	c.play(ctx, c.schedule...)
	tr.misfortunes(c.misfortunes(ctx))
	for !tr.isCalm() || c.outages.Load() > 0 {
		if c.outages.Load() == 0 {
			tr.heal()
		}
		time.Sleep(100 * time.Millisecond)
	}
	tr.k.Net().Heal()
	if c.budget != anyPowerCut {
		tr.awaitDone()
	}
	stop()
	tr.running.Wait()
	tr.await(c.unhealthy)
	for _, e := range tr.k.Events() { // a later outage may have started it again
		if e.Err != nil && !errors.Is(e.Err, syscall.EIO) && !errors.Is(e.Err, syscall.ENOSPC) {
			tr.find("its disk works, but at %s %s", e.At.Format("04:05.000"), e)
		} else if e.Err != nil {
			c.reach("a broker stops by itself")
		}
	}
	if c.budget != anyPowerCut {
		tr.runChecks()
		c.sameAfterReload()
	}
	c.reach(c.budget.String())
	for _, o := range c.schedule {
		c.reach(o.Is.String())
	}
	_ = tr.k.Kill(context.Background()) // the data is not needed
}

var trialTopics = []string{"in", "out", "ledger", "__consumer_offsets", "__transaction_state", scratch}

// unhealthy says what the cluster lacks after the outages.
func (c *several) unhealthy() string {
	h, err := c.tr.k.Metrics(context.Background())
	if err != nil || h.Controller == 0 || h.Offline+h.UnderReplicated > 0 || len(h.Brokers) < c.brokers {
		return fmt.Sprintf("%d brokers run, controller %d, %d partitions are offline and %d under-replicated: %v", len(h.Brokers), h.Controller, h.Offline, h.UnderReplicated, err)
	}
	return cmp.Or(c.unequal(), c.keeper.unequal())
}

// sameAfterReload checks that the offsets of the group are what its log says.
func (c *several) sameAfterReload() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	offsets := func() string {
		g, err := c.tr.k.AwaitGroup(ctx, "g", func(*fakebroker.Group) bool { return true })
		if err != nil {
			c.tr.find("G6: %v", err)
			return ""
		}
		return fmt.Sprint(g.Offsets)
	}
	before := offsets()
	err := c.tr.k.ReloadCoordinator(ctx, "g")
	if after := offsets(); err != nil || after != before {
		c.tr.find("G6: the coordinator has %s, its log %s: %v", before, after, err)
	}
}

// TestClusterTrials is TestTrials with three to five brokers that have outages.
//
//	OTTLA_EFFORT=1000 go test ./fakebroker/harness -run TestClusterTrials -v    and how often each situation was reached
//	ottla test --seeds 20000 ./fakebroker/harness -run TestClusterTrials        each in a schedule of its own
//	ottla test --seed 17 ./fakebroker/harness -run TestClusterTrials -v -- -log
func TestClusterTrials(t *testing.T) {
	if seed, ok := oneSeed(t); ok {
		tr := runSeed(t, seed, mutant{several: true})
		tr.print()
		require.Empty(t, tr.findings)
		return
	}
	reached := map[string]int{}
	seeds := wiretest.Seeds(t, wiretest.Effort(t, 1, 3))
	for _, seed := range seeds {
		tr := runSeed(t, seed, mutant{several: true})
		if len(tr.findings) > 0 {
			t.Errorf("replay: ottla test --seed %d ./fakebroker/harness -run TestClusterTrials -v\n%s", seed, strings.Join(tr.trace, "\n"))
		}
		for point := range tr.several.reached {
			reached[point]++
		}
	}
	points := slices.Clone(reachPoints)
	for kind := fakebroker.Killed; kind <= fakebroker.WrongClock; kind++ {
		points = append(points, kind.String())
	}
	if len(seeds) < 200 {
		points = points[:2]
	}
	for _, point := range points {
		t.Logf("%5d of %d seeds: %s", reached[point], len(seeds), point)
		assert.NotZero(t, reached[point], "no seed has reached this: %s", point)
	}
}

// reachPoints lists situations that the runs must reach to prove much. A few seeds reach the first two.
var reachPoints = []string{"another leader", "a replica is in sync again", "another controller", "no leader", "an eligible replica leads",
	"the last known leader leads", "too few replicas in sync", "a replica has moved", "a log is truncated", "a log has lost records",
	"the metadata log is truncated", "a snapshot of the metadata is fetched", "a log dir fails", "a broker stops by itself",
	"another leader of __consumer_offsets", "another leader of __transaction_state",
	"a leader inherits an open transaction", "an old leader appends", "a marker is emptied", "a deletion is confirmed",
	"a reassignment is replaced", "coordinators are compacted", "budget A", "budget B", "budget C"}
