// Package hooks lets producer/seam call private code of package producer. Package producer sets the function variables
// in init, and seam calls them. This keeps the API for package txn out of the producer's documentation.
package hooks

import (
	"errors"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// ErrOver is seam.ErrOver.
var ErrOver = errors.New("transaction takes no more records")

// NewTransactional makes a seam.Transactional. cfg is a producer.Config.
var NewTransactional func(cl *client.Client, cfg any, id string, h Hooks) (any, error)

// Reject is seam.Reject. OnReject is set by seam.OnReject, and is nil in a program without package txn. to is a
// producer.Sender.
var Reject, OnReject func(to any, err error)

// ExpectedRecordSize is seam.ExpectedRecordSize. cfg is a *producer.Config.
var ExpectedRecordSize func(cfg any) int

// Hooks are the callbacks from a transactional producer to its owner, package txn. Both are required. They are called
// one at a time and must not block. They may call the methods of Transactional that do not take a ctx.
type Hooks struct {
	// Enlist is called when partitions get their first records of the open transaction. The owner sends
	// AddPartitionsToTxn, and the records wait for Transactional.Enlisted. In an implicit transaction (KIP-890) they do
	// not wait, and the owner only has to end the transaction.
	Enlist func(parts []client.TopicPartition)
	// Doomed is called when a batch has failed. The transaction takes no more records and must be aborted.
	Doomed func(Doom)

	// Resends says that the owner writes the records of a failed batch again. The producer then neither counts nor logs
	// them, and the owner calls CountFailed for those that it gives up.
	Resends bool
}

// Doom describes a failed batch of a transaction (an abortable error).
type Doom struct {
	client.TopicPartition
	// InDoubt: the batch may be in the log. Otherwise it is certainly not.
	InDoubt bool
	// Code is the broker's error code, or Err says why there was no response. Expired is set if delivery.timeout.ms ran
	// out. Code and Err are then those of the last attempt, if any.
	Code    errcode.Code
	Err     error
	Expired bool
	// Sequenced is set if the batch leaves a gap in the partition's sequence numbers. The next transaction in the same
	// epoch can fill it, unless InDoubt.
	Sequenced bool
}
