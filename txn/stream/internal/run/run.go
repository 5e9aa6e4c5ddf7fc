package run

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// Config has the options of an application.
type Config struct {
	CommitEvery time.Duration
	Workers     int
	Warm        bool
	Disk        machine.Disk
	Group       []groupmember.Option
	Session     []txn.Option
	Globals     []*Copies
}

// instance is what the goroutines of one Run share.
type instance struct {
	Config
	app      string
	cl       *client.Client
	adm      *admin.Admin
	log      *slog.Logger
	layout   *machine.Layout
	offsets  []admin.GroupOffset // of the group, before the workers have started
	statuses *Statuses
	restorer *restorer
	joined   atomic.Bool // a worker has got an assignment, which may be empty
	growing  sync.Map    // the names of the stores about whose rows it has warned

	agree      atomic.Bool // the partitioners of joined inputs are known to agree
	hadOffsets atomic.Bool // the group has had some since Run began; see checkGroupExists

	differSince time.Time // see checkPeers; zero while all tasks have our description
}

// errGrown restarts the workers with a new layout.
var errGrown = errors.New("an input has more partitions")

// Run works until ctx ends, the client is closed, or something fails that no retry can fix.
func Run(ctx context.Context, cl *client.Client, plan *machine.Plan, cfg Config, statuses *Statuses) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	ended := make(chan struct{})
	defer close(ended)
	defer seam.Attach(cl, seam.Consumer, func(closing context.Context) error {
		stop(client.ErrClosed)
		select {
		case <-ended:
		case <-closing.Done():
		}
		return nil
	})()
	for {
		i := &instance{Config: cfg, cl: cl, adm: admin.New(cl), log: cl.Logger().With("application", plan.App),
			app: plan.App, statuses: statuses}
		stopWaits := seam.WaitsFrom(cl, i.waits)
		stopProblems := seam.MeterOf(cl).ProblemsFrom(i.problems)
		stopProbe := seam.LivenessFrom(cl, i.hangs)
		err := i.retry(ctx, "checking the topics and the group", func() (err error) {
			i.layout, i.offsets, err = Prepare(ctx, cl, plan)
			return err
		})
		if err == nil {
			err = i.runWithGlobals(ctx)
		}
		stopProbe()
		stopProblems()
		stopWaits()
		if !errors.Is(err, errGrown) {
			return err
		}
		i.log.Warn("kafka streams: restarting the workers. The first records of the new partitions may come too late "+
			"for their turn", "reason", err)
	}
}

// checkKeys fails if records would miss their state. sure is false while there are too few keys to tell.
func (i *instance) checkKeys(ctx context.Context) (sure bool, err error) {
	err = i.retry(ctx, "checking the inputs", func() (err error) {
		sure, err = i.checkWideInputs(ctx)
		return err
	})
	if err != nil {
		return false, err
	}
	agree, err := i.checkPartitioners(ctx, false)
	return sure && agree, err
}

func (i *instance) run(ctx context.Context) error {
	sampled, err := i.checkKeys(ctx)
	if err != nil {
		return err
	}
	i.hadOffsets.Store(len(i.offsets) > 0)
	i.warnOfAddedPartitions()
	if i.layout.HasIdleTasks() {
		i.log.Warn("kafka streams: some tasks have no work, because no topic has that many partitions. Call Repartition "+
			"before the first start, on each input of the operators that need more tasks", "tasks", i.layout.Tasks)
	}
	if hazards := i.layout.Hazards(); len(hazards) > 0 {
		i.log.Warn("kafka streams: a backlog may give other results than a live run", "because", hazards)
	}
	for _, text := range i.layout.Plan.ShortGraces() {
		i.log.Warn("kafka streams: " + text)
	}

	i.restorer, err = newRestorer(i)
	if err != nil {
		return err
	}
	defer seam.MeterOf(i.cl).TasksFrom(i.metrics)()
	defer i.statuses.serve(i)()
	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	restoring, stopRestorer := context.WithCancel(context.WithoutCancel(ctx)) // it takes the workers' state back
	var workers, others sync.WaitGroup
	errs := make([]error, i.Workers)
	others.Go(func() { stop(i.restorer.run(restoring)) }) // ends after the workers
	others.Go(func() { stop(i.watch(running, sampled)) }) // ends with running
	others.Go(func() { stop(i.watchPartitions(running)) })
	others.Go(func() { i.sweepDisk(running) })
	if err := i.awaitWarm(running); err != nil {
		stop(err)
	}

	for n := 0; n < i.Workers && running.Err() == nil; n++ {
		workers.Go(func() { // ends with running
			errs[n] = errUnwound // unless work returns
			defer func() { stop(errs[n]) }()
			errs[n] = work(running, i, n)
		})
	}

	workers.Wait()
	stopRestorer()
	others.Wait()
	err = context.Cause(running)
	for _, other := range errs {
		if other != nil && !errors.Is(err, other) && ctx.Err() != nil {
			err = errors.Join(err, other) // such as a last commit that has failed
		}
	}
	if ctx.Err() != nil && i.joined.Load() {
		i.trimAtStop(ctx)
	}
	return err
}

// watchEvery is how often topics are checked, and repartition topics trimmed.
const watchEvery = 30 * time.Second

// watch returns when the topics no longer fit the layout. sampled says whether the partitioners are known to agree.
func (i *instance) watch(ctx context.Context, sampled bool) error {
	deleted := map[client.TopicPartition]int64{}
	for sampledAt := clock(); wait.Sleep(ctx, watchEvery) == nil; {
		err := i.checkTopics(ctx)
		if err == nil && !sampled && i.statuses.hasProcessedSince(sampledAt) { // only new records can have new keys
			sampledAt = clock()
			sampled, err = i.checkKeys(ctx)
		}
		if err != nil && ctx.Err() == nil && seam.Final(err) {
			return err
		}
		i.trim(ctx, deleted)
		i.checkPeers(ctx)
	}
	return context.Cause(ctx)
}

// trim deletes the committed records of repartition topics. deleted has how far that was done.
func (i *instance) trim(ctx context.Context, deleted map[client.TopicPartition]int64) {
	before := i.statuses.repartitionOffsets(i)
	maps.DeleteFunc(before, func(tp client.TopicPartition, offset int64) bool { return offset <= deleted[tp] })
	if len(before) == 0 {
		return
	}
	if _, err := i.adm.DeleteRecords(ctx, before); err == nil {
		maps.Copy(deleted, before)
	} else if ctx.Err() == nil {
		i.warn(0, "a repartition topic grows, because its processed records cannot be deleted", "error", err)
	}
}

// retry calls f until it succeeds or its error is final. It reports the other errors as a wait.
func (i *instance) retry(ctx context.Context, what string, f func() error) error {
	work := seam.Track(i.cl, i.wait(client.Wait{}))
	work.Waiting(nil)
	defer work.Moved()
	for {
		err := f()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil || seam.Final(err) {
			return err
		}
		work.Waiting(fmt.Errorf("still %s: %w", what, err))
		if err := wait.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

// fetch is retry, with an error that says what has failed.
func (i *instance) fetch(ctx context.Context, what string, f func() error) error {
	if err := i.retry(ctx, "fetching "+what, f); err != nil {
		return fmt.Errorf("fetching %s: %w", what, err)
	}
	return nil
}

func clock() int64 { return time.Now().UnixMilli() }
