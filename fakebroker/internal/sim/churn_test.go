//go:build explore

package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
	machine "github.com/ottla-kafka/ottla/groupmember/seam/explore"
)

// fleet is what kinds of members a run has.
type fleet struct {
	name      string
	server    string // group.consumer.assignors
	configure func(w *world, cfg *machine.Config)
}

// fleets are the kinds of groups there are. The seed decides between assignors of one kind.
var fleets = []fleet{
	{"eager", "uniform", func(w *world, cfg *machine.Config) {
		list := []machine.Assignor{machine.Range, machine.RoundRobin, machine.Sticky}
		cfg.Protocol, cfg.Assignors = machine.Classic, list[w.Seed%3:w.Seed%3+1]
	}},
	{"cooperative", "uniform", func(_ *world, cfg *machine.Config) {
		cfg.Protocol, cfg.Assignors = machine.Classic, []machine.Assignor{machine.CooperativeSticky}
	}},
	// A fleet on its way from eager to cooperative, as KIP-429 wants it done.
	{"rolling", "uniform", func(w *world, cfg *machine.Config) {
		cfg.Protocol, cfg.Assignors = machine.Classic, []machine.Assignor{machine.CooperativeSticky}
		if clockwork.Chance(w.fault, 2) {
			cfg.Assignors = append(cfg.Assignors, machine.Range)
		}
	}},
	{"consumer", "uniform,range", func(w *world, cfg *machine.Config) {
		cfg.Protocol = machine.Consumer
		cfg.RemoteAssignor = []string{"", "uniform", "range"}[w.Seed%3]
	}},
	// A fleet on its way from the classic protocol to the consumer protocol, or back.
	{"mixed", "uniform,range", func(w *world, cfg *machine.Config) {
		if cfg.Protocol = machine.Consumer; clockwork.Chance(w.fault, 2) {
			cfg.Protocol = machine.Classic
			cfg.Assignors = []machine.Assignor{[]machine.Assignor{machine.Range, machine.CooperativeSticky}[w.Seed%2]}
		}
	}},
}

// scenario runs one seed: two minutes of faults, a quiet period, and then all members leave.
func (f fleet) scenario(c *clockwork.Clock) {
	w := newWorld(c, f)
	w.topics.produce()
	for range 1 + w.fault.IntN(3) {
		w.add(w.instance())
	}
	w.run(2 * time.Second)
	for range 40 {
		w.misfortune()
		w.run(clockwork.Between(w.fault, 0, 5*time.Second))
	}
	w.peace()
	w.run(reconverge)
	if err := w.settled(); err != nil {
		w.Fail("G5: not at rest within %s: %v\n%s", reconverge, err, w.brokers.snapshot(w.brokers.shard))
	}
	w.run(10 * time.Second) // what was produced last is processed, and committed with the next commit by time
	w.replayed()
	w.complete()
	for _, n := range w.live() {
		n.leave(false)
	}
	w.run(10 * time.Second)
	for _, n := range w.nodes {
		if !n.dead && !n.over {
			w.Fail("%s does not leave: %s", n.name, n.m.State())
		}
	}
	w.complete()
	for _, p := range w.topics.parts() {
		w.Reach["records"] += int(w.topics.end[p])
	}
}

// wanted are places that a run of the default seeds has to reach; one that is not reached tests nothing.
var wanted = []string{
	"request lost", "answer lost", "asked a broker that does not coordinate", "asked a coordinator that loads", "told the wrong coordinator",
	"append refused", "uncommitted records cut off", "topic replaced under a claim", "partitions lost", "record processed again",
	"given up undrained", "a static member came back", "two processes have one instance id", "a member with an instance id that another has gave up",
	"commit overtaken: ILLEGAL_GENERATION", "commit overtaken: UNKNOWN_MEMBER_ID", "commit overtaken: REBALANCE_IN_PROGRESS",
	"a member of an older generation still held a partition", "a fenced member still held a partition",
	"request arrived after its sender gave it up: JoinGroup", "request arrived after its sender gave it up: ConsumerGroupHeartbeat",
}

// found are seeds that have found something once.
var found = []struct {
	fleet string
	seed  uint64
}{
	{"eager", 0},         // of several records about a member the first counted after loading
	{"eager", 103},       // an assignment that came too late was lost first and then given
	{"cooperative", 265}, // a leader that left waited for a commit that waited for its assignment
	{"consumer", 40},     // a session that ended while the log took nothing was forgotten
	{"mixed", 44},        // a member that was taken out gave up when the group had become classic
	{"mixed", 85},        // the wait for a dead static member ended before its session
	{"mixed", 161},       // an upgrade gave away what a cooperative member still held
	{"mixed", 318},       // an upgrade that was not written responded twice to waiting requests
	{"mixed", 443},       // a group that was not written was there all the same
	{"mixed", 319},       // an upgrade that was refused forgot who waited
}

func TestSeedsThatFoundSomething(t *testing.T) {
	for _, x := range found {
		i := slices.IndexFunc(fleets, func(f fleet) bool { return f.name == x.fleet })
		if failure := clockwork.New(x.seed).Play(fleets[i].scenario); failure != nil {
			t.Errorf("fleet %s seed %d: %s", x.fleet, x.seed, failure)
		}
	}
}

func TestChurn(t *testing.T) {
	var variants []clockwork.Variant
	for _, f := range fleets {
		variants = append(variants, clockwork.Variant{Name: f.name, Scenario: f.scenario})
	}
	clockwork.Search{Sample: 12, Wanted: wanted, Enough: 28}.RunVariants(t, variants)
}
