//go:build explore

package sdk

import (
	"math/rand/v2"
	"slices"
	"time"
)

const ms, sec = time.Millisecond, time.Second

// action is one kind of step.
type action struct {
	name   string
	weight int
	hows   []string          // the values of step.How; the first is also the meaning of ""
	needs  func(setup) bool  // nil: it fits every setup
	draw   func(dice, *step) // fills the fields that the action uses
	do     func(*world, step)
}

var actions = []action{
	// The program.
	{"read", 6, ways, nil, dice.handlers, (*world).read},
	{"stop", 3, []string{"cancel", "fail"}, nil, dice.who, (*world).stop},
	{"fail", 1, nil, nil, func(d dice, s *step) { d.who(s); s.N = pick(d, 1, 3, 8) }, (*world).failHandlers},
	{"hang", 2, nil, nil, func(d dice, s *step) { d.who(s); d.lasts(s) }, (*world).hangHandlers},
	{"seek", 3, []string{"beginning", "end", "offset"}, setup.positions, dice.seeks, (*world).seek},
	{"pause", 2, nil, setup.positions, func(d dice, s *step) { d.steers(s); d.lasts(s) }, (*world).pause},
	{"remove", 4, nil, setup.assigns, dice.steers, (*world).remove},
	{"add", 4, []string{"default", "position", "beginning", "end"}, setup.assigns, dice.steers, (*world).add},
	{"resubscribe", 1, nil, setup.namesTopics, func(d dice, s *step) { d.who(s); d.lasts(s) }, (*world).resubscribe},
	{"commit", 1, nil, setup.commits, dice.who, (*world).commit},
	{"send", 4, sendWays, nil, func(d dice, s *step) { d.who(s); s.N = pick(d, 1, 4, 20) }, (*world).send},
	{"close", 3, []string{"consumer", "shutdown", "client", "producer", "abandon"}, nil, dice.who, (*world).close},

	// The life of the cluster.
	{"write", 6, []string{"plain", "plain", "plain", "plain", "committed", "aborted"}, nil, dice.records, (*world).write},
	{"move", 5, nil, setup.several, func(d dice, s *step) { d.topic(s); d.parts(s); d.broker(s) }, (*world).move},
	{"grow", 1, nil, nil, dice.topic, (*world).grow},
	{"recreate", 3, nil, nil, dice.recreates, (*world).recreate},
	{"trim", 2, nil, nil, func(d dice, s *step) { d.parts(s); s.N = pick(d, 0, 1, 5) }, (*world).trim},
	{"outage", 4, []string{"freeze", "kill", "stop", "split"}, nil, dice.outage, (*world).outage},
	{"cut", 2, nil, nil, dice.outage, (*world).cut},
	{"swap", 2, nil, setup.several, dice.outage, (*world).swap},
	{"deny", 4, []string{"group", "input", "output", "transactions"}, setup.secure, dice.lasts, (*world).deny},
	{"password", 3, nil, setup.secure, dice.lasts, (*world).password},
	{"quota", 1, nil, nil, dice.lasts, (*world).quota},
	{"fault", 2, []string{"drop", "lose", "delay"}, nil, dice.faults, (*world).fault},
	{"evict", 1, []string{"fence", "reload"}, setup.joins, dice.who, (*world).evict},
}

func (a action) fits(s setup) bool { return a.needs == nil || a.needs(s) }
func (a action) is(b action) bool  { return a.name == b.name }

// draw returns the program of a seed. Each seed uses only some of the actions, so that these meet each other often.
func draw(seed uint64) program {
	if seed > serviceSeeds {
		return drawService(seed)
	}
	if seed > loadSeeds {
		return drawLoad(seed)
	}
	d := dice{Rand: rand.New(rand.NewPCG(seed, 0))}
	d.outputs = pick(d, 0, 0, 1, 2)
	p := program{Setup: d.setup().withProfile(seed)}
	p.Setup.Table = seed%5 == 1
	var urn []action
	for _, a := range actions {
		if a.fits(p.Setup) && (a.name == "write" || d.oneIn(3)) {
			urn = append(urn, slices.Repeat([]action{a}, a.weight)...)
		}
	}
	add := func(a action) {
		s := step{Do: a.name, After: pick(d, 0, 10*ms, 300*ms, 300*ms, sec, sec, 3*sec, 6*sec)}
		if a.hows != nil {
			s.How = pick(d, a.hows...)
		}
		for a.name == "read" && !p.Setup.reads(s.How) {
			s.How = pick(d, ways...)
		}
		a.draw(d, &s)
		p.Steps = append(p.Steps, s)
	}
	// Without the fixed steps, most others would meet a program that does nothing.
	for _, name := range []string{"write", "send", "", "read"} {
		if name == "" {
			for range pick(d, 0, 0, 1, 2) {
				add(pick(d, urn...))
			}
		} else if name == "read" || !d.oneIn(4) {
			add(actionNamed(name))
		}
	}
	for range 2 + d.IntN(8) {
		add(pick(d, urn...))
		// Calls in the middle of a disturbance are the least tested ones.
		a := actionNamed(pick(d, "close", "close", "read", "send", "seek", "write"))
		if p.Steps[len(p.Steps)-1].For > 2*sec && d.oneIn(2) && a.fits(p.Setup) {
			add(a)
		}
	}
	return p.withRetries(seed)
}

func actionNamed(name string) action {
	all := slices.Concat(actions, loadActions, serviceActions, []action{unreadyAction})
	return all[slices.IndexFunc(all, func(a action) bool { return a.name == name })]
}

type dice struct {
	*rand.Rand
	outputs int // of two steps about a topic, how many are about the output
}

func pick[T any](d dice, of ...T) T { return of[d.IntN(len(of))] }
func (d dice) oneIn(n int) bool     { return d.IntN(n) == 0 }

func (d dice) setup() setup {
	s := setup{
		Brokers: pick(d, 1, 1, 1, 2, 2, 2, 2, 3), Partitions: pick(d, 1, 1, 2, 3, 3, 4, 20), Secure: d.oneIn(4),
		OldTxns: d.oneIn(4),
		Group:   pick(d, append([]string{"classic", "consumer", "consumer"}, groupKinds...)...), TwoGroups: d.oneIn(4),
		From: pick(d, "", "", "", "latest", "latest", "nearest", "fail"), Adopt: d.oneIn(2), Committed: d.oneIn(2),
		Static: d.oneIn(8), Pattern: d.oneIn(8), UntilEnd: d.oneIn(12),
		Small: d.oneIn(3), Budget: pick(d, 0, 0, 0, 0, 16, 64), Buffer: pick(d, 0, 2, 8), Concurrency: pick(d, 0, 1, 3),
		DeadLetter: d.oneIn(2), NoClusterCheck: d.oneIn(2),
	}
	if s.Brokers > 1 {
		s.Replicated, s.Rack = !d.oneIn(3), pick(d, 0, 0, 1, 2)
	}
	return s
}

func (d dice) who(s *step)    { s.Who = pick(d, 0, 0, 0, 1) }
func (d dice) topic(s *step)  { s.Output = d.IntN(2) < d.outputs }
func (d dice) broker(s *step) { s.Broker = 1 + d.IntN(3) }
func (d dice) parts(s *step)  { s.All, s.Part = !d.oneIn(3), d.IntN(4) }
func (d dice) steers(s *step) { d.who(s); d.parts(s) }

// lasts draws times on both sides of requestTimeout, apiTimeout and holdLimit.
func (d dice) lasts(s *step) { s.For = pick(d, 200*ms, 2*sec, 2*sec, 7*sec, 7*sec, 15*sec, 45*sec) }

func (d dice) seeks(s *step)  { d.steers(s); s.N = d.IntN(30) }
func (d dice) outage(s *step) { d.broker(s); d.lasts(s) }
func (d dice) faults(s *step) { d.who(s); s.N = d.IntN(8) }

func (d dice) handlers(s *step) {
	d.who(s)
	s.For, s.Sends = pick(d, 0, 0, 20*ms, 200*ms, sec), d.oneIn(4)
}

func (d dice) records(s *step) {
	d.parts(s)
	s.N, s.Poison, s.Old, s.Large = pick(d, 1, 3, 12, 40), d.oneIn(4), d.oneIn(4), d.oneIn(30)
}

func (d dice) recreates(s *step) {
	d.topic(s)
	d.broker(s)
	if s.N = pick(d, 0, 3, 40); d.oneIn(2) {
		d.lasts(s)
	}
}
