//go:build explore

package sdk

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

const (
	// Seeds above loadSeeds draw programs with load: many records, bad links and concurrent callers.
	loadSeeds  = 200_000
	loadSample = 40 // of those, in the default run

	manyRecords = 20_000
	mostBytes   = 4 << 20 // of one step
	baseDelay   = ms      // of the clients' link; without it, a loop of requests would stop the virtual clock
)

// loadActions are not in the table of actions, because a longer table would change the programs of all seeds.
var loadActions = []action{
	{"stream", 6, streamWays, nil, dice.streams, (*world).stream},
	{"link", 5, nil, nil, dice.links, (*world).link},
	{"refuse", 2, nil, nil, dice.faults, (*world).refuse},
	{"crowd", 2, nil, nil, dice.crowds, (*world).crowd},
}

// drawLoad returns the program of a seed above loadSeeds.
func drawLoad(seed uint64) program {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 3)), outputs: 2}
	p := program{Setup: d.loadSetup(seed)}
	reads := p.Setup.Bulk || d.oneIn(3)
	urn := d.loadUrn(p.Setup, reads)
	add := func(a action) {
		p.Steps = append(p.Steps, d.loadStep(p, a, reads))
	}
	if reads {
		add(actionNamed("write"))
		add(actionNamed("read"))
	}
	if d.oneIn(2) {
		add(actionNamed("link"))
		p.Steps[len(p.Steps)-1].For = p.Setup.producerConfig().DeliveryTimeout + 10*sec
	}
	if !p.Setup.Bulk {
		add(actionNamed("stream"))
	}
	for range d.IntN(6) {
		add(pick(d, urn...))
	}
	if p.Setup.Bulk {
		first := &p.Steps[0]
		first.How, first.N = "plain", manyRecords
	}
	return p
}

func (d dice) loadSetup(seed uint64) setup {
	s := d.setup().withProfile(seed)
	s.Bulk = seed%5 == 2
	s.Patient = d.oneIn(2)
	s.Compacted = d.oneIn(2) && s.imitated().TopicConfigs == nil // it needs min.compaction.lag.ms
	s.MaxMessage = pick(d, 0, 0, 0, 0, 2000, 20_000, 100_000)
	s.Budget = pick(d, 0, 0, 0, 0, 0, 256)
	s.Codec = pick(d, producer.Gzip, producer.Snappy, producer.LZ4, producer.Zstd)
	if !d.oneIn(3) || !s.compresses(s.Codec) {
		s.Codec = ""
	}
	if s.Bulk && !d.oneIn(4) { // the settings under which Run is fastest
		s.Small, s.Buffer = false, 0
		s.Group = pick(d, "stored", "classic", "cooperative")
	}
	if s.Bulk && s.shares() {
		s.Buffer = 0 // the broker sends a whole batch for each few records, which would cost as much as 200 seeds
	}
	return s
}

// loadUrn has streams, and some of the other actions. With all of them, one would hide the effects of another.
func (d dice) loadUrn(s setup, reads bool) (urn []action) {
	withoutReader := []string{"outage", "send", "close", "move", "grow", "recreate", "cut", "swap",
		"deny", "password", "fault"}
	for _, a := range actions {
		// A quota would throttle a large send for longer than progressLimit.
		fits := a.fits(s) && a.name != "quota" && (reads || slices.Contains(withoutReader, a.name))
		if fits && (d.oneIn(5) || (a.name == "outage" && d.oneIn(2))) {
			urn = append(urn, slices.Repeat([]action{a}, a.weight)...)
		}
	}
	for _, a := range loadActions {
		if a.name == "stream" || d.oneIn(2) {
			urn = append(urn, slices.Repeat([]action{a}, a.weight)...)
		}
	}
	return urn
}

// loadStep draws a step, and fits its numbers to the program so far.
func (d dice) loadStep(p program, a action, reads bool) step {
	of := p.Setup
	s := step{Do: a.name, After: pick(d, 0, 0, 10*ms, 300*ms, sec, 3*sec)}
	if a.hows != nil {
		s.How = pick(d, a.hows...)
	}
	a.draw(d, &s)
	switch a.name {
	case "read":
		for !of.reads(s.How) {
			s.How = pick(d, ways...)
		}
		if of.Bulk {
			s.For, s.Sends = 0, false
		}
		if of.Bulk && of.reads("Run") && !d.oneIn(3) {
			s.How = "Run"
		}
	case "write":
		s.Large = false // it would outlast the operator's patience on a thin link
	case "link":
		if !of.Patient && s.Rate > 0 {
			s.Rate = max(s.Rate, 32_000) // about what 8 kB/s is to the default timeouts
		}
	case "stream":
		if of.MaxMessage > 0 {
			s.Size = min(s.Size, of.MaxMessage/2)
		}
		if rate := p.lastRate(); rate > 0 && !d.oneIn(4) { // on both sides of what the link can take in time
			capacity := float64(rate) * of.producerConfig().DeliveryTimeout.Seconds()
			s.N = 1 + int(capacity*pick(d, 0.3, 0.45, 0.45, 2))/s.Size
		}
		s.N = min(s.N, mostBytes/s.Size, manyRecords)
	}
	outlastsTimeout := s.For >= deliveryTimeout
	if of.Patient && outlastsTimeout && !reads {
		s.For = of.producerConfig().DeliveryTimeout + s.For/3
	}
	return s
}

// lastRate returns the limit of the latest link, or 0.
func (p program) lastRate() (rate int) {
	for _, s := range p.Steps {
		if s.Do == "link" {
			rate = s.Rate
		}
	}
	return rate
}

func (d dice) streams(s *step) {
	d.who(s)
	s.N = pick(d, 100, 100, 1000, 1000, 1000, 5000, manyRecords)
	s.Size = pick(d, 100, 200, 200, 1000, 1000, 20_000)
	s.For = pick(d, 0, 0, 0, 2*sec, 20*sec, 45*sec)
	s.Callers = pick(d, 1, 1, 3, 16)
	if d.oneIn(4) {
		s.Invalid = pick(d, "key", "time", "size")
		s.Every = pick(d, 0, 0, 300, 40)
	}
}

func (d dice) links(s *step) {
	s.Rate = pick(d, 0, 8000, 8000, 8000, 32_000, 200_000, 1_000_000, 100_000_000)
	s.Delay = pick(d, 0, 0, 10*ms, 50*ms, 100*ms)
	s.For = pick(d, 2*sec, 7*sec, 20*sec, 45*sec, 45*sec)
}

func (d dice) crowds(s *step) {
	d.who(s)
	s.Callers = pick(d, 2, 8)
	s.For = pick(d, 200*ms, 2*sec, 7*sec)
}

// link gives the clients a thin or a long link, in place of the one that an earlier step gave them.
func (w *world) link(s step) {
	if d := w.active("link"); d != nil {
		w.end(d)
	}
	faults := []*fakebroker.NetFault{w.k.Net().Delay(s.Delay, fakebroker.Clients)}
	if s.Rate > 0 {
		faults = append(faults, w.k.Net().Bandwidth(s.Rate, fakebroker.Clients))
	}
	if w.plants("most of the link is wasted") {
		faults = append(faults, w.k.Net().Bandwidth(s.Rate/20, fakebroker.Clients))
	}
	w.disturb(s, everyBroker, func() {
		for _, f := range faults {
			f.Heal()
		}
	})
}

// refuse lets a broker refuse one Produce request, after s.N good ones. The batches behind it are out of sequence.
func (w *world) refuse(s step) {
	rule := fault.Produce().Client(clientID(s.Who)).After(s.N).Times(1).Error(errcode.NotEnoughReplicas)
	s.For = 4 * sec
	w.disturb(s, noBroker, w.k.Inject(rule).Remove)
}

// outputConfigs are the limits of the output topic.
func (s setup) outputConfigs() map[string]string {
	configs := map[string]string{}
	if s.Compacted {
		configs["cleanup.policy"] = "compact"
		// The checks need every record.
		configs["min.compaction.lag.ms"] = strconv.FormatInt((24 * time.Hour).Milliseconds(), 10)
	}
	if s.MaxMessage > 0 {
		configs["max.message.bytes"] = strconv.Itoa(s.MaxMessage)
	}
	return configs
}
