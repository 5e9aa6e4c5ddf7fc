package harness

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
)

// faultKind is something that can happen to a request, and its code.
type faultKind struct {
	code string
	do   func(ctx context.Context, k *fakebroker.Cluster, at fault.Rule) fault.Rule
}

var (
	dropConnection = atRequest("DropConnection()", fault.Rule.DropConnection)
	loseResponse   = atRequest("LoseResponse()", fault.Rule.LoseResponse)

	shortDelay = atRequest("Delay(time.Second)", func(at fault.Rule) fault.Rule { return at.Delay(time.Second) })
	longDelay  = atRequest("Delay(time.Minute)", func(at fault.Rule) fault.Rule { return at.Delay(time.Minute) })
	late       = atRequest("Late(time.Second)", func(at fault.Rule) fault.Rule { return at.Late(time.Second) })
	slowDisk   = atDisk("Delay: 10 * time.Second, Times: 1", fakebroker.DiskFault{Delay: 10 * time.Second, Times: 1})
)

// faultKinds happen in any cluster. A change of this list or the next two would give released seeds other plans.
var faultKinds = []faultKind{dropConnection, loseResponse, shortDelay, longDelay, late, slowDisk}

// faultsOfOne are for a single broker.
var faultsOfOne = []faultKind{
	crashAt("OnArrival", fault.Rule.OnArrival),
	crashAt("OnAnswer", fault.Rule.OnAnswer),
	atDisk("Op: fakebroker.DiskWrite, Err: syscall.ENOSPC, Times: 2", fakebroker.DiskFault{Op: fakebroker.DiskWrite, Err: syscall.ENOSPC, Times: 2}),
}

// faultsOfSeveral are for a cluster of several brokers. They hit the broker that receives the request.
var faultsOfSeveral = []faultKind{
	outageAt("OnArrival", fault.Rule.OnArrival, fakebroker.Killed),
	outageAt("OnAnswer", fault.Rule.OnAnswer, fakebroker.Killed),
	outageAt("OnArrival", fault.Rule.OnArrival, fakebroker.Stopped),
	outageAt("OnArrival", fault.Rule.OnArrival, fakebroker.Paused),
	outageAt("OnArrival", fault.Rule.OnArrival, fakebroker.SplitOff),
	outageAt("OnAnswer", fault.Rule.OnAnswer, fakebroker.Unreachable),
	outageAt("OnArrival", fault.Rule.OnArrival, fakebroker.FullDisk),
}

func atRequest(code string, do func(fault.Rule) fault.Rule) faultKind {
	return faultKind{code, func(_ context.Context, _ *fakebroker.Cluster, at fault.Rule) fault.Rule { return do(at) }}
}

// atDisk is a fault of the disk that begins with a request; fields are those of f as code.
func atDisk(fields string, f fakebroker.DiskFault) faultKind {
	code := "OnArrival(func(fault.Point) { k.InjectDisk(fakebroker.DiskFault{" + fields + "}) })"
	return faultKind{code, func(_ context.Context, k *fakebroker.Cluster, at fault.Rule) fault.Rule {
		return at.OnArrival(func(fault.Point) { k.InjectDisk(f) })
	}}
}

// hook is fault.Rule.OnArrival or fault.Rule.OnAnswer.
type hook func(fault.Rule, func(fault.Point)) fault.Rule

func crashAt(name string, on hook) faultKind {
	return faultKind{name + "(func(fault.Point) { k.Kill(ctx); k.Restart(ctx) })", func(_ context.Context, k *fakebroker.Cluster, at fault.Rule) fault.Rule {
		return on(at, func(p fault.Point) { crash(k, p.Broker) })
	}}
}

func outageAt(name string, on hook, is fakebroker.Trouble) faultKind {
	code := fmt.Sprintf("%s(func(p fault.Point) { k.Play(ctx, fakebroker.Schedule{{For: 20 * time.Second, Broker: p.Broker, Is: fakebroker.%s}}) })", name, is)
	return faultKind{code, func(ctx context.Context, k *fakebroker.Cluster, at fault.Rule) fault.Rule {
		return on(at, func(p fault.Point) {
			k.Play(ctx, fakebroker.Schedule{{For: 20 * time.Second, Broker: p.Broker, Is: is}})
		})
	}}
}
