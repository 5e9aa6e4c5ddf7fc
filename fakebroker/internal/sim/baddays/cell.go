//go:build explore

package baddays

import (
	"cmp"
	"context"
	"crypto/tls"
	"database/sql"
	"fmt"
	"runtime/metrics"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// Cell is one program on one day.
type Cell struct {
	Program, Day string
	// Run has the clock of the day, and in the end its records and the times of its trouble.
	Run *days.Run

	table   *Table
	program program
	day     day
	db      *sql.DB
	tls     *tls.Config // of the processes; nil without TLS

	positions sync.Map // of the program rows: a consumer.Stored for each partition
	files     sync.Map // of the program files: the name of the last file that got each id

	hung     atomic.Bool  // a call has hung
	attempts atomic.Int64 // records that handlers got

	mu        sync.Mutex
	processes []*process
	fates     map[*days.Record]fate
	costs     []cost
	apiFreeAt time.Duration // see limitedAPI
	waits     []wait        // once the day is over
}

// fate is what has happened to a record, apart from being done.
type fate struct {
	permanent    bool // the handler has returned Permanent for it
	bad          bool // that was because of the record itself
	admitted     bool // limitedAPI has taken it
	dead, parked time.Duration
	failure      failure // what the caller of a producer was told
}

// cost has the totals of one moment.
type cost struct {
	at                    time.Duration
	allocations, attempts int64
	retries               int64 // requests of the day's own producer, while it retries
}

// restartDelay is well above slack, so that a restart never goes unnoticed.
const restartDelay = 30 * time.Second

func (c *Cell) service() *days.Service {
	p := &c.program
	s := &days.Service{
		Topics:      p.topics,
		Output:      p.output,
		Produces:    p.produces,
		Coordinated: p.member != alone || p.transacts,
		Message:     p.message,
		Run:         c.runProcess,
		Restart:     cmp.Or(p.every, restartDelay),
	}
	if c.day.is("expired_login") {
		s.Cluster = append(s.Cluster, fakebroker.User(group, group))
	}
	for _, name := range present(slices.Concat([]string{p.output}, p.others)) {
		s.Cluster = append(s.Cluster, fakebroker.Topic(name, 3))
	}
	for _, name := range present(slices.Concat([]string{p.dead}, p.retries)) {
		spec := fakebroker.TopicSpec{Name: name, Partitions: 1}
		if name == deadOfGroup {
			spec.Configs = map[string]string{"errors.deadletterqueue.group.enable": "true"}
			s.Cluster = append(s.Cluster, fakebroker.GroupConfig(group, "errors.deadletterqueue.topic.name", name),
				fakebroker.GroupConfig(group, "errors.deadletterqueue.copy.record.enable", "true"))
		}
		s.Cluster = append(s.Cluster, fakebroker.TopicWith(spec))
	}
	if p.classic {
		s.Cluster = append(s.Cluster, fakebroker.Feature("group.version", 0))
	}
	return s
}

// deadOfGroup is a dead-letter topic that the brokers write, for the recipes that pass none to Run in a share group.
const deadOfGroup = "dlq.jobs"

func present(names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// live runs the day. Call it inside testing/synctest.
func (c *Cell) live(t *testing.T) {
	if c.needsSQLite() {
		c.db = c.table.SQLite(t)
		if _, err := c.db.Exec(journal.SQLiteSchema + "CREATE TABLE orders (id TEXT, item TEXT)"); err != nil {
			t.Fatal(err)
		}
	}
	c.fates = map[*days.Record]fate{}
	service := c.service()
	if c.day.is("new_ca") {
		c.withAuthorities(service)
	}
	c.Run = days.New(t, c.day.Day, service)

	ctx, stop := context.WithCancel(t.Context())
	var observers sync.WaitGroup
	defer observers.Wait()
	defer stop()
	observers.Go(func() { c.measureCosts(ctx) })
	observers.Go(func() { c.readResults(ctx, t) })

	c.Run.Live(c.open)
	time.Sleep(Interval) // for the last results
}

func (c *Cell) needsSQLite() bool { return c.program.name == "journal" }

// open reports whether the program still owes anything for a record.
func (c *Cell) open(rec *days.Record) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.fates[rec]
	return days.Unfinished(rec) && f.dead+f.parked+f.failure.at == 0
}

// readResults follows the topics that the program writes, until ctx ends.
func (c *Cell) readResults(ctx context.Context, t *testing.T) {
	p := &c.program
	topics := present(slices.Concat([]string{p.output, p.dead}, p.retries))
	if p.produces {
		topics = slices.Concat(p.topics, p.others)
	}
	if len(topics) == 0 {
		return
	}
	reader, err := consumer.New(c.Run.Client(client.MetadataMaxAge(Interval)), consumer.Topics(topics...),
		consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted), consumer.MaxWait(5*time.Second))
	if err != nil {
		t.Error(err)
		return
	}
	defer reader.Close()

	for r, err := range reader.Records(ctx) {
		rec := c.Run.Find(idOf(r))
		switch {
		case err != nil || rec == nil: // the reader continues after the trouble
		case r.Topic == p.dead:
			c.note(rec, func(f *fate) { f.dead = cmp.Or(f.dead, c.Run.Now()) })
		case slices.Contains(p.retries, r.Topic):
			c.note(rec, func(f *fate) { f.parked = cmp.Or(f.parked, c.Run.Now()) })
		default:
			c.Run.Finish(rec)
		}
	}
}

// measureCosts counts the allocations of the whole test process, so cells cannot run in parallel.
func (c *Cell) measureCosts(ctx context.Context) {
	allocations := []metrics.Sample{{Name: "/gc/heap/allocs:objects"}}
	var retries int64
	var before client.Metrics
	for days.Sleep(ctx, c.untilSample()) {
		feeder := c.Run.FeederMetrics()
		if feeder.SendRetries > before.SendRetries {
			retries += feeder.Requests - before.Requests
		}
		before = feeder

		metrics.Read(allocations)
		c.costs = append(c.costs, cost{c.Run.Now(), int64(allocations[0].Value.Uint64()), c.attempts.Load(), retries})
	}
}

// untilSample returns the time until the next sample. All processes take it at once, between two bursts.
func (c *Cell) untilSample() time.Duration { return Interval - (c.Run.Now()+Interval/4)%Interval }

func (c *Cell) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *Cell) note(rec *days.Record, change func(*fate)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := c.fates[rec]
	change(&f)
	c.fates[rec] = f
}

// story returns the logs and errors of all processes.
func (c *Cell) story() string {
	var b strings.Builder
	fmt.Fprintf(&b, "the trouble lasts from %s to %s\n", clock(c.Run.Began), clock(c.Run.Ended))
	for _, p := range c.processes {
		fmt.Fprintf(&b, "process %d, from %s to %s, error: %v\n", p.number, clock(p.Started), clock(p.Stopped), p.Err)
		for _, l := range p.log {
			fmt.Fprintf(&b, "  %s %s %s\n", clock(l.at), l.level, l)
		}
		if n := len(p.failures); n > 0 {
			last := p.failures[n-1]
			fmt.Fprintf(&b, "  %d records failed, the last at %s with: %v\n", n, clock(last.at), last.err)
		}
	}
	return b.String()
}

func clock(d time.Duration) string {
	return fmt.Sprintf("%d:%02d", d/time.Minute, d%time.Minute/time.Second)
}
