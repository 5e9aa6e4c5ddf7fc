package txn

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/internal/machine"
)

// A transactor makes the transactions of one call of Transform. The consumer chooses what they contain, and its
// interfaces claims.Transactor and claims.Writer describe the exported methods.
type transactor struct {
	s        *Session
	p        stepwise
	requests requestSizer // p again
	op       string

	inUse chan struct{} // capacity 1: the consumer's group and that of its retry topics share the session
	last  atomic.Pointer[Tx]
	wrote time.Duration // Timing.Writing of the last transaction with records; inUse protects it

	mu     sync.Mutex
	groups map[string]*aborts
}

// stepwise is the steps of Submit, which producer/prepared.go describes.
type stepwise interface {
	Intercept(ctx context.Context, r *producer.Record) (_ *producer.Record, end func(producer.Ack, error), err error)
	Check(ctx context.Context, r *producer.Record) error
	CheckCopy(ctx context.Context, r *producer.Record) (large bool, err error)
	Enqueue(ctx context.Context, txn uint64, r *producer.Record, done func(producer.Ack, error)) error
	EnqueueLarge(ctx context.Context, txn uint64, r *producer.Record, done func(producer.Ack, error)) error
	TakeThrottle() time.Duration
}

// requestSizer is the methods of producer/filling.go.
type requestSizer interface {
	FillBatches() (end func())
	Rounds() float64
}

// aborts follows the transactions of one group that have failed in a row. Only that group's goroutine uses it.
type aborts struct {
	count int
	work  *clientseam.Work
	rand  backoff.Rand
}

// These are the types of those interfaces.
type (
	outputRecords = func(yield func(r *producer.Record, ack *producer.Ack, large bool) bool)
	groupOffsets  = map[groupmember.TopicPartition]groupmember.Offset
	timing        = struct {
		Writing, Ending, Throttle time.Duration
		Payload                   int64
		Rounds, Growth            float64
	}
)

var errTransforming = fmt.Errorf("%w: Transform is using the session; make another session, with an id of its own", ErrOpen)

// beginTransform reserves the session, until transactor.end.
func (s *Session) beginTransform(ctx context.Context, op string, c *consumer.Consumer) (*transactor, error) {
	if c == nil {
		return nil, s.fail(op, Abortable, errors.New("the consumer is nil"))
	}
	if err := s.overErr(op); err != nil {
		return nil, err
	}
	if err := s.reserve(); err != nil {
		return nil, s.fail(op, Abortable, err)
	}
	t := &transactor{s: s, p: s.p.(stepwise), requests: s.p.(requestSizer), op: op,
		inUse: make(chan struct{}, 1), groups: map[string]*aborts{}}

	cfg := c.Config()
	if cfg.Group.ID == "" { // the consumer says why it refuses
		return t, nil
	}
	if err := s.checkAge(ctx, op, cfg); err != nil {
		t.end()
		return nil, err
	}
	s.meetConsumer(cfg)
	return t, nil
}

func (s *Session) reserve() error {
	if !s.transforming.CompareAndSwap(false, true) {
		return errTransforming
	}
	state := s.state()
	if state == machine.InTransaction || state == machine.Doomed || len(s.intakes.feeds()) > 0 {
		s.transforming.Store(false)
		return fmt.Errorf("%w, or Pipe or Consume is using the session; give Transform a session of its own", ErrOpen)
	}
	return nil
}

func (t *transactor) end() { t.s.transforming.Store(false) }

func (t *transactor) Settings() (id string, every time.Duration, memory int64) {
	cfg := &t.s.cfg
	every = defaultCommitEvery
	if cfg.transformEvery != nil {
		every = *cfg.transformEvery
	}
	return cfg.ID, every, cfg.Producer.BufferMemory
}

func (t *transactor) OnEnd(f func(error)) (stop func() bool) {
	return context.AfterFunc(t.s.life, func() { f(t.s.overErr(t.op)) })
}

func (t *transactor) Prepare(ctx context.Context, r *producer.Record) (_ *producer.Record, end func(producer.Ack, error), err error) {
	r, end, err = t.p.Intercept(ctx, r)
	if err == nil {
		err = consumer.Permanent(t.p.Check(ctx, r))
	}
	if err != nil && end != nil {
		end(producer.Ack{}, err)
		return nil, nil, err
	}
	return r, end, err
}

func (t *transactor) CheckLetter(ctx context.Context, r *producer.Record) error {
	return t.p.Check(ctx, r)
}

func (t *transactor) CheckCopy(ctx context.Context, r *producer.Record) (large bool, err error) {
	return t.p.CheckCopy(ctx, r)
}

func (t *transactor) Room() int64 {
	s := t.s
	survives := t.survivesTimeout()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byteLimit.next(survives)
}

// commitTime lets a stop write the ready output within its grace period, and allows for brokers on object storage.
const commitTime = 3 * time.Second

// CommitTime stays far below a timeout that might end the session. Under a quota, a transaction can take ten times as
// long as the one before.
func (t *transactor) CommitTime() time.Duration {
	if t.survivesTimeout() {
		return commitTime
	}
	return min(commitTime, t.s.cfg.Timeout/10)
}

func (t *transactor) survivesTimeout() bool {
	level, _, _ := t.s.cl.Feature("transaction.version")
	return level >= implicitLevel
}

func (t *transactor) Undecided() bool {
	tx := t.last.Load()
	if tx == nil {
		return false
	}
	out, _, over := tx.ending()
	return out == machine.InDoubt && !over
}

func (t *transactor) Interrupted(ctx context.Context) error { return t.s.interrupted(ctx) }

func (t *transactor) abortsOf(group string) *aborts {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.groups[group] == nil {
		work := clientseam.Track(t.s.cl, transactionWait(t.s.ID()))
		t.groups[group] = &aborts{work: work, rand: backoff.NewRand(rand.Uint64())}
	}
	return t.groups[group]
}

func (t *transactor) Idle(group string) {
	a := t.abortsOf(group)
	a.count = 0
	a.work.Moved()
}
