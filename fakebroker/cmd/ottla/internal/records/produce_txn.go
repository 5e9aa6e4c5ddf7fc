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

// sink is a plain producer or a transaction. One goroutine calls both functions.
type sink struct {
	submit func(ctx context.Context, rec producer.Record, done func(producer.Ack, error)) error
	// end waits for the results of all submitted records, also after Ctrl-C. inputFailed means that the input ended with an
	// error, so a transaction must abort.
	end    func(ctx context.Context, inputFailed bool) error
	atomic bool // a transaction: its records count only if end succeeds
}

// sink returns a plain producer, or one transaction if the command line has a transactional id.
func (c *ProduceCmd) sink(ctx context.Context, s *cli.Session) (*sink, error) {
	isSaved := s.Txn.ID != "" && c.Property["transactional.id"] == ""
	if isSaved && c.TxnID == "" {
		return nil, cli.Usagef("the properties have transactional.id=%s, and using it would fence the program that has that id: "+
			"name an id for this command with --txn-id ID", s.Txn.ID)
	}
	if id := cmp.Or(c.TxnID, s.Txn.ID); id != "" {
		return transactionSink(ctx, s, id)
	}
	p, err := producer.New(s.Client, func(c *producer.Config) { *c = s.Producer })
	if err != nil {
		return nil, cli.UsageError(err)
	}
	return &sink{submit: p.Submit, end: func(ctx context.Context, _ bool) error { return p.Shutdown(ctx) }}, nil
}

// errAborted means that consumers with isolation.level=read_committed see none of the records.
var errAborted = errors.New("the transaction was aborted: nothing was written")

// transactionSink returns a sink that commits if all input was read and written, and aborts otherwise.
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
	end := func(ctx context.Context, inputFailed bool) error {
		if inputFailed || tx.Err() != nil {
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
	return &sink{submit: tx.Submit, atomic: true, end: func(ctx context.Context, inputFailed bool) error {
		err := end(ctx, inputFailed)
		return cmp.Or(err, session.Shutdown(ctx))
	}}, nil
}
