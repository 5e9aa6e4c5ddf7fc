// Package seam is for package txn, whose transactions commit the offsets of consumers. Programs do not use it: txn.Session is for
// them. Nothing in it is promised.
package seam

import (
	"context"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
	"github.com/ottla-kafka/ottla/wire"
)

// Portion is what one transaction commits; see package hooks.
type Portion = hooks.Portion

// Intake is the consuming side of transactions: while there is one, the offsets of its consumer are committed by transactions
// and by nothing else. Everything that the consumer hands out (Records, Batches, Poll) stays in hand until a transaction has
// settled it, however often the loop asks for more; partitions are given up only then (DrainTimeout bounds that), and
// enable.auto.commit rests.
//
// txn.Session.Consume and txn.Session.Pipe do all of it. By hand, a transaction goes like this:
//
//	err := AwaitCommits(ctx, in)
//	p, err := in.Portion()              // what was handed out, and the generation that it belongs to
//	err = tx.SendOffsets(ctx, ...)      // TxnOffsetCommit with that generation: the coordinator refuses a zombie's (KIP-447)
//	err = in.Err()                      // and nothing was lost meanwhile
//	err = tx.Commit(ctx)
//	in.Settle(p)                        // or, when it was aborted:
//	err = in.Rewind(ctx)                // positions back to the committed offsets: the same records are handed out again
//
// Its methods are called by whoever reads, or while nobody reads.
type Intake interface {
	// Portion tells what a transaction has to commit. The error says that a partition with records in hand is gone: the transaction
	// has to be aborted. It matches ErrRevoked, ErrLost, ErrFenced or ErrClosed.
	//
	// It is asked again before every attempt to send the offsets: the member epoch of KIP-848's protocol may move while the
	// partitions stay.
	Portion() (Portion, error)
	// Err is why what is in hand cannot be committed any more, nil if it can. It is asked once more when the offsets have been sent,
	// before the transaction is committed: a request that was under way while the member was dropped and came back may have been
	// taken for one of its new life (KIP-848 may give it the same epoch again), after that had fetched the older offsets.
	Err() error
	// Pending tells whether a Portion would have offsets.
	Pending() bool
	// Settle notes that a transaction has committed a portion: it is done.
	Settle(p Portion)
	// Rewind puts the positions back to the committed offsets after a transaction was aborted, so that the records in hand are
	// handed out again; what is buffered of partitions with nothing in hand stays. When offsets had been sent (see Portion) it asks
	// the coordinator for them, and waits for the transaction to be over: if it was committed after all, nothing is repeated.
	// Without that it knows them. On an error everything stays in hand and Rewind may be called again.
	Rewind(ctx context.Context) error
	// Watch tells a transaction what happens to the partitions that it has records of. The context reading ends with ctx, and as
	// soon as one of them is to be given up, with ErrRevoked (ErrClosed when the consumer is closed) as its cause: the transaction
	// should end soon. Both end when one is lost, with ErrLost or ErrFenced: it cannot be committed any more. While a watch is open
	// Close waits for the transaction. stop ends it; it is called after Settle or Rewind.
	Watch(ctx context.Context) (reading, handling context.Context, stop func())
	// Release gives the offsets back to the consumer's own ways of committing. What is still in hand will be handed out again. Watches
	// should have been stopped.
	Release()
}

// IntakeOf hands the offsets of a consumer over to transactions, until Release. It fails with ErrNoGroup without a group, and with
// ErrBusy when there is an Intake already, or Run or Serve works. It joins the group if the consumer subscribes. Offsets of a
// consumer whose partitions are assigned are committed without a member, and no zombie is refused (KIP-447).
func IntakeOf(c *consumer.Consumer) (Intake, error) {
	in, err := hooks.Intake(c)
	if err != nil {
		return nil, err
	}
	return in.(Intake), nil
}

// AwaitCommits waits for the plain commits that the consumer had begun before IntakeOf. Call it before a transaction sends offsets: of
// two commits the coordinator keeps the one that it got last, also if the other is of a transaction that ends later.
func AwaitCommits(ctx context.Context, in Intake) error { return hooks.AwaitCommits(ctx, in) }

// TopicIDOf is the id of the topic that a record was read from, which may be deleted by now. It is zero if the consumer has no group,
// or the broker no ids.
func TopicIDOf(r consumer.Record) wire.UUID { return hooks.TopicID(&r) }
