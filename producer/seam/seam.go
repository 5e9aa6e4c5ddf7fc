// Package seam is the producer's internal API, on which package txn builds transactions. Programs use txn.Session
// instead.
package seam

import (
	"context"
	"errors"
	"iter"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/internal/hooks"
	"github.com/ottla-kafka/ottla/producer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// ErrOver is the cause when the record's transaction takes no more records: it ends, has ended, or has failed.
var ErrOver = hooks.ErrOver

// DoomedError is the error of a record that fails because another batch of its transaction has failed.
type DoomedError = machine.DoomedError

// Hooks are the callbacks from a transactional producer to its owner. Doom describes a failed batch, which forces the
// transaction to abort.
type (
	Hooks = hooks.Hooks
	Doom  = hooks.Doom
)

// Transactional is a producer whose records belong to transactions. Each record carries the number of its transaction,
// so that it cannot end up in a later one.
//
// For each transaction the owner calls Begin, then Enlisted for the partitions from Hooks.Enlist (unless the
// transaction is implicit), then Seal or Drop, then Flush. It may call Begin again when that Flush has finished and the
// transaction has ended.
type Transactional interface {
	// Begin starts transaction number txn with a producer id and epoch. The numbers must increase. With implicit, the
	// leaders add their partitions to the transaction (Produce version 12 and later, KIP-890). Records are accepted
	// once Begin returns.
	Begin(txn uint64, id int64, epoch int16, implicit bool)
	// Enlisted reports that the partitions were added to the open transaction, so their records may be sent.
	Enlisted(parts []client.TopicPartition)
	// Seal rejects further records. Buffered records are still sent.
	Seal()
	// Unseal undoes Seal.
	Unseal(txn uint64)
	// Drop rejects further records, and fails the unsent ones with cause. Records in flight still get their results;
	// Flush waits for them.
	Drop(cause error)
	// Flush sends buffered records without waiting for linger.ms. It calls then when the callbacks of all earlier
	// records have run. then must not block.
	Flush(then func())

	// Submit, Send and SendAll are the producer's, for records of transaction txn.
	Submit(ctx context.Context, txn uint64, r producer.Record, done func(producer.Ack, error)) error
	Send(ctx context.Context, txn uint64, r producer.Record) (producer.Ack, error)
	SendAll(ctx context.Context, txn uint64, records iter.Seq[producer.Record]) (acked int, err error)

	// FlushWait is Producer.Flush. If ctx has ended, also before the call, its error says what the records wait for.
	// The others are the producer's methods of the same name.
	FlushWait(ctx context.Context) error
	Warm(ctx context.Context, topics ...string) error
	Partitions(ctx context.Context, topic string) (int32, error)
	Close(ctx context.Context) error
}

// NewTransactional makes a producer for the transactions of one transactional id. It does no I/O.
func NewTransactional(cl *client.Client, cfg producer.Config, id string, h Hooks) (Transactional, error) {
	t, err := hooks.NewTransactional(cl, cfg, id, h)
	if err != nil {
		return nil, err
	}
	return t.(Transactional), nil
}

// Reject notifies a sender that a record has failed on its way there, and returns err. That stops a producer with
// StopOnFailure, and keeps a transaction from committing.
func Reject(to producer.Sender, err error) error {
	hooks.Reject(to, err)
	return err
}

// OnReject sets the function that Reject and producer.Typed call for a sender that is no Producer. Call it in init.
func OnReject(f func(to any, err error)) { hooks.OnReject = f }

// ExpectedRecordSize returns the largest record that the program expects its topics to take. That is MaxRequestSize,
// unless only ObjectStorage has raised it: that option needs larger requests, and says nothing about the topics.
func ExpectedRecordSize(cfg producer.Config) int { return hooks.ExpectedRecordSize(&cfg) }

// IsRejection reports whether a broker has rejected a record for its size or its content. Other records of the same topic
// may well be accepted. That is not so after a missing right, a missing topic or a full disk.
func IsRejection(err error) bool {
	switch code, _ := errors.AsType[errcode.Code](err); code {
	case errcode.MessageTooLarge, errcode.RecordListTooLarge, errcode.InvalidRecord, errcode.InvalidTimestamp:
		return true
	}
	return false
}
