package service

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// The kinds of fault that the network, the handler and the registry look for.
const (
	unreachable  = "unreachable"
	silence      = "silence"
	databaseDown = "database"
	registryDown = "registry"
)

// trouble is a fault with its time.
type trouble struct {
	*fixture
	name, kind string
	from, to   time.Duration
	broker     int32  // 0 for all
	refuses    bool   // an unreachable broker refuses connections; otherwise a dial hangs
	how        string // the errors, or how the database or the registry fails
}

func (t *trouble) hits(broker int32) bool { return t.broker == 0 || t.broker == broker }
func (t *trouble) isOn() bool             { return t.from <= t.now() && t.now() < t.to }

// during returns a fault of a kind that is on, or nil.
func (f *fixture) during(kind string) *trouble {
	for _, t := range f.faults {
		if t.kind == kind && t.isOn() {
			return t
		}
	}
	return nil
}

func (f *fixture) drawFaults() {
	kinds := []string{"kill", "kill", "stop", "pause", unreachable, unreachable, silence, "errors", "errors", "lostResponses", "reset"}
	if !f.produces() && !f.is("Table") {
		kinds = append(kinds, databaseDown, databaseDown, databaseDown)
	}
	if f.schemas != nil {
		kinds = append(kinds, registryDown, registryDown, registryDown)
	}

	for i, p := range []float64{0.65, 0.25} {
		name := fmt.Sprint("fault", i+1)
		if !draw.Chance(name, p) {
			continue
		}
		t := &trouble{fixture: f, name: name, kind: draw.Pick(name+".kind", kinds...)}
		lasts := draw.Vary(name, draw.Span(name+".for", 20*time.Second, 2*time.Second, 4*time.Minute))
		when := "From before the start"
		t.from = -5 * time.Second
		if draw.Chance(name+".later", 0.6) {
			t.from = draw.Moment(name+".at", f.length)
			when = fmt.Sprint("From ", t.from)
		}
		t.to = max(0, t.from) + lasts
		draw.Say("%s until %v, %s.", when, t.to, t.drawDetails())
		f.faults = append(f.faults, t)
		f.calm = max(f.calm, t.to)
	}
}

// drawDetails returns the fault in words.
func (t *trouble) drawDetails() string {
	switch t.kind {
	case "kill", "stop", "pause":
		t.broker = t.drawBroker()
		return fmt.Sprintf("broker %d is %s", t.broker, map[string]string{"kill": "dead", "stop": "stopped", "pause": "frozen"}[t.kind])
	case unreachable:
		t.refuses = draw.Chance(t.name+".refused", 0.5)
		if t.refuses {
			return "the seed responds, but dials to the advertised address of " + t.drawBrokers() + " are refused"
		}
		return "the seed responds, but dials to the advertised address of " + t.drawBrokers() + " hang"
	case silence:
		return "the link to " + t.drawBrokers() + " carries nothing"
	case "errors":
		t.how = draw.Pick(t.name+".error", "NotEnoughReplicas", "NotLeader", "CoordinatorLoading", "NoCoordinator", "NoLeader")
		if t.how == "NotLeader" {
			t.broker = t.drawBroker()
			return fmt.Sprintf("requests to broker %d get the error NotLeader", t.broker)
		}
		return "requests get the error " + t.how
	case "lostResponses":
		return "up to five responses are lost"
	case databaseDown:
		t.how = draw.Pick(t.name+".error", "Unavailable", "plain")
		return "the handler's database is down, and the handler's errors are " + t.how
	case registryDown:
		t.how = draw.Pick(t.name+".error", "refused", "timeout", "404", "429", "503")
		return "requests to the registry fail: " + t.how
	}
	return "all connections are reset every 10 s"
}

func (t *trouble) drawBroker() int32 {
	if t.brokers == 1 {
		return 1
	}
	return int32(draw.Count(t.name+".broker", 1, 1, t.brokers))
}

func (t *trouble) drawBrokers() string {
	if t.brokers == 1 || draw.Chance(t.name+".all", 0.35) {
		return "every broker"
	}
	t.broker = t.drawBroker()
	return fmt.Sprint("broker ", t.broker)
}

// play causes a fault that is inside the cluster. An action may fail because of the other fault, which is fine.
func (t *trouble) play() {
	ctx := context.Background()
	k := t.cluster
	t.until(t.from)
	slog.Info("a fault begins", "kind", t.kind)
	defer slog.Info("a fault ends", "kind", t.kind)

	switch t.kind {
	case "kill":
		_ = k.Kill(ctx, t.broker)
		defer k.Restart(ctx, t.broker)
	case "stop":
		_ = k.Stop(ctx, t.broker)
		defer k.Restart(ctx, t.broker)
	case "pause":
		_ = k.Pause(ctx, t.broker)
		defer k.Resume(ctx, t.broker)
	case "errors":
		defer k.Inject(t.errorRule().Client(service)).Remove()
	case "lostResponses":
		defer k.Inject(fault.Any().Client(service).LoseResponse().Times(5)).Remove()
	case "reset":
		for t.now() < t.to {
			k.Disconnect()
			t.until(min(t.to, t.now()+10*time.Second))
		}
	}
	t.until(t.to)
}

func (t *trouble) errorRule() fault.Rule {
	switch t.how {
	case "NotEnoughReplicas":
		return fault.Produce().Error(errcode.NotEnoughReplicas)
	case "NotLeader":
		return fault.On(wire.KeyProduce, wire.KeyFetch, wire.KeyListOffsets).Broker(t.broker).Error(errcode.NotLeaderOrFollower)
	case "CoordinatorLoading":
		return fault.On(wire.KeyOffsetCommit, wire.KeyOffsetFetch, wire.KeyTxnOffsetCommit).Error(errcode.CoordinatorLoadInProgress)
	case "NoCoordinator":
		return fault.On(wire.KeyFindCoordinator).Error(errcode.CoordinatorNotAvailable)
	}
	return fault.Metadata().Error(errcode.LeaderNotAvailable)
}
