package txn

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/producer/seam"
	"github.com/ottla-kafka/ottla/txn/internal/machine"
	"github.com/ottla-kafka/ottla/txn/internal/turns"
)

// Session is a transactional producer. A transactional id has only one session at a time: a new session fences the
// older one. A session has at most one open transaction. All methods may be called from any goroutine.
type Session struct {
	cl  *client.Client
	cfg Config
	p   seam.Transactional

	ofWriter bool // a Writer repeats its failed transactions, and replaces it when it has ended

	life  context.Context // ends with the session
	end   context.CancelFunc
	finds clientseam.Goroutines
	work  *clientseam.Work // its requests to coordinators

	mu      sync.Mutex
	m       *machine.Machine
	todo    []machine.Effects // effects of the steps made under the current lock; see unlock
	tx      *Tx               // the newest transaction
	changed wait.Signal       // wakes await
	timer   *time.Timer       // steps machine.Woke

	byteLimit sizeLimit   // of the next transaction; protected by mu
	turns     turns.Queue // the calls of Do that wait; protected by mu

	failedCalls failedCalls // since the session has ended; protected by mu

	fences     atomic.Bool // a group coordinator is known to fence by generation; see checkAge
	firstGroup sync.Once   // starts reachGroup
	intakes    intakes     // consumers whose offsets the transactions commit

	transforming atomic.Bool // Transform has the session for itself

	closing     atomic.Bool             // Shutdown or Abandon was called
	closed      chan struct{}           // closed when the first of those calls has finished
	closeErr    error                   // valid once closed is closed
	closeCtx    context.Context         // ends when the ctx of any Shutdown ends
	cancelClose context.CancelCauseFunc // cancels closeCtx
	detach      func()                  // unregisters the session from the client; protected by mu
}

// New creates a session. id is the transactional.id. New fences the previous session with that id, and ends any
// transaction that it has left open.
//
// Each running instance needs its own id. If the session commits the offsets of a consumer group, the id may change at a
// restart; keeping it only shortens the wait after a crash. If the consumer uses [consumer.Assign] instead, the instance
// must get the same id again, because nothing else fences its predecessor.
//
// New waits for the broker for as long as ctx and max.block.ms (60 s) allow. The error lists everything that is wrong
// with the configuration, or says which broker rejected the request or did not respond.
func New(ctx context.Context, cl *client.Client, id string, opts ...Option) (*Session, error) {
	cfg := DefaultConfig()
	cfg.resolve(cl, id, opts)
	if ctx.Err() != nil {
		return nil, &Error{Class: Abortable, Op: "New", ID: cfg.ID, Err: context.Cause(ctx)}
	}
	if err := cfg.Validate(); err != nil {
		return nil, &Error{Class: Fenced, Op: "New", ID: cfg.ID, Err: err}
	}

	everywhere := cfg.lint(false)
	cfg.warn(cl, everywhere)
	s, err := start(ctx, cl, cfg, false)
	if err != nil {
		return nil, err
	}
	level, _, _ := cl.Feature("transaction.version") // known, now that a broker has responded
	isLogged := func(line string) bool { return slices.Contains(everywhere, line) }
	cfg.warn(cl, slices.DeleteFunc(cfg.lint(level < implicitLevel), isLogged))
	s.attach()
	return s, nil
}

// start returns a session that has its producer id. The client does not know of it yet.
func start(ctx context.Context, cl *client.Client, cfg Config, ofWriter bool) (*Session, error) {
	base := cl.Config()
	seed := base.Seed
	if seed == 0 {
		seed = rand.Uint64()
	}
	s := &Session{cl: cl, cfg: cfg, ofWriter: ofWriter, closed: make(chan struct{}), detach: func() {}}
	s.work = clientseam.Track(cl, transactionWait(cfg.ID))
	s.m = machine.New(machine.Config{ID: cfg.ID, Timeout: cfg.Timeout, RetryBackoff: base.RetryBackoff, RetryBackoffMax: base.RetryBackoffMax, Seed: seed})
	s.life, s.end = context.WithCancel(context.Background())
	s.closeCtx, s.cancelClose = context.WithCancelCause(context.Background())
	s.timer = time.AfterFunc(time.Hour, func() { s.step(machine.Woke{}) }) // stopped by Close
	s.timer.Stop()
	var err error
	s.p, err = seam.NewTransactional(cl, cfg.Producer, cfg.ID, s.hooks())
	if err != nil {
		s.end()
		return nil, s.fail("New", Fenced, err)
	}
	if err = s.register(ctx); err != nil {
		err = s.failed("New", Abortable, fmt.Errorf("no producer id from the coordinator: %w", err))
	} else {
		err = s.overErr("New")
	}
	if err != nil {
		_ = s.Shutdown(ctx)
		return nil, err
	}
	return s, nil
}

// register requests the producer id (InitProducerId) and waits for it.
func (s *Session) register(ctx context.Context) error {
	limit := s.cfg.Producer.MaxBlock
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("%w within max.block.ms (%s)", client.ErrTimeout, limit))
	defer cancel()
	s.step(machine.Started{})
	return s.await(ctx, func() bool { return s.m.State() != machine.Initializing })
}

// implicitLevel is the transaction.version from which leaders add their partitions to transactions themselves (KIP-890).
const implicitLevel = 2

// await waits until ready returns true, or returns the cause when ctx ends. It calls ready under the lock.
func (s *Session) await(ctx context.Context, ready func() bool) error {
	for {
		s.mu.Lock()
		ok, changed := ready(), s.changed.Next()
		s.mu.Unlock()
		if ok {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return s.interrupted(ctx)
		}
	}
}

// ended reports whether the session has failed for good or was closed. s.mu is held.
func (s *Session) ended() bool { return s.isIn(machine.Over, machine.Closed) }

// isIn reports whether the machine is in one of some states. s.mu is held.
func (s *Session) isIn(states ...machine.State) bool { return slices.Contains(states, s.m.State()) }

// busy reports whether the machine waits for a producer epoch, or for the end of a transaction. s.mu is held.
func (s *Session) busy() bool {
	refreshes := s.isIn(machine.InTransaction, machine.Doomed) && s.tx.by == byRefresh
	return refreshes || s.isIn(machine.Initializing, machine.Committing, machine.Aborting)
}

// hasOpen reports whether the application has a transaction that it must commit or abort. s.mu is held.
func (s *Session) hasOpen() bool {
	return s.isIn(machine.InTransaction, machine.Doomed) && s.tx.by != byRefresh
}

// interrupted returns the cause of a ctx that has ended, with the last errors of the records and of the coordinator.
func (s *Session) interrupted(ctx context.Context) error {
	return clientseam.Explain(s.cl, s.p.FlushWait(ctx), transactionWait(s.cfg.ID))
}

func transactionWait(id string) client.Wait {
	return client.Wait{Role: "transaction", Group: id, Partition: -1}
}

// Begin starts a transaction. If the previous transaction is still ending, Begin waits for it. If the previous commit
// got no response, Begin first finds out whether it succeeded; see [Tx.Committed]. Otherwise Begin does no I/O.
func (s *Session) Begin(ctx context.Context) (*Tx, error) { return s.begin(ctx, byBegin) }

// caller says which method begins a transaction.
type caller uint8

const (
	byBegin caller = iota
	byDo           // other calls of Do wait for the transaction
	byTransform
	byRefresh // the session's own; the next call waits for it
)

func (s *Session) begin(ctx context.Context, by caller) (*Tx, error) {
	if ctx.Err() != nil {
		s.mu.Lock()
		open := s.hasOpen()
		s.mu.Unlock()
		if !open { // leave an open transaction alone
			s.intakes.void(context.Cause(ctx))
		}
		return nil, s.fail("Begin", Abortable, context.Cause(ctx))
	}
	for {
		if by != byTransform && s.transforming.Load() {
			return nil, s.fail("Begin", Abortable, errTransforming)
		}
		if err := s.awaitIdle(ctx); err != nil {
			return nil, err
		}
		if err := s.overErr("Begin"); err != nil {
			return nil, err
		}
		if err := s.intakes.ready(ctx, s.settle); err != nil {
			s.intakes.void(err)
			return nil, s.failed("Begin", Abortable, err)
		}
		level, _, _ := s.cl.Feature("transaction.version")
		s.mu.Lock()
		if s.hasOpen() {
			s.unlock()
			return nil, s.failed("Begin", Abortable, fmt.Errorf("%w; Commit or Abort it", ErrOpen))
		}
		s.stepLocked(machine.Checked{Implicit: level >= implicitLevel})
		if s.m.State() != machine.Ready { // the producer epoch must be bumped first, or a refresh has begun
			s.unlock()
			continue
		}
		tx := newTx(s)
		tx.by = by
		if by == byDo {
			s.turns.Begun(tx.size.began)
		}
		s.tx = tx
		s.stepLocked(machine.Begun{})
		s.unlock()
		return tx, nil
	}
}

// awaitIdle waits until no transaction is ending. If ctx ends first, the consumers deliver their records again.
func (s *Session) awaitIdle(ctx context.Context) error {
	err := s.await(ctx, func() bool { return !s.busy() })
	if err != nil {
		s.intakes.void(err)
		return s.failed("Begin", Abortable, fmt.Errorf("waiting for the last transaction to end: %w", err))
	}
	return nil
}

// newest returns the newest transaction, or nil before the first.
func (s *Session) newest() *Tx {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tx
}

// settle passes the newest transaction's outcome to the consumers, once.
func (s *Session) settle(ctx context.Context) error {
	tx := s.newest()
	if tx == nil {
		return nil
	}
	return tx.settle(ctx)
}

// unsettled reports whether the consumers have yet to get the newest transaction's outcome.
func (s *Session) unsettled() bool {
	tx := s.newest()
	if tx == nil {
		return false
	}
	_, settled, _ := tx.ending()
	return !settled
}

// ID returns the transactional.id.
func (s *Session) ID() string { return s.cfg.ID }

// Client returns the client that was passed to [New].
func (s *Session) Client() *client.Client { return s.cl }

// Config returns a copy of the configuration.
func (s *Session) Config() Config { return s.cfg }

// State reports in one word what the session is doing, for logs and status pages: Initializing, Ready, InTransaction,
// Committing, Aborting, Doomed (the transaction can only be aborted), Over (the session has ended, so create a new one)
// or Closed.
func (s *Session) State() string { return s.state().String() }

func (s *Session) state() machine.State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.m.State()
}

// Producer returns the producer id and epoch of the session. Brokers and administrators identify the session by them.
func (s *Session) Producer() (id int64, epoch int16) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.m.Producer()
}

// Warm fetches the metadata of topics, so that the first record does not wait for it.
func (s *Session) Warm(ctx context.Context, topics ...string) error {
	if ctx.Err() != nil {
		return s.fail("Warm", Abortable, context.Cause(ctx))
	}
	if err := s.p.Warm(ctx, topics...); err != nil {
		return s.failed("Warm", Abortable, err)
	}
	return nil
}

// Partitions returns the number of partitions of a topic. It may wait for metadata.
func (s *Session) Partitions(ctx context.Context, topic string) (int32, error) {
	if ctx.Err() != nil {
		return 0, s.fail("Partitions", Abortable, context.Cause(ctx))
	}
	n, err := s.p.Partitions(ctx, topic)
	if err != nil {
		return 0, s.failed("Partitions", Abortable, err)
	}
	return n, nil
}
