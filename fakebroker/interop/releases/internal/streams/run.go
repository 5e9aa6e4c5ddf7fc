package streams

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/outcome"
)

const (
	appName = "app" // also its client id

	// A run ends when no record has come for a while: soon if the results are right, and otherwise after the longest
	// pause that is not a fault. An application that reports lag gets more time, so that slow is not counted as lost.
	quietIfRight  = 2 * time.Second
	quietIfWrong  = 15 * time.Second
	quietIfBehind = 3 * time.Minute
	longestRun    = 15 * time.Minute
)

// run is one run of a scenario. Only the goroutine of Run changes it, except for the counts of probes.
type run struct {
	graph      flow
	bad        *badRecord // nil if there is none
	options    options    // of the instances that start from now on
	stagger    time.Duration
	probeEvery time.Duration

	cluster   *fakebroker.Cluster
	admin     *admin.Admin
	feeder    *feeder
	output    *output
	instances []*instance

	roundTrip            time.Duration // of the slowest request
	busyUntil            time.Duration // the last input or incident, plus the delay that it may cause
	probes, failedProbes atomic.Int64
	outcome              outcome.Outcome
}

// Run draws a scenario and runs it. Call it in a synctest bubble, and then end the process: its goroutines go on.
func Run() *outcome.Outcome {
	r := &run{options: drawOptions(), bad: drawBadRecord()}
	t := drawTraffic()
	r.graph = drawGraph(t, r.bad)
	r.drawInstances()
	busy := max(t.end(), r.graph.works) + 2*time.Second
	incidents := r.drawIncidents(busy)

	r.cluster = startCluster(r.graph.inputs)
	cl := must(client.New(client.Cluster(r.cluster), client.Logger(slog.New(slog.DiscardHandler))))
	r.admin = admin.New(cl)
	var more []event
	if r.bad != nil {
		more = append(more, r.bad.event(r.graph.inputs[0]))
	}
	r.feeder = startFeeder(cl, r.graph.inputs, more, r.options.fromValue)
	r.output = readOutput(cl)
	r.roundTrip = slowDown(r.cluster, busy)

	r.startAll()
	r.operate(incidents)
	r.measure(t.end())
	r.stopAll()
	return &r.outcome
}

func (r *run) drawInstances() {
	r.instances = make([]*instance, draw.MaybeCount("instances", 0.4, 1, 2, 3))
	if len(r.instances) > 1 {
		stagger := draw.MaybeSpan("stagger", 0.5, 0, 10*time.Millisecond, 10*time.Second)
		draw.Say("%d instances start %v apart.", len(r.instances), stagger)
		r.stagger = draw.Vary("stagger", stagger)
	}
	r.probeEvery = draw.MaybeSpan("probe", 0.2, 0, 500*time.Millisecond, 5*time.Second)
	if r.probeEvery > 0 {
		draw.Say("A probe calls Health every %v.", r.probeEvery)
	}
}

// operate causes the incidents and skips bad records, until the application has nothing more to write.
func (r *run) operate(incidents []incident) {
	const lookEvery = 500 * time.Millisecond
	for now() < longestRun {
		failure := r.failure()
		switch {
		case failure != nil && r.maySkip(failure):
			r.skip(failure)
			r.expectDelay(0)
		case len(incidents) > 0 && incidents[0].at < now()+lookEvery:
			next := incidents[0]
			incidents = incidents[1:]
			sleepUntil(next.at)
			slog.Info("an incident begins", "kind", next.kind)
			incidentKinds[next.kind].apply(r, next)
			r.expectDelay(0)
		case len(incidents) > 0 || !r.feeder.isDone():
			time.Sleep(lookEvery)
			r.expectDelay(0)
		case r.hasSettled():
			return
		default:
			time.Sleep(lookEvery)
		}
	}
}

// failure returns the error of an instance whose Run has ended by itself, or nil.
func (r *run) failure() error {
	for _, in := range r.instances {
		if err := in.failed(); err != nil {
			return err
		}
	}
	return nil
}

// expectDelay notes that results may be missing for d from now, without a fault.
func (r *run) expectDelay(d time.Duration) {
	r.busyUntil = max(r.busyUntil, now()+d)
}

func (r *run) hasSettled() bool {
	r.output.mu.Lock()
	defer r.output.mu.Unlock()

	// A record passes up to two repartitions in each step, and waits for a transaction and for Grace in each.
	passage := 2 * maxSteps * (r.options.commitEvery + r.options.grace + 5*r.roundTrip)
	quiet := now() - r.output.newest
	if quiet < quietIfRight+passage {
		return false
	}
	if len(r.output.results) > 0 && r.isRight() {
		return true
	}
	limit := quietIfWrong + passage + r.graph.holds + r.graph.works
	if slices.ContainsFunc(r.instances, (*instance).isBehind) {
		limit += quietIfBehind
	}
	return min(quiet, now()-r.busyUntil) >= limit
}
