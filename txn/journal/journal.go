package journal

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	producerseam "github.com/ottla-kafka/ottla/producer/seam"
	"github.com/ottla-kafka/ottla/txn"
)

// Journal commits to a database and to Kafka. All methods may be called from any goroutine.
type Journal struct {
	db    backend
	kafka kafka
	name  string
	cfg   Config
	log   *slog.Logger
	hasty bool // for tests; see queue.hasty

	dialect   dialect // of the Database
	pgx       bool    // of the Database
	holder    string  // of this journal's members
	maxRecord int     // in bytes

	life       context.Context // ends with Close
	end        context.CancelCauseFunc
	calls      atomic.Int64   // running calls of Do and Commit
	work       sync.WaitGroup // goroutines
	memberLost chan struct{}  // wakes renewLeases when this process has lost its member
	numbersDue chan struct{}  // wakes watchNumbers
	numbers    numbers
	positions  progresses

	// These are for OneSender; see offer.go.
	hostDue     chan struct{}          // wakes hostWhenNeeded
	hosted      atomic.Pointer[sender] // of this process's latest offer
	terms       atomic.Int64           // offers of this process whose rows it still sends
	queryTime   queryTime              // only hostWhenNeeded uses it
	arrivals    arrivals
	arrivalsDue chan struct{} // wakes watchArrivals

	sentRows, sentBatches atomic.Int64

	mu       sync.Mutex
	own      *sender
	changed  wait.Signal      // notified when own changes
	adopts   map[int]*sender  // senders for dead processes' members, by number; nil while being taken
	extra    map[*sender]bool // the successor of own, and its predecessors whose rows are not sent yet; see handover.go
	gaveUp   time.Time        // when this process last left rows to the others
	closed   bool
	warnings map[string]wait.Every // by message
	joinErr  error                 // of the last attempt to join again

	generations map[int]int64 // the highest that this process has had of each member; under mu

	over     chan struct{} // closed when closeErr is set
	closeErr error
	detach   func()
}

// Open joins the processes that share a name, or is the first of them. The name, such as "orders", belongs to one
// database and one Kafka cluster. Open makes no tables; see PostgresSchema and SQLiteSchema.
//
// Open fails if it cannot reach Kafka, unless you pass [ConnectInBackground].
//
// If a process dies, the others, or the next Open, send its remaining rows within Lease.
func Open(ctx context.Context, cl *client.Client, db Database, name string, opts ...Option) (*Journal, error) {
	cfg := DefaultConfig()
	for _, o := range opts {
		if o != nil {
			o(&cfg)
		}
	}
	cfg.closeTimeout, cfg.requestTimeout = cl.Config().CloseTimeout, cl.Config().RequestTimeout
	cfg.seed = cl.Config().Seed
	if err := cfg.validate(name); err != nil {
		return nil, fmt.Errorf("journal %q: %w", name, err)
	}
	ctx, cancel := context.WithCancelCause(ctx) // otherwise the session would be retried even after the client has closed
	defer cancel(nil)
	defer seam.Attach(cl, seam.Member, func(context.Context) error { cancel(client.ErrClosed); return nil })()
	k, err := findCluster(ctx, cl, db.names, name, cfg)
	if err != nil {
		return nil, err
	}
	if grant, err := db.names.lacksRight(ctx); err == nil && grant != "" {
		cl.Logger().Warn("kafka journal: this role cannot set the sequence, so new records can be lost after a failover "+
			"or a restore of the database", "name", name, "remedy", grant)
	}
	if cfg.oneSender { // otherwise each call would fail
		if _, err := db.store.offers(ctx, name); err != nil {
			return nil, fmt.Errorf("journal %q: OneSender needs the table ottla_journal_position: %w", name, err)
		}
	}
	j, err := open(ctx, db.store, k, name, cfg, cl.Logger(), false)
	if err != nil {
		return nil, err
	}
	j.dialect, j.pgx = db.dialect, db.pgx

	j.mu.Lock() // a concurrent Close of the client must wait until detach is set
	defer j.mu.Unlock()
	unregister := j.registerMetrics(cl)
	detach := seam.Attach(cl, seam.Member, j.Shutdown) // it closes before the sessions that it uses
	j.detach = func() { unregister(); detach() }
	return j, nil
}

// findCluster checks the tables, and registers a new name with the client's cluster.
func findCluster(ctx context.Context, cl *client.Client, db names, name string, cfg Config) (sessions, error) {
	k := sessions{cl: cl, name: name, opts: []txn.Option{cfg.session()}}
	if cfg.background {
		r, err := db.registered(ctx, name, cfg.valid())
		if err != nil {
			return k, fmt.Errorf("journal %q: %w", name, err)
		}
		if r.mark != "" {
			k.cluster, k.mark = r.cluster, r.mark
			return k, nil
		}
	}

	cluster, err := admin.New(cl).DescribeCluster(ctx)
	if err != nil && cfg.background {
		return k, fmt.Errorf("journal %q: the first Open of a name needs Kafka: %w", name, err)
	}
	if err != nil {
		return k, fmt.Errorf("journal %q: %w", name, err)
	}
	r, err := db.register(ctx, name, registration{cluster.ID, rand.Text()}, cfg.valid())
	if err != nil {
		return k, fmt.Errorf("journal %q: %w", name, err)
	}
	k.mark = r.mark
	return k, sameCluster(name, r.cluster, cluster.ID)
}

func open(ctx context.Context, db backend, k kafka, name string, cfg Config, log *slog.Logger, hasty bool) (*Journal, error) {
	if cfg.oneSender {
		if err := db.distrust(ctx, name); err != nil {
			return nil, fmt.Errorf("journal %q: %w", name, err)
		}
	}
	j := &Journal{db: db, kafka: k, name: name, cfg: cfg, log: log, hasty: hasty, holder: newHolder(), extra: map[*sender]bool{},
		numbersDue: make(chan struct{}, 1), warnings: map[string]wait.Every{},
		hostDue: make(chan struct{}, 1), arrivalsDue: make(chan struct{}, 1), generations: map[int]int64{},
		arrivals:   arrivals{last: map[int]int64{}, waits: map[chan struct{}]place{}},
		memberLost: make(chan struct{}, 1), adopts: map[int]*sender{}, over: make(chan struct{}), detach: func() {}}
	p := cfg.producer()
	j.maxRecord = int(min(int64(producerseam.ExpectedRecordSize(p)), p.BufferMemory))
	j.life, j.end = context.WithCancelCause(context.Background())
	s, err := j.join(ctx)
	if err != nil {
		j.end(ErrClosed)
		return nil, err
	}
	j.work.Go(j.renewLeases)  // ends with j.life
	j.work.Go(j.watchNumbers) // ends with j.life
	j.work.Go(j.adopt)        // ends with j.life
	if cfg.oneSender {
		j.work.Go(j.hostWhenNeeded) // ends with j.life
		j.work.Go(j.watchArrivals)  // ends with j.life
	}
	if cfg.givesWay() {
		j.work.Go(j.handOverWhenStalled) // ends with j.life
	}
	if cfg.background {
		return j, nil
	}
	select {
	case <-s.begun:
		return j, nil
	case <-ctx.Done():
		trouble := s.obstacle()
		j.abandon()
		return nil, errors.Join(fmt.Errorf("journal %q: no transactional session with Kafka: %w", name, context.Cause(ctx)), trouble)
	}
}

// mark returns the text that distinguishes the journal's tables from recreated ones.
func (j *Journal) mark() string {
	k, _ := j.kafka.(sessions)
	return k.mark
}

// awaitSender waits until the journal has joined again, if another process has taken its member.
func (j *Journal) awaitSender(ctx context.Context) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	for j.own.life.Err() != nil {
		if err := j.changed.Wait(ctx, &j.mu); err != nil {
			return err
		}
	}
	return nil
}

// enter counts a call until leave. The context that it returns also ends with the journal.
func (j *Journal) enter(ctx context.Context) (_ context.Context, leave func(), err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return nil, nil, ErrClosed
	}
	j.calls.Add(1)
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(j.life, func() { cancel(ErrClosed) })
	return ctx, func() {
		stop()
		cancel(nil)
		j.calls.Add(-1)
	}, nil
}

// Close waits until everything is in Kafka, and gives this process's place to others. It works when all contexts of the program have
// ended, and takes at most client.CloseTimeout (30 s). Closing the client closes its journals first.
//
// The error says if records are left. It is then [ErrPending], unless the database fails too. The records are in the
// database. The other processes send them, or the next Open.
func (j *Journal) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), j.cfg.closeTimeout)
	defer cancel()
	return j.Shutdown(ctx)
}

// Shutdown is Close with a time limit of your own: the end of ctx.
func (j *Journal) Shutdown(ctx context.Context) error {
	j.mu.Lock()
	first := !j.closed
	j.closed = true
	j.mu.Unlock()
	if first {
		j.closeErr = j.shutDown(ctx)
		j.mu.Lock()
		detach := j.detach
		j.mu.Unlock()
		detach()
		close(j.over)
		return j.closeErr
	}
	select {
	case <-j.over:
		return j.closeErr
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (j *Journal) shutDown(ctx context.Context) error {
	poke(j.arrivalsDue)
	if s := j.hosted.Load(); s != nil {
		poke(s.guestsDue)
	}
	finished := func() bool { return j.calls.Load() == 0 && j.terms.Load() == 0 && j.idle() }
	_ = j.await(ctx, func() bool { return finished() || j.life.Err() != nil })
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), maxPause)
	defer cancel()
	j.end(ErrClosed)
	if err := j.await(last, func() bool { return j.calls.Load() == 0 }); err != nil {
		return fmt.Errorf("journal %q: a function given to Do did not return when its ctx ended: %w", j.name, err)
	}
	j.work.Wait()
	own := j.current()
	own.work.Wait()

	last, cancel = context.WithTimeout(context.WithoutCancel(ctx), maxPause) // the abort in Kafka may have used up the first
	defer cancel()
	if s := j.hosted.Load(); s != nil && errors.Is(context.Cause(s.life), ErrClosed) { // it had no time to hand over
		_ = s.giveBack(last) // otherwise its lease runs out
	}
	if err := own.giveBack(last); err != nil {
		return fmt.Errorf("journal %q: others take over what is left when the lease of this process ends (%s): %w", j.name, j.cfg.Lease, err)
	}
	if !j.idle() {
		return fmt.Errorf("journal %q: %w: another process sends the rest, or the next Open", j.name, ErrPending)
	}
	return nil
}

// await polls ready until it is true or ctx ends. Only shutdown uses it.
func (j *Journal) await(ctx context.Context, ready func() bool) error {
	for !ready() {
		if err := wait.Sleep(ctx, polls.First); err != nil {
			return err
		}
	}
	return nil
}

func (j *Journal) current() *sender {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.own
}

// idle reports whether this process's own rows are sent.
func (j *Journal) idle() bool {
	j.mu.Lock()
	all := slices.AppendSeq([]*sender{j.own}, maps.Keys(j.extra))
	j.mu.Unlock()
	return j.arrivals.idle() && !slices.ContainsFunc(all, func(s *sender) bool { return !s.idle() })
}

// idle reports whether all rows are in Kafka, or another process has taken them over.
func (s *sender) idle() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.q.idle() || errors.Is(context.Cause(s.life), errLost)
}

// abandon ends the journal as if its process had been killed.
func (j *Journal) abandon() {
	j.mu.Lock()
	j.closed = true
	j.mu.Unlock()
	j.end(ErrClosed)
	_ = j.await(context.Background(), func() bool { return j.calls.Load() == 0 })
	j.work.Wait()
	j.current().work.Wait()
}
