package harness

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// AwaitOutput makes each run of EveryCrash go on until out has all expected results, for at most as long as Within says
// (5 minutes). Use it for a pipeline that writes results after it has committed their input: one with several stages,
// windows or timers, such as a stream.App. Crashes are then tried in those later steps, too.
func AwaitOutput() Option { return func(s *settings) { s.output = true } }

// awaitOutput waits until no result is missing, or ctx ends.
func (c *crashTest) awaitOutput(ctx context.Context, k *fakebroker.Cluster) {
	for checked := int64(-1); ctx.Err() == nil; time.Sleep(250 * time.Millisecond) {
		stable := int64(0)
		for p := int32(0); ; p++ {
			o, err := k.Offsets(c.out, p)
			if err != nil {
				break
			}
			stable += o.LastStable
		}
		if stable == checked {
			continue
		}
		if lost, err := c.lostSoFar(ctx, k); err == nil && lost == 0 {
			return
		} else if err == nil {
			checked = stable
		}
	}
}

// lostSoFar counts the missing results. It reads a copy of the cluster, because its requests would otherwise count as
// the pipeline's.
func (c *crashTest) lostSoFar(ctx context.Context, k *fakebroker.Cluster) (int, error) {
	data, err := k.Snapshot(ctx)
	if err != nil {
		return 0, err
	}
	fork, err := fakebroker.New(c.settings, fakebroker.From(data))
	if err != nil {
		return 0, err
	}
	defer fork.Close()
	defer fork.Kill(context.Background()) // faster than a clean stop
	cl, err := client.New(append([]client.Option{client.Cluster(fork), client.Logger(nil)}, c.opts.client...)...)
	if err != nil {
		return 0, err
	}
	defer cl.Close()
	now := *c.opts
	now.group, now.within = "", 0
	r, err := exactlyOnce(ctx, cl, c.in, c.out, &now)
	if err != nil {
		return 0, err
	}
	return r.Lost, nil
}
