package consumer

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/ottla-kafka/ottla/consumer/machine"
)

// ErrSharing is returned by methods that do not apply to a share group, such as Seek and Commit.
var ErrSharing = errors.New("a member of a share group has no partitions of its own, no positions and no commits: use Run, Records or Deliveries")

var (
	errNoShareGroup = errors.New("consumer: Deliveries and Confirm need a share group: set ShareGroup")
	errExplicit     = errors.New("consumer: share.acknowledgement.mode is explicit, and Records has no way to acknowledge: use Deliveries or Run")
)

// ShareGroup makes the consumer a member of a share group (KIP-932), which turns its topics into a queue: members get
// single records, whatever their partition, and acknowledge each of them. A record that is released, or not
// acknowledged in time, goes to another member. Nothing keeps the order. Share groups need Apache Kafka 4.2.
//
// A new share group starts at the end of the log, and does so again until it has acknowledged a record. The config
// share.auto.offset.reset of the group changes that.
func ShareGroup(id string) Option { return func(c *Config) { c.ShareGroup = id } }

// Delivery is a record of a share group. This member has acquired it until its lock expires (30 s,
// share.record.lock.duration.ms). Acknowledge it with Accept, Release or Reject, from any goroutine and in any order.
// These calls do not wait for the broker; Consumer.Confirm does.
//
// A failed acknowledgement is an *AnswerError in the log, in an EventCommitFailed, and in the result of Confirm.
type Delivery struct {
	Record
	// Count is the delivery count of the record, including this delivery. The group stops delivering a record after 5
	// deliveries (share.delivery.count.limit).
	Count int

	acquisition *acquisition
}

// Accept acknowledges the record as processed.
func (d Delivery) Accept() { d.acknowledge(machine.Accept) }

// Release gives the record back: some member gets it again.
func (d Delivery) Release() { d.acknowledge(machine.Release) }

// Reject marks the record as unprocessable, so that it is never delivered again. It goes to the group's dead-letter
// topic, if there is one (errors.deadletterqueue.topic.name).
func (d Delivery) Reject() { d.acknowledge(machine.Reject) }

// Renew restarts the record's acquisition lock. Call it before half of the lock's time has passed. Run and Records do
// so by themselves.
func (d Delivery) Renew() { d.acknowledge(machine.Renew) }

func (d Delivery) acknowledge(kind machine.AnswerKind) {
	if d.acquisition == nil {
		return // a zero Delivery: it came with an error, or from a test
	}
	q := d.acquisition.Item.part.s.q
	q.mu.Lock()
	defer q.mu.Unlock()
	q.acknowledge(time.Now(), d.acquisition, kind)
}

// Deliveries yields the records of a share group until ctx ends or the consumer is closed. Then it yields the cause
// once. Each delivery needs an acknowledgement. Close releases those that have none. Several loops may run at the same
// time.
//
// With share.acknowledgement.mode=implicit, a delivery without an acknowledgement is accepted when the loop requests
// the next one.
func (c *Consumer) Deliveries(ctx context.Context) iter.Seq2[Delivery, error] {
	return func(yield func(Delivery, error) bool) {
		err := errNoShareGroup
		if c.queue != nil {
			err = c.queue.read(ctx, &shareReader{autoAck: c.cfg.Group.AcknowledgementMode == "implicit"}, func(l *acquisition, r *Record) (machine.AnswerKind, bool) {
				return acceptIf(yield(Delivery{*r, int(l.Item.count), l}, nil))
			})
		}
		if err != nil {
			yield(Delivery{}, err)
		}
	}
}

// sharedRecords implements Records for a share group.
func (c *Consumer) sharedRecords(ctx context.Context, yield func(Record, error) bool) {
	err := errExplicit
	if c.cfg.Group.AcknowledgementMode != "explicit" {
		err = c.queue.read(ctx, &shareReader{autoAck: true}, func(_ *acquisition, r *Record) (machine.AnswerKind, bool) { return acceptIf(yield(*r, nil)) })
	}
	if err != nil {
		yield(Record{}, err)
	}
}

// acceptIf accepts a record if the loop goes on, and releases the one at which it ends.
func acceptIf(more bool) (machine.AnswerKind, bool) {
	if more {
		return machine.Accept, true
	}
	return machine.Release, false
}

// Confirm waits until the brokers have responded to all acknowledgements that were made before the call. The error has
// an *AnswerError for each acknowledgement that has failed since the last Confirm, up to 1,000.
func (c *Consumer) Confirm(ctx context.Context) error {
	if err := c.checkReadContext(ctx); err != nil {
		return err
	}
	if c.queue == nil {
		return errNoShareGroup
	}
	return c.queue.confirm(ctx)
}
