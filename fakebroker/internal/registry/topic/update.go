package topic

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/catalog"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

const (
	// writeTimeout is how long a write may take, with everything that it waits for.
	writeTimeout = 30 * time.Second
	// transactionTimeout is when Kafka aborts the transaction of a crashed registry, unless another registry writes
	// first. It must be above request.timeout.ms.
	transactionTimeout = 40 * time.Second
	// maxPause limits the backoff of a fenced registry.
	maxPause = 2 * time.Second
)

// ErrTooLarge means that a record is larger than the topic takes.
var ErrTooLarge = producer.ErrRecordTooLarge

// superseded are the error codes for a registry that another one has fenced in the middle of a transaction.
var superseded = []errcode.Code{errcode.InvalidProducerEpoch, errcode.InvalidTxnState, errcode.ProducerFenced, errcode.ConcurrentTransactions}

// errTaken means that another registry has taken the transactional id.
var errTaken = errors.New("another registry writes")

// Update calls decide and writes the records that it returns, all or none. When it returns, they are applied. decide may be called
// more than once: it sees the newest state in its last call.
func (l *Log) Update(ctx context.Context, decide func() ([]catalog.Record, error)) error {
	select {
	case <-l.turn:
	case <-l.open.Done():
		return ErrClosed
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { l.turn <- struct{}{} }()
	// The client may disconnect. A write that has begun is finished anyway.
	ctx, cancel := context.WithTimeoutCause(context.WithoutCancel(ctx), writeTimeout,
		fmt.Errorf("writing to the topic %s took longer than %v", l.name, writeTimeout))
	defer cancel()
	defer context.AfterFunc(l.open, cancel)() // nothing is read after Close, so a write would wait in vain
	for {
		err := l.restore(ctx)
		if err != nil {
			return err
		}
		err = l.update(ctx, decide)
		if !errors.Is(err, errGone) {
			return err
		}
	}
}

// update is Update for the current topic. It fails with errGone if that is deleted before the records are read back.
func (l *Log) update(ctx context.Context, decide func() ([]catalog.Record, error)) error {
	r := l.current.Load()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(r.ctx, func() { cancel(context.Cause(r.ctx)) })()
	for fresh := false; ; fresh = true {
		_, before := r.position()
		records, refusal := decide()
		nothingToWrite := refusal == nil && len(records) == 0
		refusedForGood := refusal != nil && fresh
		if nothingToWrite || refusedForGood {
			return refusal
		}
		if early := time.Until(r.settled); refusal == nil && early > 0 {
			if wait.Sleep(ctx, early) != nil {
				return context.Cause(ctx) // errGone after another deletion
			}
			continue
		}
		if refusal != nil { // the state may be stale: catch up with other registries before refusing
			records = []catalog.Record{catalog.Noop()}
		}
		err := l.write(ctx, records)
		taken := errors.Is(err, errTaken)
		if taken {
			err = l.take(ctx)
		}
		_, after := r.position()
		switch {
		case err != nil && r.gone():
			return errGone
		case err != nil:
			return err
		case refusal != nil && after == before+1: // only our NOOP was new, so the refusal stands
			return refusal
		case refusal == nil && !taken:
			l.losses = 0
			return nil
		}
	}
}

// Sync waits until everything is applied that was written before the call, by any registry.
func (l *Log) Sync(ctx context.Context) error {
	return l.Update(ctx, func() ([]catalog.Record, error) { return []catalog.Record{catalog.Noop()}, nil })
}

// take takes the transactional id, and reads everything that other registries wrote before that.
func (l *Log) take(ctx context.Context) error {
	for {
		if l.losses > 0 {
			first := min(max(l.took, time.Millisecond), maxPause)
			pause := backoff.Exponential{First: first, Most: maxPause}.Exact(min(l.losses, 10) + 1)
			// The jitter is wide, because one registry must finish its write before the other fences it again.
			if err := wait.Sleep(ctx, pause/2+rand.N(pause)); err != nil {
				return err
			}
		}
		start := time.Now()
		s, err := txn.New(ctx, l.current.Load().client, "registry-"+l.name,
			txn.TransactionTimeout(transactionTimeout), txn.Producer(producer.LowLatency()))
		if err != nil {
			return fmt.Errorf("write to the topic %s: %w", l.name, err)
		}
		l.session = s
		err = l.write(ctx, []catalog.Record{catalog.Noop()})
		l.took = time.Since(start)
		if !errors.Is(err, errTaken) {
			return err
		}
	}
}

// write writes records in one transaction and waits until they are applied. It fails with errTaken if another registry may have
// written since take: then none of the records is written.
func (l *Log) write(ctx context.Context, records []catalog.Record) error {
	if l.session == nil {
		return errTaken
	}
	r := l.current.Load()
	next, _ := r.position()
	var tx *txn.Tx
	var last producer.Ack
	err := l.session.Do(ctx, func(ctx context.Context, t *txn.Tx) (err error) {
		tx = t
		last, err = l.send(ctx, t, records)
		switch {
		case err != nil:
			return err
		case last.Offset < 0: // without the offset, the records could not be awaited
			return errTaken
		case last.Offset < next: // that offset was read already, so this is another topic of the same name
			r.end(errGone)
			return errGone
		}
		return nil
	})
	if err != nil && txn.Class(err) == txn.OutcomeUnknown {
		if committed, unknown := tx.Committed(ctx); unknown == nil && committed {
			err = nil
		}
	}
	if err == nil {
		return l.awaitOwn(ctx, r, last.Offset)
	}
	fenced := slices.ContainsFunc(superseded, func(c errcode.Code) bool { return errors.Is(err, c) })
	if txn.Class(err) == txn.Abortable && !fenced && !errors.Is(err, errTaken) {
		return fmt.Errorf("write to the topic %s: %w", l.name, err)
	}
	l.abandon()
	l.losses++
	return errTaken
}

// send sends records, and returns the acknowledgement of the last one.
func (l *Log) send(ctx context.Context, t *txn.Tx, records []catalog.Record) (producer.Ack, error) {
	of := func(r catalog.Record) producer.Record {
		return producer.Record{Topic: l.name, Key: r.Key, Value: r.Value}.To(0)
	}
	last := len(records) - 1
	for _, r := range records[:last] {
		if err := t.Submit(ctx, of(r), nil); err != nil {
			return producer.Ack{}, err
		}
	}
	return t.Send(ctx, of(records[last]))
}

// awaitOwn waits until a committed record is applied. If it gives up, the state lacks that record, and may assign its
// id again. So the next write must catch up first.
func (l *Log) awaitOwn(ctx context.Context, r *reading, offset int64) error {
	if err := r.await(ctx, offset+1); err != nil {
		l.abandon()
		return fmt.Errorf("write to the topic %s: %w", l.name, err)
	}
	return nil
}

// abandon gives up the transactional id.
func (l *Log) abandon() {
	if l.session != nil {
		l.session.Abandon()
		l.session = nil
	}
}
