package harness

import (
	"context"
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
)

// step is one request of a pipeline's run without faults.
type step struct {
	key           wire.Key
	nth           int // among the requests of its API
	about         string
	before, after moment // the cluster before the request is applied, and when its response is ready
}

// describeTarget names the transactional ids, groups or topics of a request.
func describeTarget(p fault.Point) string {
	for _, what := range []struct {
		name string
		ids  func() []string
	}{{"transactional id", p.TransactionalIDs}, {"group", p.Groups}, {"topic", p.Topics}} {
		if what.ids == nil {
			continue
		}
		if ids := what.ids(); len(ids) > 0 {
			return fmt.Sprintf(" (%s %s)", what.name, strings.Join(ids, ", "))
		}
	}
	return ""
}

// crashKind is one thing that can go wrong at a step.
type crashKind struct {
	name string
	text string // a format with one %s for the step
	// start returns the state from which the replacement of a killed worker starts. If it is nil, the worker survives
	// and rule injects the fault.
	start func(*step) moment
	rule  func(k *fakebroker.Cluster, at fault.Rule) fault.Rule
}

var crashKinds = []crashKind{
	{name: "worker_killed_before", text: "the worker was killed before the broker applied %s", start: func(s *step) moment { return s.before }},
	{name: "worker_killed_after", text: "the worker was killed after the broker had applied %s", start: func(s *step) moment { return s.after }},
	{name: "answer_lost", text: "the response to %s was lost", rule: func(_ *fakebroker.Cluster, at fault.Rule) fault.Rule {
		return at.LoseResponse()
	}},
	{name: "request_late", text: "%s arrived late, after the worker had connected again and continued",
		rule: func(_ *fakebroker.Cluster, at fault.Rule) fault.Rule {
			return at.LateAfter(4)
		}},
	{name: "broker_killed_before", text: "the broker was killed before it applied %s, and started again",
		rule: func(k *fakebroker.Cluster, at fault.Rule) fault.Rule {
			return at.OnArrival(func(p fault.Point) { crash(k, p.Broker) })
		}},
	{name: "broker_killed_after", text: "the broker was killed after it had applied %s, and started again",
		rule: func(k *fakebroker.Cluster, at fault.Rule) fault.Rule {
			return at.OnAnswer(func(p fault.Point) { crash(k, p.Broker) })
		}},
}

// crash kills a broker and restarts it. It ignores errors, which mean that the run is over and the cluster closed.
func crash(k *fakebroker.Cluster, broker int32) {
	if k.Kill(context.Background(), broker) == nil {
		_ = k.Restart(context.Background(), broker)
	}
}

// point is a crash at a step.
type point struct {
	*step
	kind *crashKind
	at   moment // where the replacement worker starts
}

// points returns all crashes that a run can have, by kind.
func (l *pipelineRun) points() (all []*point) {
	for i := range crashKinds {
		kind := &crashKinds[i]
		for _, s := range l.steps {
			p := &point{step: s, kind: kind}
			if kind.start != nil {
				p.at = kind.start(s)
				if p.at.data == nil {
					continue // the run ended before the response
				}
			}
			all = append(all, p)
		}
	}
	return all
}

// successor reports whether a new worker continues after the crash.
func (p *point) successor() bool { return p.kind.start != nil }

// name is the name of the subtest.
func (p *point) name() string { return fmt.Sprintf("%s_%s-%d", p.kind.name, p.key, p.nth) }

// String returns the crash in words.
func (p *point) String() string {
	return fmt.Sprintf(p.kind.text, fmt.Sprintf("%s request %d%s", p.key, p.nth, p.about))
}
