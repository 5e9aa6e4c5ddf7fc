package harness_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/fakebroker/history"
	"github.com/ottla-kafka/ottla/fakebroker/internal/mutants"
)

const (
	trialRecords = 48               // that the pipeline has to carry
	trialLedger  = 30               // transactions of the role ledger
	trialTimeout = 6 * time.Second  // transaction.timeout.ms
	trialSession = 5 * time.Second  // of group members
	trialLimit   = 90 * time.Second // for everything to be done, once nothing goes wrong any more
)

// A seededRun is one run of a workload in virtual time, with the faults of one seed. Its roles:
//
//	shop    writes the topic in, idempotently or in transactions, some of which it aborts
//	w0 w1   members of group g that copy in to out in transactions; they are killed and restarted
//	ledger  writes transactions to its own topic, and aborts some
//	tail    reads everything with read_committed, in small fetches; late starts somewhere in between
//	raw     does the same with single requests instead of a consumer
//
// A history.Log records all they do. When the faults are over and the work is done or stalled, the topics are read to
// their ends and all checkers run.
type seededRun struct {
	seed    uint64
	mutated bool     // the broker has a mutant
	style   style    // how the pipeline is written
	level   int16    // transaction.version
	classic bool     // the group's protocol
	several *several // nil with a single broker

	k       *fakebroker.Cluster
	cl      *client.Client // of the test itself: no fault strikes it
	log     *history.Log
	load    context.Context // ends when everything is done
	running sync.WaitGroup
	logged  atomic.Pointer[note]

	restarted atomic.Bool // the single broker has started again

	mu       sync.Mutex
	findings []string
	lives    map[string]*life
	rules    []*fault.Injection
	trace    []string
	absent   bool // the broker is away
	calm     bool // nothing goes wrong any more
}

// random is one stream of the seed's chance: drawing from one leaves the others as they are.
func (tr *seededRun) random(stream string) *rand.Rand {
	h := uint64(14695981039346656037)
	for _, c := range []byte(stream) {
		h = (h ^ uint64(c)) * 1099511628211
	}
	return rand.New(rand.NewPCG(tr.seed, h))
}

// note adds a line to the trace that a failure prints.
func (tr *seededRun) note(format string, args ...any) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.trace = append(tr.trace, time.Now().Format("04:05.000 ")+fmt.Sprintf(format, args...))
}

// find notes something that must not happen.
func (tr *seededRun) find(format string, args ...any) {
	tr.note("FOUND "+format, args...)
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.findings = append(tr.findings, fmt.Sprintf(format, args...))
}

// runSeed does one seeded run and returns it with its findings.
func runSeed(t *testing.T, seed uint64, m mutant) *seededRun {
	t.Helper()
	defer mutants.Enable(t, m.planted)()
	tr := &seededRun{seed: seed, mutated: m.planted != "", style: m.style, log: history.New(), lives: map[string]*life{}}
	if m.several {
		tr.several = drawCluster(tr)
	}
	r := tr.random("setup")
	tr.level, tr.classic = int16(1+r.IntN(2)), r.IntN(2) == 0
	if *trialLevel > 0 {
		tr.level = int16(*trialLevel)
	}
	synctest.Test(t, func(t *testing.T) { tr.run(t, r) })
	return tr
}

func (tr *seededRun) run(t *testing.T, r *rand.Rand) {
	defer time.AfterFunc(10*time.Minute, func() { // brokers keep the clock going, so synctest sees no deadlock
		tr.print()
		debug.SetTraceback("all")
		panic("the trial does not end")
	}).Stop()
	small := map[string]string{"segment.ms": fmt.Sprint([]int{3000, 10000, 604800000}[r.IntN(3)]), "index.interval.bytes": "64"}
	var err error
	tr.k, err = fakebroker.New(fakebroker.Logger(tr.logger()),
		fakebroker.Feature("transaction.version", tr.level),
		fakebroker.TopicWith(fakebroker.TopicSpec{Name: "in", Partitions: 2, Configs: small}),
		fakebroker.TopicWith(fakebroker.TopicSpec{Name: "out", Partitions: 2, Configs: small}),
		fakebroker.TopicWith(fakebroker.TopicSpec{Name: "ledger", Partitions: 2, Configs: small}),
		fakebroker.Config("offsets.topic.num.partitions", "2"), fakebroker.Config("transaction.state.log.num.partitions", "2"),
		fakebroker.Config("group.min.session.timeout.ms", "1000"),
		fakebroker.Config("group.consumer.min.session.timeout.ms", "1000"), fakebroker.Config("group.consumer.session.timeout.ms", fmt.Sprint(trialSession.Milliseconds())),
		fakebroker.Config("group.consumer.min.heartbeat.interval.ms", "100"), fakebroker.Config("group.consumer.heartbeat.interval.ms", "1000"),
		fakebroker.Config("transaction.abort.timed.out.transaction.cleanup.interval.ms", "1000"), tr.several.settings)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tr.k.Shutdown(context.Background()) }()
	if tr.cl, err = client.New(client.Cluster(tr.k), client.ClientID("test"), client.Logger(tr.logger())); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tr.cl.Shutdown(context.Background()) }()
	load, stop := context.WithCancel(context.Background())
	tr.load = load
	tr.start()
	if tr.several != nil {
		tr.several.run(stop)
		return
	}
	tr.misfortunes(all)
	tr.heal()
	tr.awaitDone()
	stop()
	tr.running.Wait()
	tr.runChecks()
}

// start starts all roles.
func (tr *seededRun) start() {
	tr.keep("shop", tr.shop())
	tr.keep("ledger", tr.ledger())
	for _, id := range []string{"w0", "w1"} {
		tr.keep(id, tr.worker(id))
	}
	tr.keep("tail", tr.reader(0))
	if tr.several != nil {
		return // more readers would be costly, and only find bugs that a single broker shows too
	}
	tr.keep("raw", tr.rawReader())
	tr.keep("late", tr.reader(time.Duration(2+tr.random("late").IntN(15))*time.Second))
}

// inject puts a rule to work, until heal.
func (tr *seededRun) inject(r fault.Rule) {
	i := tr.k.Inject(r)
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.rules = append(tr.rules, i)
}

// heal ends everything that goes wrong.
func (tr *seededRun) heal() {
	tr.note("heal")
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.calm = true
	for _, i := range tr.rules {
		i.Remove()
	}
}

// isCalm reports whether nothing goes wrong any more.
func (tr *seededRun) isCalm() bool {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return tr.calm
}

// awaitDone waits until the writers have written, the group has committed everything, and no transaction is open.
func (tr *seededRun) awaitDone() { tr.await(tr.undone) }

// await waits until nothing is missing.
func (tr *seededRun) await(missing func() string) {
	why := ""
	for end := time.Now().Add(trialLimit); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		if why = missing(); why == "" {
			tr.note("done")
			return
		}
	}
	tr.find("stands still: %s", why)
}

func (tr *seededRun) undone() string {
	for _, name := range []string{"shop", "ledger"} {
		if !tr.isOver(name) {
			return name + " has not written everything"
		}
	}
	for _, topic := range []string{"in", "out", "ledger"} {
		for p := range int32(2) {
			if o, err := tr.k.Offsets(topic, p); err != nil || o.LastStable != o.HighWatermark {
				return fmt.Sprintf("a transaction is open in %s-%d: %+v %v", topic, p, o, err)
			}
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	g, err := tr.k.Group(ctx, "g")
	if err != nil {
		return err.Error()
	}
	committed := map[int32]int64{}
	for _, o := range g.Offsets {
		committed[o.Partition] = o.Offset
	}
	for p := range int32(2) {
		// The group is done when nothing that its members can see lies behind its offset.
		left, err := tr.visibleFrom("in", p, max(committed[p], 0))
		if err != nil {
			return err.Error()
		}
		if left {
			return fmt.Sprintf("group g has records of in-%d left, from offset %d: %+v", p, committed[p], g.Members)
		}
	}
	return ""
}

// runChecks runs all checkers.
func (tr *seededRun) runChecks() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	tr.drain(ctx)
	report, err := history.Check(tr.log, history.Drained("in", "out", "ledger"))
	if err != nil {
		tr.find("history: %v", err)
		return
	}
	for _, a := range report.Anomalies {
		tr.find("%s", a)
	}
	for _, topic := range []string{"in", "out", "ledger"} {
		for p := range int32(2) {
			tr.audit(ctx, topic, p)
		}
	}
	r, err := harness.ExactlyOnce(ctx, tr.cl, "in", "out", harness.Within(0), harness.OutIdentity(func(r consumer.Record) string {
		return strings.TrimPrefix(string(r.Value), "done ")
	}))
	if err == nil {
		err = r.Err()
	}
	if err != nil {
		tr.find("%v", err)
	}
}

// drain reads everything once more, from the beginnings to the ends.
func (tr *seededRun) drain(ctx context.Context) {
	rec := harness.Record(tr.log, "drain")
	var assign []consumer.Option
	ends := map[consumer.TopicPartition]int64{}
	for _, topic := range []string{"in", "out", "ledger"} {
		assign = append(assign, consumer.Assign(topic, 0, 1))
		for p := range int32(2) {
			if o, err := tr.k.Offsets(topic, p); err == nil {
				ends[consumer.TopicPartition{Topic: topic, Partition: p}] = o.LastStable
			}
		}
	}
	opts := append(rec.Consumer("", consumer.ReadCommitted), consumer.From(consumer.Earliest), consumer.MaxWait(10*time.Millisecond), consumer.MaxBytes(1500), consumer.MaxPartitionBytes(700))
	c, err := consumer.New(tr.cl, append(opts, assign...)...)
	if err != nil {
		tr.find("drain: %v", err)
		return
	}
	defer func() { _ = c.Shutdown(ctx) }()
	for slices.ContainsFunc(c.Partitions(), func(p consumer.PartitionState) bool { return p.Position < ends[p.TopicPartition] }) {
		if ctx.Err() != nil {
			tr.find("drain: %v: %v, wanted %v", context.Cause(ctx), c.Partitions(), ends)
			return
		}
		quick, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
		_, _ = c.Poll(quick, 0) // an error that stays ends with ctx
		cancel()
	}
}

// summary is the findings in a line: their kinds.
func (tr *seededRun) summary() string {
	var kinds []string
	for _, f := range tr.findings {
		kind, _, _ := strings.Cut(f, ":")
		if !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	return strings.Join(kinds, ", ")
}
