package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// sink is where produce writes to. Both functions are called by the command's one goroutine.
type sink struct {
	submit func(ctx context.Context, rec producer.Record, done func(producer.Ack, error)) error
	// end gives every record its verdict, also after an interruption: what is in the buffer was taken over. spoilt tells that
	// not everything could be read.
	end    func(ctx context.Context, spoilt bool) error
	atomic bool // when end fails nothing is written
}

// sink is a plain producer, or with --txn-id or transactional.id one transaction.
func (c *ProduceCmd) sink(ctx context.Context, s *cli.Session) (*sink, error) {
	if id := cmp.Or(c.TxnID, s.Txn.ID); id != "" {
		return transactionSink(ctx, s, id)
	}
	p, err := producer.New(s.Client, func(c *producer.Config) { *c = s.Producer })
	if err != nil {
		return nil, cli.UsageError(err)
	}
	return &sink{submit: p.Submit, end: func(ctx context.Context, _ bool) error { return p.Shutdown(ctx) }}, nil
}

// errAborted says that readers with isolation.level=read_committed see nothing of what was written.
var errAborted = errors.New("the transaction was aborted: nothing was written")

// transactionSink is a sink that commits when all was read and written, and else aborts.
func transactionSink(ctx context.Context, s *cli.Session, id string) (*sink, error) {
	cfg := s.Txn
	cfg.ID, cfg.Producer = id, s.Producer
	if err := cfg.Validate(); err != nil {
		return nil, cli.UsageError(err)
	}
	session, err := txn.New(ctx, s.Client, id, func(c *txn.Config) { *c = cfg })
	if err != nil {
		return nil, fmt.Errorf("--txn-id %s: %w", id, err)
	}
	tx, err := session.Begin(ctx)
	if err != nil {
		return nil, errors.Join(err, session.Shutdown(ctx))
	}
	end := func(ctx context.Context, spoilt bool) error {
		if spoilt || tx.Err() != nil {
			if err := tx.Abort(ctx); err != nil {
				return err
			}
			return errAborted
		}
		err := tx.Commit(ctx)
		if err == nil || txn.Class(err) != txn.Abortable {
			return err
		}
		if failed := tx.Abort(ctx); failed != nil {
			return cli.JoinErrors([]error{err, failed})
		}
		return cli.JoinErrors([]error{err, errAborted})
	}
	return &sink{submit: tx.Submit, atomic: true, end: func(ctx context.Context, spoilt bool) error {
		err := end(ctx, spoilt)
		if closed := session.Shutdown(ctx); err == nil {
			err = closed
		}
		return err
	}}, nil
}
