package service

import (
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/outcome"
)

// state is what the service is doing when it is probed.
type state int

const (
	flowing  state = iota // records were done since the last probe
	atRest                // there is nothing to do, and no fault
	cutOff                // records have waited or failed for long, and the whole cluster is the reason
	inOutage              // records have waited for long, for any other reason
	unclear
	states
)

type probeCounts struct{ all, unready, dead float64 }

// A probe can be wrong in these ways. Each measure is a share of the probes in its state.
var (
	unreadyWhileFlowing = probeMeasure("failed readiness probes while records flow")
	unreadyWhileIdle    = probeMeasure("failed readiness probes of a healthy, idle service")
	readyWhileCutOff    = probeMeasure("passed readiness probes while Kafka is of no use")
	deadWhileFlowing    = probeMeasure("failed liveness probes while records flow")
	deadInOutage        = probeMeasure("failed liveness probes in an outage")
)

func probeMeasure(name string) outcome.Measure {
	return outcome.Measure{Name: "share of " + name, Factor: 1, Slack: 0.34}
}

// probe runs the probes of production.md.
func (p *pod) probe(ctx context.Context, cl *client.Client) {
	every := draw.Span("probes.every", 10*time.Second, 2*time.Second, 15*time.Second)
	timeout := draw.Span("probes.timeout", 2*time.Second, time.Second, 10*time.Second)
	draw.Say("It is probed every %v, with a timeout of %v.", every, timeout)

	for sleep(ctx, draw.Vary("probes", every)) == nil {
		limited, cancel := context.WithTimeout(ctx, timeout)
		ready := cl.Health(limited).OK
		cancel()
		dead := false
		if c := p.consumer.Load(); c != nil {
			h := c.Health()
			dead = h.Stuck > 200*time.Second && h.Outage == 0
		}
		if ctx.Err() != nil {
			return
		}

		p.update(func() {
			counts := &p.probes[p.state(every)]
			counts.all++
			if !ready {
				counts.unready++
			}
			if dead {
				counts.dead++
			}
		})
	}
}

func (f *fixture) state(probedEvery time.Duration) state {
	const long = 30 * time.Second
	now := f.now()
	if f.lastProgress > 0 && now-f.lastProgress < probedEvery {
		return flowing
	}
	if !slices.ContainsFunc(f.items, (*item).isOpen) && len(f.faults) == 0 && f.network.slowdown.takes == 0 {
		return atRest
	}

	isOverdue := func(it *item) bool {
		hasFailedSince := it.failed && it.due > f.lastProgress
		return (it.isOpen() || hasFailedSince) && max(0, it.due) < now-long
	}
	switch {
	case now-f.lastProgress < long || !slices.ContainsFunc(f.items, isOverdue):
		return unclear
	case f.during(databaseDown) != nil || f.during(registryDown) != nil:
		return inOutage
	case f.lastCall > f.lastProgress || f.hasPartialOutage():
		return inOutage
	}
	return cutOff
}

// hasPartialOutage reports whether a fault hits one of several brokers. A service may stay ready then.
func (f *fixture) hasPartialOutage() bool {
	return f.brokers > 1 && slices.ContainsFunc(f.faults, func(t *trouble) bool { return t.broker != 0 && t.isOn() })
}

func (f *fixture) auditProbes() {
	set := func(m outcome.Measure, wrong, all float64) {
		if all >= 3 { // one or two can meet the moment at which the state changes
			f.out.Set(m, wrong/all)
		}
	}
	p := &f.probes
	set(unreadyWhileFlowing, p[flowing].unready, p[flowing].all)
	set(unreadyWhileIdle, p[atRest].unready, p[atRest].all)
	set(readyWhileCutOff, p[cutOff].all-p[cutOff].unready, p[cutOff].all)
	set(deadWhileFlowing, p[flowing].dead, p[flowing].all)
	set(deadInOutage, p[cutOff].dead+p[inOutage].dead, p[cutOff].all+p[inOutage].all)
}
