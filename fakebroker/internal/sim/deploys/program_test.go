//go:build explore

package deploys

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

const ms, sec = time.Millisecond, time.Second

var allTopics = []string{"orders", "refunds", "orders-test"}

// program is everything that a seed draws.
type program struct {
	Group     string // classic, cooperative, consumer, share or assigned
	Pods      int
	Static    bool
	Latest    bool // From has its default, and the topics have a history
	Migrated  bool // another client has run the group before, and has committed only partition 1 of each topic
	KeyIsDown bool // see withSetAside
	Removes   bool // RemoveFormerMembers
	Releases  []release
}

// release is one version of the service, and how it replaces the one before.
type release struct {
	Rollout   string // forward and backward replace one pod at a time; stop and kill end all pods first
	Grows     bool   // a topic gets a partition while no pod runs
	Topics    []string
	Subscribe string // names, pattern, except, or split: one consumer for each topic
	Way       string
	Options   []string
	Retry     string        // its retry topic
	InHandler string        // the method that is called after each record
	Beside    string        // the method that another goroutine calls
	Takes     time.Duration // for one record, or five times as long
	Aside     int           // the bytes of SetAside
	NoBuffer  bool          // it sets no Buffer, and so few bytes fill the default one that records are left behind
	Fails     bool          // the first attempt of one record in three
	Then      string        // what follows its traffic: seek, replace, or later: records ask for a long delay

	// See withBatches.
	Input   batching
	Budget  int // MemoryBudget
	Backlog int // the records that an outage leaves in each partition of its first topic; zero for no outage
}

func (p program) shares() bool  { return p.Group == "share" }
func (p program) assigns() bool { return p.Group == "assigned" }
func (p program) last() release { return p.Releases[len(p.Releases)-1] }

func (r release) has(option string) bool { return slices.Contains(r.Options, option) }

// runs reports whether the SDK calls the handler and retries it.
func (r release) runs() bool { return strings.Contains(r.Way, "Run") }

// leavesLastRecord reports whether a handler of Serve ends the automatic commits with a call that leaves out its record.
func (r release) leavesLastRecord() bool {
	return r.Way == "Serve" && (r.InHandler == "Commit" || r.InHandler == "CommitAsync") && !r.has("AutoCommit")
}

type dice struct{ *rand.Rand }

func pick[T any](d dice, of ...T) T              { return of[d.IntN(len(of))] }
func (d dice) oneIn(n int) bool                  { return d.IntN(n) == 0 }
func keyOf[V any](d dice, m map[string]V) string { return pick(d, slices.Sorted(maps.Keys(m))...) }

func draw(seed uint64) program {
	d := dice{rand.New(rand.NewPCG(seed, 0))}
	p := program{Group: pick(d, "classic", "classic", "cooperative", "consumer", "consumer", "share", "assigned")}
	p.Pods = pick(d, 1, 1, 2, 3)
	if p.assigns() {
		p.Pods = 1
	}
	p.Static = d.oneIn(2) && !p.shares() && !p.assigns()
	p.Latest = d.oneIn(3) && !p.shares()
	p.Migrated = p.Latest && d.oneIn(3)

	for range pick(d, 2, 2, 3) {
		p.Releases = append(p.Releases, d.release(p))
	}
	return p
}

func (d dice) release(p program) release {
	r := release{
		Rollout: pick(d, "forward", "backward", "backward", "stop", "kill"),
		Topics:  pick(d, allTopics[:1], allTopics[:2], allTopics[:2], allTopics[1:2], allTopics),
		Way:     pick(d, "Run", keyOf(d, ways), keyOf(d, ways)),
		Options: []string{keyOf(d, options), pick(d, "ManualCommit", "UntilEnd", keyOf(d, options), keyOf(d, options))},
		Retry:   pick(d, "", "retry-a", "retry-a", "retry-b"),
		Takes:   pick(d, 0, 20*ms, 200*ms),
		Fails:   d.oneIn(2),
		Then:    pick(d, "", "", "seek", "replace", "later"),
	}
	r.InHandler = pick(d, "CommitRecords", keyOf(d, methods), keyOf(d, methods))
	r.Beside = keyOf(d, methods)
	r.Grows = (r.Rollout == "stop" || r.Rollout == "kill") && d.oneIn(2)

	r.Subscribe = pick(d, "names", "names", "pattern", "except", "split")
	if p.assigns() || (p.shares() && r.Subscribe != "split") {
		r.Subscribe = "names"
	}
	if p.assigns() && p.Latest && r.has("ManualCommit") {
		r.Options = nil // such a consumer commits no start, so a restart skips records
	}
	if !r.runs() {
		r.Retry = ""
	}
	return r
}
