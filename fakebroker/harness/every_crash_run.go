package harness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
)

// pipelineRun is one run of a pipeline, until it has processed all records.
type pipelineRun struct {
	mu    sync.Mutex
	steps []*step  // only recorded in a run without faults
	ends  []string // the errors of workers that returned before their ctx ended
	hit   bool     // the fault was injected
	err   error    // why the run failed
}

// runPipeline runs the pipeline on a copy of a cluster, in virtual time. If p is nil, it injects nothing and records
// each step.
func (c *crashTest) runPipeline(t *testing.T, from moment, p *point) *pipelineRun {
	l := &pipelineRun{}
	c.run(t, from, func(ctx context.Context, k *fakebroker.Cluster) {
		rule := fault.Any() // only counts requests
		switch {
		case p == nil:
			rule = l.watch(k)
		case !p.successor():
			rule = p.kind.rule(k, fault.On(p.key).Nth(p.nth))
		}
		injected := k.Inject(rule)
		l.err = c.work(ctx, k, l)
		l.hit = injected.Hits() > 0
		injected.Remove()
		if l.err == nil {
			l.err = c.checkTopics(ctx, k)
		}
		if n := len(l.ends); l.err != nil && n > 0 {
			l.err = fmt.Errorf("%w\nworkers that returned too early: %d, the last one with: %s", l.err, n, l.ends[n-1])
		}
	})
	return l
}

// work runs workers, one after the other, until the group has committed all records.
func (c *crashTest) work(ctx context.Context, k *fakebroker.Cluster, l *pipelineRun) error {
	running, end := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() { // ends with running
		defer close(ended)
		for running.Err() == nil {
			err := c.worker(running, k)
			if running.Err() != nil {
				return
			}
			l.ends = append(l.ends, fmt.Sprint(err))
			select {
			case <-time.After(100 * time.Millisecond):
			case <-running.Done():
			}
		}
	}()
	limited, cancel := context.WithTimeout(ctx, c.opts.within)
	defer cancel()
	await, group := k.AwaitCommitted, c.opts.group
	if c.opts.queue != "" {
		await, group = k.AwaitAccepted, c.opts.queue
	}
	err := await(limited, group, c.in)
	for errors.Is(err, fakebroker.ErrStopped) && limited.Err() == nil {
		time.Sleep(time.Millisecond) // the broker is restarting
		err = await(limited, group, c.in)
	}
	if err == nil && c.opts.output {
		c.awaitOutput(limited, k) // the check names what is missing
	}
	if err == nil {
		time.Sleep(time.Second) // give a faulty worker time to write duplicates
	}
	end()
	select {
	case <-ended:
	case <-time.After(c.opts.within):
		panic(fmt.Sprintf("harness.EveryCrash: the worker has not returned %s after its ctx ended", c.opts.within)) // and never will
	}
	return err
}

// checkTopics compares the input and the output topic.
func (c *crashTest) checkTopics(ctx context.Context, k *fakebroker.Cluster) error {
	cl, err := client.New(append([]client.Option{client.Cluster(k)}, c.opts.client...)...)
	if err != nil {
		return err
	}
	defer cl.Close()
	r, err := exactlyOnce(ctx, cl, c.in, c.out, c.opts)
	if err != nil {
		return err
	}
	return r.Err()
}

// watch returns a rule that records each request, with snapshots of the cluster before and after it. It skips
// ApiVersions.
func (l *pipelineRun) watch(k *fakebroker.Cluster) fault.Rule {
	count := map[wire.Key]int{}
	now := func() moment {
		data, err := k.Snapshot(context.Background())
		if err != nil {
			return moment{} // the run is over
		}
		return moment{data: data, now: time.Now()}
	}
	arrived := func(p fault.Point) {
		before := now()
		l.mu.Lock()
		defer l.mu.Unlock()
		count[p.Key]++
		l.steps = append(l.steps, &step{key: p.Key, nth: count[p.Key], about: describeTarget(p), before: before})
	}
	responded := func(p fault.Point) {
		after := now()
		l.mu.Lock()
		defer l.mu.Unlock()
		i := slices.IndexFunc(l.steps, func(s *step) bool { return s.key == p.Key && s.after.data == nil })
		l.steps[i].after = after
	}
	return fault.Any().Except(wire.KeyApiVersions).OnArrival(arrived).OnAnswer(responded)
}
