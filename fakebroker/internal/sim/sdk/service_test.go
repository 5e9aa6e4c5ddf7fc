//go:build explore

package sdk

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/ottla-kafka/ottla/producer"
)

const (
	// Seeds above serviceSeeds draw programs that use more of the consumer, and whose handlers have bad habits.
	serviceSeeds  = 300_000
	serviceSample = 140 // of those, in the default run
)

// serviceActions are not in the table of actions, because a longer table would change the programs of all seeds.
var serviceActions = []action{
	{"down", 3, []string{"handler", "decoder"}, nil, dice.lastsFor, (*world).down},
	{"break", 2, nil, setup.positions, dice.lastsFor, (*world).breakHandlers},
	{"panic", 2, nil, nil, dice.who, (*world).panicInHandler},
	{"return", 3, nil, setup.commits, dice.lastsFor, (*world).returnFromServe},
	{"rest", 3, nil, setup.positions, dice.lastsFor, (*world).rest},
	{"trickle", 1, nil, nil, func(d dice, s *step) { s.N = pick(d, 5, 20, 60) }, (*world).trickle},
	{"idle", 2, nil, nil, dice.lasts, (*world).idle},
	{"leave", 1, nil, setup.joins, dice.who, (*world).leave},
	{"redrive", 5, []string{"input", "retry", "retry"}, setup.redrives, func(dice, *step) {}, (*world).redrive},
	{"expire", 2, nil, setup.retries, func(dice, *step) {}, (*world).expire},
	{"rows", 5, []string{"put", "erase", "erase"}, setup.hasPrices, dice.rows, (*world).rows},
}

// unreadyAction can only be the first step of a program.
var unreadyAction = action{name: "unready", draw: dice.lasts, do: (*world).unready}

// drawService returns the program of a seed above serviceSeeds.
func drawService(seed uint64) program {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 4))}
	p := program{Setup: d.serviceSetup(seed)}
	add := func(a action) {
		if a.fits(p.Setup) {
			p.Steps = append(p.Steps, d.serviceStep(p.Setup, a))
		}
	}
	if p.Setup.DeadLetter && d.oneIn(12) {
		add(unreadyAction)
	}
	add(actionNamed("read"))
	p.Steps[len(p.Steps)-1].Who = 0
	if d.oneIn(4) {
		add(actionNamed("read"))
		p.Steps[len(p.Steps)-1].Who = 1
	}
	add(actionNamed("write"))
	urn := d.serviceUrn(p)
	for range 2 + d.IntN(4) {
		a := pick(d, urn...)
		add(a)
		// Most steps of the program have an effect only when records come, or when another step meets them.
		if !d.oneIn(4) {
			add(actionNamed("write"))
		}
		if d.oneIn(2) {
			add(actionNamed(pick(d, "read", "seek", "pause", "hang", "hang", "fail", "fail", "rows", "write")))
		}
		if d.oneIn(4) {
			add(actionNamed("write"))
		}
	}
	return p
}

func (d dice) serviceSetup(seed uint64) setup {
	s := d.setup()
	s.Partitions = min(s.Partitions, 4)
	s.Budget, s.Buffer = pick(d, 0, 0, 0, 0, 16, 64, 64), pick(d, 0, 0, 0, 2, 8)
	if !d.oneIn(6) {
		s.Group = pick(d, "stored", "classic", "cooperative", "consumer")
	}
	if d.oneIn(2) { // idle brokers cost most of the time
		s.Brokers, s.Replicated = 1, false
		s.Rack = 0
	}
	s = s.withProfile(seed)
	s.DeadLetter, s.PipeLetters = !d.oneIn(4), d.oneIn(2)
	s.RetryTopic, s.Stages = s.commits() && !d.oneIn(8), pick(d, "", "", "", "rising", "slow")
	s.Batch, s.Named = pick(d, 1, 3, 8, 8), d.oneIn(2)
	s.BatchWait = pick(d, 0, 0, 0, 0, 0, 0, 0, 20*sec)
	s.NoLimit = pick(d, false, false, false, true)
	s.Typed, s.Serde = !d.oneIn(8), d.oneIn(3)
	s.Intercept, s.Reuse = d.oneIn(3), d.oneIn(3)
	s.Headers, s.Keyless = d.oneIn(2), d.oneIn(3)
	s.Manual = s.commits() && d.oneIn(4)
	s.Table, s.Prices = d.oneIn(10), d.oneIn(6)
	if allowed := s.imitated().TopicConfigs; allowed != nil && !slices.Contains(allowed, "delete.retention.ms") {
		s.Prices = false
	}
	s.WidePattern, s.SeedList = d.oneIn(2), d.oneIn(8)
	s.Codec = pick(d, producer.Gzip, producer.Snappy, producer.LZ4, producer.Zstd)
	if !d.oneIn(6) || !s.compresses(s.Codec) {
		s.Codec = ""
	}
	return s
}

// serviceUrn leaves the cluster alone in half of the programs. Only then can a check say when work must be done.
func (d dice) serviceUrn(p program) (urn []action) {
	s := p.Setup
	// These actions always belong to the programs that have the feature which they test.
	fitting := map[string]bool{"fail": true, "rows": true, "cut": s.Prices, "hang": s.Budget > 0,
		"trickle": s.Budget > 0,
		"return":  p.reads("Serve"), "rest": p.reads("Poll"), "read": p.reads("Poll")}
	ofProgram := []string{"read", "stop", "fail", "hang", "seek", "pause"}
	disturbed := d.oneIn(2)
	for _, a := range slices.Concat(actions, serviceActions) {
		var chosen bool
		switch {
		case fitting[a.name]:
			chosen = true
			a.weight = 5
		case a.name == "return", a.name == "rest":
		case slices.Contains(ofProgram, a.name), slices.ContainsFunc(serviceActions, a.is):
			chosen = d.oneIn(3)
		default:
			chosen = disturbed && d.oneIn(4)
		}
		if chosen && a.fits(s) {
			urn = append(urn, slices.Repeat([]action{a}, a.weight)...)
		}
	}
	return urn
}

func (d dice) serviceStep(of setup, a action) step {
	s := step{Do: a.name, After: pick(d, 0, 10*ms, 300*ms, 300*ms, sec, 3*sec)}
	if a.hows != nil {
		s.How = pick(d, a.hows...)
	}
	a.draw(d, &s)
	switch a.name {
	case "read":
		s.Who = pick(d, 0, 0, 1)
		d.habits(of, &s)
	case "write":
		s.Large = false // a dead letter above max.request.size ends a pipeline
		s.N = pick(d, 1, 3, 3, 12, 12, 40, 120)
		s.Every = pick(d, 0, 0, 0, 3, 3, 10)
	case "trickle":
		if of.Budget > 0 {
			s.Size = 4000
		}
	case "fail":
		s.For = pick(d, 0, 0, 0, 500*ms, 500*ms, 5*sec, 12*sec) // the Retry-After
	case "hang":
		s.OneKey = d.oneIn(2)
	case "rest":
		if !of.hasGroup() && d.oneIn(2) {
			s.For = defaultPollInterval + 20*sec
		}
	}
	return s
}

// habits chooses the way to read, and what its handler does beside its work.
func (d dice) habits(of setup, s *step) {
	likely := []string{"Run", "Run", "RunBatches", "RunBatches", "RunBatches", "RunBatches", "RunBatches",
		"PipeBatches", "Serve", "Poll", pick(d, poolWays...)}
	if !d.oneIn(6) {
		s.How = pick(d, likely...)
	}
	for !of.reads(s.How) {
		s.How = pick(d, ways...)
	}
	s.For = pick(d, 0, 0, 0, 20*ms, 20*ms, 200*ms, sec)
	s.Sends = d.oneIn(8)
	switch s.How {
	case "RunBatches", "PipeBatches":
		s.Habit = pick(d, "", "sort", "sort", "clear")
	case "Serve", "Pool", "PollDeliveries":
		s.Habit = pick(d, "", "sarama", "sarama")
	}
	commits := of.Manual || d.oneIn(4) || (s.How == "Poll" && d.oneIn(2))
	if of.commits() && commits && !strings.Contains(s.How, "Pipe") {
		s.Commit = pick(d, "Commit", "CommitAsync", "CommitRecords", "CommitRecords", "CommitRecords", "late")
	}
	if s.pools() && s.Commit != "" {
		s.Commit = "Confirm"
	}
}

func (d dice) lastsFor(s *step) {
	d.who(s)
	d.lasts(s)
}

func (d dice) rows(s *step) { s.Part, s.N = d.IntN(keys), pick(d, 1, 2, keys) }

func TestAThirdOfTheSampleUsesEachFeature(t *testing.T) {
	seeds := sampleSeeds()
	for feature, uses := range map[string]func(program) bool{
		"batches":      func(p program) bool { return p.reads("RunBatches", "PipeBatches") },
		"retry topics": func(p program) bool { return p.Setup.retries() && p.reads("Run", "RunBatches") },
		"typed":        func(p program) bool { return p.Setup.Typed && p.reads(typedWays...) },
	} {
		using := slices.DeleteFunc(slices.Clone(seeds), func(seed uint64) bool { return !uses(draw(seed)) })
		assert.GreaterOrEqual(t, 3*len(using), len(seeds), "%s: %d of %d seeds", feature, len(using), len(seeds))
	}
}
