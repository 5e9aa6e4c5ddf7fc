package consumer

import (
	"cmp"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/dispatch"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
)

// This file derives the waits of a handler that returns Busy. Package dispatch has the facts.

const refusedAdvice = progress.TenantAdvice + ", and use SetAside with more Attempts, or RetryTopic; " +
	"if a single batch exceeds the limit, lower BatchRecords"

// reportLimit lets the monitor see the refusals of an engine, until stop is called.
func reportLimit(e *engine) (stop func()) {
	current := func() dispatch.Limit {
		e.mu.Lock()
		defer e.mu.Unlock()
		return e.queue.Limit(time.Now())
	}
	e.c.refusals.Store(&current)
	return func() { e.c.refusals.CompareAndSwap(&current, nil) }
}

func (m *monitor) currentLimit() dispatch.Limit {
	if current := m.refusals.Load(); current != nil {
		return (*current)()
	}

	// The application has workers of its own, and Consumer.Wrap has seen their errors.
	if last := m.retrier.LastFailure(); IsBusy(last.Err) && time.Since(last.Until) < progress.ReportAfter {
		return dispatch.Limit{Err: last.Err}
	}
	return dispatch.Limit{}
}

func (m *monitor) limitHint() string {
	const raise = "raise the limit of that system, or make fewer calls; "
	if m.shares() {
		return raise + progress.TenantAdvice
	}
	return raise + refusedAdvice
}

// quotaPeriod is a little longer than a used-up quota for one minute lasts. That is routine while a consumer catches up,
// and must not fire the alert for an outage.
const quotaPeriod = 70 * time.Second

// allRefused returns the outage of a system that accepts no call.
func (m *monitor) allRefused(now time.Time, l dispatch.Limit) progress.Obstacle {
	err := fmt.Errorf("another system refuses all calls; records wait for it: %w", l.Err)
	o := progress.At(progress.Whole, l.AllSince, "outage", err)
	if now.Sub(l.AllSince) < quotaPeriod {
		o.Cause = progress.Busy
	}
	o.Hint = m.limitHint()
	return o
}

// behindLimit returns the partitions that lag while calls are refused. Refusals that delay nothing are no wait.
func (m *monitor) behindLimit(now time.Time, l dispatch.Limit) (list []progress.Obstacle) {
	if l.Err == nil || now.Sub(l.Since) < progress.ReportAfter {
		return nil
	}
	add := func(tp TopicPartition, since time.Time) {
		o := progress.At(tp, since, progress.Busy, fmt.Errorf("records wait for the limit of another system: %w", l.Err))
		o.Hint = m.limitHint()
		list = append(list, o)
	}

	if m.shares() && now.Sub(l.FullAt) < progress.ReportAfter { // such a member does not know its lag
		add(progress.Whole, l.Since)
	}
	for _, p := range m.Partitions() {
		age := m.progress.Age(p.TopicPartition, p.Position, now)
		behind := p.Lag() > 0 && age >= progress.ReportAfter
		if behind && !m.waitsOnPurpose(p) && !m.awaitsDelay(p) {
			add(p.TopicPartition, cmp.Or(l.Since, now.Add(-age)))
		}
	}
	return list
}
