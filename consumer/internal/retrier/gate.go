package retrier

import (
	"context"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
)

// Gate holds goroutines that each keep their record during an outage. One of them probes the other system, and the
// others wait for its result. The zero value is ready to use.
type Gate struct {
	mu      sync.Mutex
	outage  retry.Outage
	probing bool
	waiters int // goroutines in WaitOut
	changed wait.Signal

	leftAt time.Time                  // when a goroutine last left WaitOut
	report func(time.Duration, error) // that one's
}

// staleAfter is how long an outage lasts without a record that waits for it. A record that has lost its lock or its
// partition usually comes again sooner.
const staleAfter = 10 * time.Second

// WaitOut repeats a call while it reports an outage. d is its first result, and again makes it once more. WaitOut
// returns the first other result. If ctx ends, it returns the last one.
//
// report gets the age of the outage at its start and once a minute, with the error. At its end the error is nil.
func (g *Gate) WaitOut(ctx context.Context, d retry.Decision, again func() retry.Decision,
	report func(age time.Duration, err error)) retry.Decision {
	if d.Action != retry.AwaitOutage {
		return d
	}
	g.mu.Lock()
	g.waiters++
	g.mu.Unlock()
	probe := false
	defer func() { // also if the handler does not return
		settled := d.Action != retry.AwaitOutage && (d.Err == nil || ctx.Err() == nil)
		g.leave(probe, settled, d.Suspected, report)
	}()
	for d.Action == retry.AwaitOutage {
		if age, warn := g.failed(d, probe); warn {
			report(age, d.Err)
		}
		var next time.Time
		probe, next = g.awaitTurn(ctx, probe, d.Suspected)
		if wait.Sleep(ctx, time.Until(next)) != nil || ctx.Err() != nil {
			break
		}
		d = again()
	}
	return d
}

func (g *Gate) failed(d retry.Decision, probe bool) (age time.Duration, warn bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	warn = g.outage.Failed(now, probe, d.Wait)
	return g.outage.Age(now), warn
}

// awaitTurn waits until the outage is over, or the caller is the one to probe, at the time next. In a suspected
// outage it does not wait long, because the record that probes may be a bad one.
func (g *Gate) awaitTurn(ctx context.Context, probing, suspected bool) (probe bool, next time.Time) {
	if suspected {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, retry.DefaultBackoffMax)
		defer cancel()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for g.probing && !probing {
		if g.changed.Wait(ctx, &g.mu) != nil {
			return false, next
		}
	}
	g.probing = g.outage.On()
	return g.probing, g.outage.Next()
}

// leave lets another goroutine probe, or all go on if the system is back. settled means that the caller's record waits
// no longer. If a suspected outage has given it up, the outage goes on for as long as others wait.
func (g *Gate) leave(probe, settled, suspected bool, report func(time.Duration, error)) {
	g.mu.Lock()
	age := g.outage.Age(time.Now())
	g.waiters--
	g.leftAt, g.report = time.Now(), report
	g.probing = g.probing && !probe
	over := g.waiters == 0 || (probe && !suspected)
	back := settled && over && g.outage.On()
	if back {
		g.outage = retry.Outage{}
	}
	g.mu.Unlock()
	g.changed.Notify()
	if back {
		report(age, nil)
	}
}

// dropStale ends an outage for which no record waits any more, as after its topic was deleted. No probe would end it.
func (g *Gate) dropStale(now time.Time) {
	g.mu.Lock()
	stale := g.outage.On() && g.waiters == 0 && now.Sub(g.leftAt) >= staleAfter
	age, report := g.outage.Age(now), g.report
	if stale {
		g.outage = retry.Outage{}
	}
	g.mu.Unlock()
	if stale {
		report(age, nil)
	}
}

// Persist keeps a record of partition tp, and calls its handler again for as long as the policy says so. err is the
// result of the first attempt. Persist returns the last decision, which asks for another attempt only if ctx has ended.
func (r *Retrier) Persist(ctx context.Context, err error, call func(attempt int) error,
	tp client.TopicPartition) retry.Decision {
	d := r.DecideOne(err, 0)
	again := func() retry.Decision { return r.DecideOne(call(d.Attempts+1), d.Attempts) }
	for {
		d = r.WaitOut(ctx, d, again, tp)
		if !d.Retries() || r.backOff(ctx, d, tp) != nil {
			return d
		}
		d = again()
	}
}

// WaitOut is Gate.WaitOut for the goroutines that share r, with a record of partition tp.
func (r *Retrier) WaitOut(ctx context.Context, d retry.Decision, again func() retry.Decision,
	tp client.TopicPartition) retry.Decision {
	return r.gate.WaitOut(ctx, d, again, func(age time.Duration, err error) { r.ReportOutage(tp, age, err) })
}
