package consumer

import (
	"context"
	"errors"
	"io"
	"iter"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

var errNoDeliveries = errors.New("consumer: Deliveries and Confirm need a group: set Group or ShareGroup")

// Delivery is a record that you acknowledge later: with [Delivery.Accept], [Delivery.Release] or [Delivery.Reject],
// from any goroutine and in any order. Only your first acknowledgement has an effect. These methods do not wait for the
// broker; to wait, call [Consumer.Confirm].
//
// In a share group, the record is locked for this member until the lock expires (share.record.lock.duration.ms, 30 s).
// If an acknowledgement fails, the consumer logs an [*AnswerError] and reports it as an [EventCommitFailed]. Confirm
// returns that error too.
type Delivery struct {
	Record
	// Count is the delivery count of the record, including this delivery. A share group stops delivering a record after
	// 5 deliveries (share.delivery.count.limit). With Group there is no limit, and the count restarts when the
	// partition moves to another member.
	Count int

	from   acknowledger // nil if the Delivery came with an error, or from a test
	ticket ticket
}

// An acknowledger is where a Delivery came from. Its methods are safe for concurrent use, and do not block.
type acknowledger interface {
	acknowledge(at ticket, kind machine.AnswerKind)
	context() context.Context
}

func (d *Delivery) acknowledge(kind machine.AnswerKind) {
	if d.from != nil {
		d.from.acknowledge(d.ticket, kind)
	}
}

// Accept acknowledges the record as processed.
func (d Delivery) Accept() { d.acknowledge(machine.Accept) }

// Release causes the record to be delivered again after a backoff. The backoff starts at about 100 ms, and grows with
// each release up to 10 s. In a share group, any member may get the record. With [Group], this member gets it. Later
// records overtake it, even those with the same key.
func (d Delivery) Release() { d.acknowledge(machine.Release) }

// Reject marks the record as unprocessable, so that it is not retried. In a share group it goes to the group's
// dead-letter topic, if there is one (errors.deadletterqueue.topic.name). With [Group] it is skipped, and the consumer
// logs a warning.
func (d Delivery) Reject() { d.acknowledge(machine.Reject) }

// Renew restarts the time limit for processing the record. In a share group, that limit is the duration of the
// acquisition lock. Call Renew before half of that time has passed. [Consumer.Run] and [Consumer.Records] renew locks
// automatically. With [Group], the limit is [MaxPollInterval].
func (d Delivery) Renew() { d.acknowledge(machine.Renew) }

// Context returns a context that is canceled as soon as the member must give up the record's partition. Its cause is
// [ErrRevoked], [ErrLost], [ErrFenced] or [ErrClosed]. After ErrRevoked, the rebalance waits up to [DrainTimeout] for
// your acknowledgement. In a share group the context is canceled when the consumer is closed.
func (d Delivery) Context() context.Context {
	if d.from == nil {
		return context.Background()
	}
	return d.from.context()
}

const defaultUnacknowledged = 1000

// MaxUnacknowledged limits how far [Consumer.Deliveries] may get ahead of a partition's oldest unacknowledged delivery.
// The default is 1000 records. The option applies to consumers with a [Group].
//
// Deliveries also limits the total size of the records that it has yielded since the oldest unacknowledged one. Across
// all partitions, their keys and values stay below about twice [MaxBytes]. Each partition may use at most half of the
// memory that the other partitions are not using, so a stuck partition cannot take all of it.
func MaxUnacknowledged(records int) Option { return func(c *Config) { c.MaxUnacknowledged = records } }

// Deliveries yields records that you acknowledge later, for example in a pool of workers. When ctx is done or the
// consumer is closed, it yields one final error with the cause. It needs [Group] or [ShareGroup]. Several loops may run
// at the same time.
//
// A delivery is open until you acknowledge it, even after its loop has ended. Wait for your workers before you call
// [Consumer.Close]. Records that are unacknowledged at Close are delivered again.
//
// With Group:
//   - Commits stop at the first record of a partition that is not accepted or rejected.
//   - A partition is paused when the loop is [MaxUnacknowledged] records ahead of that record.
//   - The loop alternates between partitions, and between new records and released ones.
//   - A rebalance waits up to [DrainTimeout] for the open deliveries of the partitions that it takes away; see
//     [Delivery.Context]. Close waits for open deliveries only while a loop is still running.
//   - If a delivery stays open for [MaxPollInterval], the [StallPolicy] applies. By default, the member then leaves the
//     group.
//   - Partition errors are yielded as in [Consumer.Records]. With [UntilEnd], the loop ends when all records are
//     accepted or rejected.
//   - Calling [Consumer.Seek], or reading with another method, invalidates the open deliveries. Their acknowledgements
//     are ignored.
//
// With ShareGroup and share.acknowledgement.mode=implicit, a delivery without an acknowledgement is accepted when the
// loop requests the next one, as in [Consumer.Records].
func (c *Consumer) Deliveries(ctx context.Context) iter.Seq2[Delivery, error] {
	return func(yield func(Delivery, error) bool) {
		c.yieldDeliveries(ctx, c.shares() && c.cfg.Group.AcknowledgementMode == "implicit", yield)
	}
}

// A deliveryCall is one loop over deliveries, or one call of PollDeliveries.
type deliveryCall interface {
	// take waits for records, and appends up to n to the empty list. Or it returns the error of a partition, or the
	// error that ends the call.
	take(ctx context.Context, list []Delivery, n int) ([]Delivery, *fetch.Failed, error)
	leave()
}

// yieldDeliveries is the loop of Deliveries. With implicit, it accepts each record after which the loop continues.
func (c *Consumer) yieldDeliveries(ctx context.Context, implicit bool, yield func(Delivery, error) bool) {
	call, err := c.source.deliveries(ctx, readMode{deliveries: true, implicit: implicit}, 0)
	if err != nil {
		yield(Delivery{}, err)
		return
	}
	defer call.leave()

	var one [1]Delivery
	for {
		switch list, failed, err := call.take(ctx, one[:0], 1); {
		case err == fetch.ErrEnd:
			return
		case err != nil:
			yield(Delivery{}, err)
			return
		case failed != nil:
			if !yield(Delivery{Record: noRecord(failed.TopicPartition)}, c.partitionError(failed)) || c.cfg.FailFast {
				return
			}
		case !yield(list[0], nil):
			return
		case implicit:
			acceptImplicitly(ctx, list[0])
		}
	}
}

// PollDeliveries waits for records, and returns up to n of them, or up to max.poll.records if n is not positive. It
// does not wait to fill the slice. It follows the same rules as [Consumer.Deliveries], except that nothing is accepted
// implicitly. With [UntilEnd] it returns io.EOF at the end.
func (c *Consumer) PollDeliveries(ctx context.Context, n int) ([]Delivery, error) {
	if n <= 0 {
		n = c.cfg.MaxPollRecords
	}
	call, err := c.source.deliveries(ctx, readMode{deliveries: true, poll: true}, n)
	if err != nil {
		return nil, err
	}
	defer call.leave()

	list, failed, err := call.take(ctx, nil, n)
	if failed != nil {
		err = c.partitionError(failed)
	} else if err == fetch.ErrEnd {
		err = io.EOF
	}
	return list, err
}

// Confirm waits until the brokers have the acknowledgements that were made before the call. With [Group] it is the same
// as [Consumer.Commit], which stops at the first unacknowledged delivery of each partition. If accepted records were
// not committed because their partition was lost, the next Confirm returns the same error as Commit would. In a share
// group, the error has an [*AnswerError] for each acknowledgement that has failed since the last Confirm, up to 1,000.
func (c *Consumer) Confirm(ctx context.Context) error { return c.source.confirm(ctx) }
