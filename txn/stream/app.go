package stream

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
	"github.com/ottla-kafka/ottla/txn/stream/internal/run"
)

// App is a set of streams and tables. Describe all of them first, from one goroutine. After that, its methods are safe
// for concurrent use.
type App struct {
	name string
	config
	nodes    []*machine.Node
	stores   map[string]namedStore
	statuses run.Statuses
	running  atomic.Int32
}

// New makes an empty App. Its name is that of its consumer group, and begins the names of its internal topics. Run
// reports all mistakes in the description at once.
func New(name string, opts ...Option) *App {
	a := &App{name: name, config: config{run: run.Config{CommitEvery: 100 * time.Millisecond, Workers: 1}}}
	a.stores = map[string]namedStore{}
	a.options.MaxAhead = machine.NoMaxAhead
	for _, o := range opts {
		if o != nil {
			o(&a.config)
		}
	}
	a.check(name != "", "New: the name is empty")
	return a
}

// Run processes the inputs until ctx ends, the client is closed, or a record fails. Start the program several times to
// share the work.
//
// Run first checks that the App fits its topics and the state of earlier runs, and creates its internal topics. When
// ctx ends, it commits what is done, leaves the group, and returns the cause. You may call it again after an error.
//
// If the running function returns an error because ctx has ended, Run aborts the open transaction in place of that commit.
func (a *App) Run(ctx context.Context, cl *client.Client) error { return a.runWith(ctx, cl, a.run) }

func (a *App) runWith(ctx context.Context, cl *client.Client, cfg run.Config) error {
	plan, err := a.plan()
	defer a.running.Add(-1)
	if a.running.Add(1) > 1 && cfg.Disk != nil {
		err = errors.Join(err, errors.New("Run is running already, and two cannot share a Store: use Workers"))
	}
	if err == nil {
		err = run.Run(ctx, cl, plan, cfg, &a.statuses)
	}
	if ctx.Err() != nil && (err == context.Cause(ctx) || err == ctx.Err()) {
		return err
	}
	return fmt.Errorf("stream: application %q: %w", a.name, err)
}

// plan returns the plan, or all mistakes in the description.
func (a *App) plan() (*machine.Plan, error) {
	plan, err := machine.NewPlan(a.name, a.deadLetter, a.nodes)
	plan.Options = a.options
	plan.CommitEvery = a.run.CommitEvery.Milliseconds()
	errs := append(slices.Clone(a.problems), err)
	for _, topic := range a.formats.Topics() {
		uses := func(n *machine.Node) bool {
			return n.Topic == topic || slices.ContainsFunc(n.Stores, func(s *machine.Store) bool { return s.Topic == topic })
		}
		isGlobal := slices.ContainsFunc(plan.Globals, func(g machine.Global) bool { return g.Topic == topic })
		if !isGlobal && !slices.ContainsFunc(a.nodes, uses) {
			errs = append(errs, fmt.Errorf("Codec names the topic %q, which the application does not use; App.String lists its topics", topic))
		}
	}
	errs = append(errs, checkStarts(plan)...)
	for _, t := range a.times {
		if !t.used {
			errs = append(errs, fmt.Errorf("EventTime is for values of type %v, but no From has that type", t.of))
		}
	}
	return plan, errors.Join(errs...)
}

// String lists the stages, with their topics and formats. Compare it with a fixed text in a test, to notice a change that
// would strand state.
func (a *App) String() string {
	plan, _ := a.plan()
	return plan.String()
}

// Status describes a task, which is one partition of all streams and tables of an App.
type Status struct {
	Task      int32
	Restoring int64 // offsets of changelogs that are still to be read; at least 1 until the task runs
	Lag       int64 // offsets of inputs that are not processed
	Dropped   int64 // records that came late, had no key, or failed; counted by this process
	Rows      int64 // of its state, timers included
	Bytes     int64 // of the keys and values of those rows
	// OutOfOrder counts the records whose results may be wrong, or differ in a replay: they came too late for their turn
	// or for some of their windows, or were joined with the past of a compacted topic. It is counted by this process.
	OutOfOrder int64
}

// Status describes the tasks that this process has, in order. It sends no request. client.Metrics has the same figures,
// so the adapters for Prometheus and OpenTelemetry export them.
func (a *App) Status() (list []Status) {
	for _, s := range a.statuses.Tasks() {
		list = append(list, Status(s))
	}
	return list
}

// Ready reports whether Run has joined the group, and has restored its tasks. It may have none. In a rolling upgrade,
// stop an old process only when the new one is ready, so make Ready part of the readiness probe. If the process serves
// queries, use Ready as the startup probe instead, because it can be false in all processes at once.
func (a *App) Ready() bool { return a.statuses.Ready() }

// add adds a node to the graph.
func (a *App) add(label string, parents ...*machine.Node) *machine.Node {
	n := &machine.Node{ID: len(a.nodes), Label: label, Parents: parents}
	a.nodes = append(a.nodes, n)
	for _, parent := range parents {
		if parent.ID >= n.ID || a.nodes[parent.ID] != parent {
			panic(fmt.Sprintf("stream: %s of application %q got a stream or table of another App", label, a.name))
		}
		n.Reframed.Key = n.Reframed.Key || parent.Reframed.Key
		n.Reframed.Value = n.Reframed.Value || parent.Reframed.Value
	}
	return n
}
