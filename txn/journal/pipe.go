package journal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/txn"
)

// errDone: an earlier transaction has handled the record.
var errDone = errors.New("journal: the record is done already")

// Pipe reads records, and calls handle for each one in a transaction as that of Do. The position in the input is a row
// of the same database. So each input record changes the database once, and its output is in Kafka once, also after
// crashes and rebalances.
//
//	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
//	err = j.Pipe(ctx, c, func(ctx context.Context, tx *journal.Tx, r consumer.Record) error {
//		...
//		return tx.Submit(producer.Record{Topic: "invoices", Key: r.Key, Value: invoice})
//	})
//
// The consumer needs a group, and each group has positions of its own. Its committed offsets only say where to begin:
// records that the database knows as done for the group are skipped, also after a Seek. Pipe handles partitions at the
// same time, and the records of each in order. It does not wait until the output is in Kafka, as Do with NoWait.
//
// If the database goes back, as in a failover or a restore, Pipe warns, and handles the lost records again. It notices
// that at a partition's next record, and whenever it starts to read a partition. For that, the metadata of the group's
// offsets says what the database has confirmed. A reset of the offsets removes it, and so still skips records.
//
// Pipe repeats a record when the database fails to begin or commit, when the transaction loses its connection, and when
// handle returns a serialization failure or a deadlock (SQLSTATE 40001, 40P01). It logs a failure of Kafka that the
// consumer still retries, unless that has FailFast.
//
// The middleware of the consumer wraps handle. After consumer.Unavailable, Pipe waits until the other system is back.
// After consumer.RetryAfter, it tries the record up to 10 times. It returns
//
//   - when ctx ends, and when the journal or the consumer is closed;
//   - when handle fails otherwise, with a *txn.HandlerError. The next Pipe begins with that record;
//   - when the consumer cannot read a partition any more, and for the other reasons of Consumer.Serve.
func (j *Journal) Pipe(ctx context.Context, c *consumer.Consumer, handle func(ctx context.Context, tx *Tx, r consumer.Record) error) error {
	if j.pgx {
		return j.needsStd("Pipe")
	}
	return j.pipe(ctx, c, handle)
}

func (j *Journal) pipe(ctx context.Context, c *consumer.Consumer, handle func(context.Context, *Tx, consumer.Record) error) error {
	seam.StoresOffsets(c)
	retries := &retries{}
	defer retries.ForPipe(c, "", 0, 0)()
	defer retries.excuse(c)()
	return c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error {
		in := &input{j: j, c: c, claim: claim, group: c.Config().Group.ID, retries: retries, ending: claim.Ending()}
		in.at.partition = claim.TopicPartition().Partition
		in.scope = noteScope(j.mark(), j.name, in.group, claim.TopicPartition())
		in.work = clientseam.Track(c.Client(), client.Wait{Role: "journal", Group: in.group,
			Topic: claim.TopicPartition().Topic, Partition: claim.TopicPartition().Partition, Cause: "outage"})
		in.handle = c.Wrap(func(ctx context.Context, r consumer.Record) error {
			in.tx.caller = ctx // a middleware may have added a span
			return handle(ctx, in.tx, r)
		})
		key := groupPartition{in.group, claim.TopicPartition()}
		in.seen = j.positions.load(key)
		defer func() { j.positions.store(key, in.seen) }()

		if err := in.resume(ctx); err != nil {
			return err
		}
		for r, err := range claim.Records(ctx) {
			switch {
			case err == nil:
				if err := in.process(ctx, r); err != nil {
					return err
				}
			case c.Config().FailFast || isHalted(c, claim.TopicPartition()):
				return err
			}
		}
		return nil
	})
}

// isHalted reports whether the consumer has stopped reading a partition.
func isHalted(c *consumer.Consumer, tp consumer.TopicPartition) bool {
	return slices.ContainsFunc(c.Partitions(), func(p consumer.PartitionState) bool {
		return p.TopicPartition == tp && p.Halted != nil
	})
}

// input is one partition that Pipe reads.
type input struct {
	work    *clientseam.Work // the attempts with one record
	j       *Journal
	c       *consumer.Consumer
	claim   *consumer.Claim
	group   string
	scope   string // of its note
	retries *retries
	ending  context.Context // ends when the partition must be given up
	handle  consumer.Handler
	tx      *Tx      // of the current call of handle
	at      position // the position after the current record
	seen    progress
	broken  int // transactions of the current record that could not be rolled back
}

// retries is the policy for the failures of one Pipe's handler.
type retries struct {
	seam.Retrier
	waiting atomic.Int64 // partitions that wait for another attempt
}

// excuse keeps the consumer from taking those waits for a stall, until stop is called.
func (x *retries) excuse(c *consumer.Consumer) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	every := min(time.Second, c.Config().Group.MaxPollInterval/4+time.Millisecond)
	var running sync.WaitGroup
	running.Go(func() { // ends with stop
		for wait.Sleep(ctx, every) == nil {
			if x.waiting.Load() > 0 {
				_ = seam.Rest(c) // Serve reports a closed consumer
			}
		}
	})
	return func() { cancel(); running.Wait() }
}

// process calls handle until the record is done, or gets no more attempts.
func (in *input) process(ctx context.Context, r consumer.Record) error {
	x := in.retries
	in.broken = 0
	err := in.transact(ctx, r)
	if _, failed := errors.AsType[*txn.HandlerError](err); !failed {
		return err
	}
	waiting, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(in.ending, func() { cancel(context.Cause(in.ending)) })()
	defer context.AfterFunc(in.j.life, func() { cancel(ErrClosed) })()
	x.waiting.Add(1)
	defer x.waiting.Add(-1)
	d := x.Persist(waiting, err, func(attempt int) error {
		x.waiting.Add(-1)
		defer x.waiting.Add(1)
		err = in.transact(consumer.WithAttempt(ctx, attempt), r)
		return err
	}, r.TopicPartition())
	if d.Retries() || d.AwaitsOutage() {
		return context.Cause(waiting)
	}
	return err
}

// transact repeats the transaction until the record is done, or handle fails.
func (in *input) transact(ctx context.Context, r consumer.Record) error {
	j := in.j
	if id := r.TopicID(); id != "" { // not from metadata, which may already have a newer topic of this name
		in.at.incarnation = id
	}
	in.at.next = r.Offset + 1
	defer in.work.Moved()
	for attempt := 1; ; attempt++ {
		err := in.attempt(ctx, r)
		var failed *txn.HandlerError
		var lost forgotten
		switch {
		case err == nil, errors.Is(err, errDone):
			in.seen.next = in.at.next
			seam.SetNote(in.claim, in.seen.note(in.scope))
			return nil
		case errors.As(err, &failed) && !isConflict(err), errors.Is(err, ErrClosed):
			return err
		case errors.As(err, &lost):
			dropped, failure := in.readAgain(ctx, lost.stored)
			if dropped {
				return nil
			}
			err = errors.Join(err, failure)
		case ctx.Err() != nil:
			return context.Cause(ctx)
		}
		in.work.Waiting(fmt.Errorf("the database fails, and offset %d is tried again: %w", r.Offset, err))
		if err := wait.Sleep(ctx, j.backoff(attempt)); err != nil {
			return err
		}
	}
}

// attempt moves the position and handles the record in one transaction.
func (in *input) attempt(ctx context.Context, r consumer.Record) error {
	return in.advance(ctx, in.at, in.seen.expected(in.at.incarnation, r.Offset), func(tx *Tx) error {
		in.tx = tx
		err := explain(tx.life, in.handle(tx.life, r))
		if err == nil || in.lostConnection(err) {
			return err
		}
		return &txn.HandlerError{TopicPartition: r.TopicPartition(), Offset: r.Offset, Err: err}
	})
}

// advance moves the position, and calls then in the same transaction. It returns errDone if the position is there already,
// and a forgotten if it is below expected.
func (in *input) advance(ctx context.Context, to position, expected int64, then func(*Tx) error) error {
	if in.at.key == "" {
		if in.j.life.Err() != nil {
			return ErrClosed
		}
		key, err := in.j.findPositionKey(ctx, in.claim.TopicPartition().Topic, in.group)
		if err != nil {
			return err
		}
		in.at.key = key
	}
	to.key = in.at.key
	unguard := func() {}
	defer func() { unguard() }()
	return in.j.do(ctx, func(_ context.Context, tx *Tx) error {
		unguard = in.j.guard(tx.abort) // no deadline of a caller ends this transaction
		fresh, err := tx.t.advance(tx.life, in.j.name, to, expected)
		if err != nil {
			return explain(tx.life, err)
		}
		if !fresh {
			return errDone
		}
		return then(tx)
	}, NoWait())
}

// maxBroken ends the repeats for a handler that breaks its connection by itself.
const maxBroken = 3

// lostConnection reports whether the handler's error is due to the transaction's connection. The error alone does not
// tell, since it may come from another system. A rollback does.
func (in *input) lostConnection(err error) bool {
	if errors.Is(err, errGone) {
		return true
	}
	gaveUp := errors.Is(err, context.DeadlineExceeded) || in.tx.life.Err() != nil // a driver then closes the connection
	if gaveUp || in.tx.t.Rollback() == nil {
		return false
	}
	if isShutdown(err) {
		return true
	}
	in.broken++
	return in.broken <= maxBroken
}
