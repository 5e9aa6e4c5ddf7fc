package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	clientmachine "github.com/ottla-kafka/ottla/client/machine"
	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/seam"
	"github.com/ottla-kafka/ottla/txn/machine"
)

// A transactor makes the transactions of one call of Transform. The consumer chooses what they contain, and its
// interface claims.Transactor describes the exported methods.
type transactor struct {
	s  *Session
	p  stepwise
	op string

	inUse chan struct{} // capacity 1: the consumer's group and that of its retry topics share the session
	last  atomic.Pointer[Tx]

	mu     sync.Mutex
	groups map[string]*aborts
}

// stepwise is the steps of Submit, which producer/prepared.go describes.
type stepwise interface {
	Intercept(ctx context.Context, r *producer.Record) (_ *producer.Record, end func(producer.Ack, error), err error)
	Check(ctx context.Context, r *producer.Record) error
	Enqueue(ctx context.Context, txn uint64, r *producer.Record, done func(producer.Ack, error)) error
}

// aborts follows the transactions of one group that have failed in a row. Only that group's goroutine uses it.
type aborts struct {
	count int
	work  *clientseam.Work
	rand  clientmachine.Rand
}

type (
	outputRecords = iter.Seq2[*producer.Record, *producer.Ack]
	groupOffsets  = map[groupmember.TopicPartition]groupmember.Offset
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
	t := &transactor{s: s, p: s.p.(stepwise), op: op, inUse: make(chan struct{}, 1), groups: map[string]*aborts{}}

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
	err := t.p.Check(ctx, r)
	if errors.Is(err, producer.ErrRecordTooLarge) {
		return &Error{Class: Abortable, Op: t.op, ID: t.s.ID(), Err: err, Hint: "with txn.Producer, give the session a " +
			"MaxRequestSize that fits the largest input, and a Compression if that fits its topic only when compressed"}
	}
	return err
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

// CommitTime stays far below a timeout that would end the session. Under a quota, a transaction can take ten times as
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
		t.groups[group] = &aborts{work: work, rand: clientmachine.NewRand(rand.Uint64())}
	}
	return t.groups[group]
}

func (t *transactor) Idle(group string) {
	a := t.abortsOf(group)
	a.count = 0
	a.work.Moved()
}

func (t *transactor) Transact(ctx context.Context, topics []string, records outputRecords, group string,
	offsets groupOffsets, owner func() (groupmember.Generation, error)) (again bool, err error) {
	s := t.s
	err = t.awaitTopics(ctx, topics)
	if err == nil {
		err = t.attempt(ctx, records, group, offsets, owner)
	}

	switch {
	case err == nil:
		t.Idle(group)
		return false, nil
	case Class(err) != Abortable || ctx.Err() != nil:
		return false, err
	case len(topics) > 0 && (isPermanent(err) || errors.Is(err, errRejected)): // offsets alone wait, as those of a consumer do
		s.logPermanent(err)
		return false, err
	}
	a := t.abortsOf(group)
	a.count++
	a.work.Waiting(err)
	s.backOff(ctx, a.count, &a.rand)
	return true, err
}

// awaitTopics waits for the metadata of the records' topics. Inside a transaction, a missing topic would block the
// readers of the others, and the timeout would end the session before transaction.version 2.
func (t *transactor) awaitTopics(ctx context.Context, topics []string) error {
	for _, topic := range topics {
		if _, err := t.s.p.Partitions(ctx, topic); err != nil {
			return cmp.Or(t.s.overErr(t.op), t.s.fail(t.op, Abortable, err))
		}
	}
	return nil
}

// attempt makes one transaction, and aborts it after an error of class Abortable.
func (t *transactor) attempt(ctx context.Context, records outputRecords, group string, offsets groupOffsets,
	owner func() (groupmember.Generation, error)) error {
	select {
	case t.inUse <- struct{}{}:
		defer func() { <-t.inUse }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	source := func() (string, groupmember.Generation, groupOffsets, error) {
		generation, err := owner()
		return group, generation, offsets, err
	}
	lost := func() error {
		_, err := owner()
		return err
	}
	if err := lost(); err != nil {
		return err
	}

	tx, err := t.s.begin(ctx, byTransform)
	if err != nil {
		return err
	}
	t.last.Store(tx)
	tx.addOffsets = func(ctx context.Context, tx *Tx) error { return tx.sendFenced(ctx, source, lost) }
	err = t.submit(ctx, tx, records)
	if err == nil {
		err = tx.commitUntilKnown(ctx, &t.abortsOf(group).rand)
	}
	if Class(err) != Abortable {
		return err
	}

	err = worst(err, tx.Abort(ctx))
	if ctx.Err() == nil {
		t.s.logAbort(group, err)
	}
	return err
}

// errRejected marks a rejection that Prepare could not foresee, such as a wrong choice of the partitioner.
var errRejected = errors.New("the producer rejects output")

func (t *transactor) submit(ctx context.Context, tx *Tx, records outputRecords) error {
	size := 0
	defer func() { tx.size.bytes.Add(int64(size)) }()
	for r, ack := range records {
		var done func(producer.Ack, error)
		if ack != nil {
			done = func(got producer.Ack, _ error) { *ack = got }
		}
		err := t.p.Enqueue(ctx, tx.serial, r, done)
		if errors.Is(err, seam.ErrOver) || errors.Is(err, producer.ErrBufferFull) {
			return tx.refused(t.op, err)
		}
		if err != nil {
			return tx.refused(t.op, fmt.Errorf("%w for topic %s: %w", errRejected, r.Topic, err))
		}
		size += sizeOf(r)
	}
	return nil
}
