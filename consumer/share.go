package consumer

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/consumer/internal/pump"
	"github.com/ottla-kafka/ottla/consumer/internal/share"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// ErrSharing is returned by methods that do not apply to a share group, such as Seek and Commit.
var ErrSharing = errors.New("a member of a share group has no partitions of its own, no positions and no commits: use Run, Records or Deliveries")

var errExplicit = errors.New("consumer: share.acknowledgement.mode is explicit, and Records has no way to " +
	"acknowledge: use Deliveries or Run")

// ShareGroup makes the consumer a member of a share group (KIP-932), which turns its topics into a queue: members get
// single records, whatever their partition, and acknowledge each of them. A record that is released, or not
// acknowledged in time, goes to another member. Nothing keeps the order. Share groups need Apache Kafka 4.2.
//
// A new share group starts at the end of the log, and does so again until it has acknowledged a record. The config
// share.auto.offset.reset of the group changes that.
func ShareGroup(id string) Option { return func(c *Config) { c.ShareGroup = id } }

func newShareConsumer(c *Consumer) *share.Consumer {
	cfg := &c.cfg
	return share.New(share.Config{
		Client: c.cl, Group: cfg.ShareGroup, Subscribed: &c.subscribed, Rack: cfg.Rack,
		AcquireMode: cfg.Group.AcquireMode, MaxPollRecords: cfg.MaxPollRecords,
		Grows:    cfg.Group.AcquireMode == "auto" && cfg.MaxPollRecords == DefaultConfig().MaxPollRecords,
		MinBytes: cfg.MinBytes, MaxBytes: int(cfg.machine(c.cl.Config()).MaxBytes), FitMaxBytes: cfg.fitsMaxBytes(),
		MaxResponse: cfg.MaxBytes + cfg.MaxPartitionBytes, MaxDecompressed: cfg.MaxDecompressed, CheckCRC: cfg.CheckCRC,
		MaxWait: cfg.MaxWait, MaxPollInterval: cfg.Group.MaxPollInterval, CloseDrain: claims.CloseDrain,
		WaitedUntil: c.retrier.WaitedUntil, Note: c.note, Refused: answerError,
		NewRecords: func() share.Records { return &acquiredRecords{c: c} },
		Corrupt: func(tp TopicPartition, offset, next int64, cause error) error {
			return &CorruptError{tp, offset, next, cause}
		},
	})
}

// shared is the source of a member of a share group. Its driver has no partitions.
type shared struct {
	ungrouped
	member *share.Consumer
}

func (shared) group() (*claims.Group, error)        { return nil, ErrSharing }
func (shared) positioned() error                    { return ErrSharing }
func (shared) manual() error                        { return ErrSharing }
func (s shared) abandon()                           { s.member.Abandon(errAbandoned) }
func (s shared) sharedPartitions() []TopicPartition { return s.member.Fetched() }
func (shared) rewind(*Record) bool                  { return false }
func (shared) rewinds() bool                        { return false }

func (shared) steer([]TopicPartition, func(TopicPartition) machine.Event) error { return ErrSharing }

func (s shared) close(ctx context.Context, _ bool) (lost, left error) {
	return s.member.Close(ctx), nil
}

func (s shared) subscribe(to *topics.Subscription) error {
	if to.Pattern != nil {
		return ErrSharing
	}
	return s.member.Subscribe(to.Topics)
}

func (s shared) health(h *Health) (obstacles []progress.Obstacle, ended error) {
	h.Joined, h.Reading, ended = s.member.Health()
	return s.member.Obstacles(time.Now()), ended
}

func (s shared) membership() Membership {
	generation := groupmember.Generation{ID: -1, MemberID: s.member.MemberID()}
	return Membership{Group: s.c.cfg.ShareGroup, Generation: generation}
}

// acquired is the acknowledger of one record of a share group.
type acquired struct{ l *share.Acquisition }

func (a acquired) Context() context.Context { return share.ContextOf(a.l) }

func (a acquired) Acknowledge(_ pump.Ticket, kind machine.AnswerKind) {
	share.Acknowledge(a.l, kind)
}

func sharedDelivery(l *share.Acquisition, r *Record) Delivery {
	return Delivery{Record: *r, Count: share.Count(l), handle: pump.Handle{From: acquired{l}}}
}

func (s shared) confirm(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return s.member.Confirm(ctx)
}

func (s shared) deliveries(ctx context.Context, yield func(Delivery, error) bool) error {
	reader := &share.Reader{AutoAck: s.c.cfg.Group.AcknowledgementMode == "implicit"}
	return s.read(ctx, reader, func(l *share.Acquisition, r *Record) (machine.AnswerKind, bool) {
		return acceptIf(yield(sharedDelivery(l, r), nil))
	})
}

func (s shared) pollDeliveries(ctx context.Context, n int) (list []Delivery, err error) {
	reader := &share.Reader{Most: n, WaitsOnce: true}
	err = s.read(ctx, reader, func(l *share.Acquisition, r *Record) (machine.AnswerKind, bool) {
		list = append(list, sharedDelivery(l, r))
		return machine.Release, len(list) < n // the reader acknowledges nothing
	})
	if len(list) > 0 {
		return list, nil // an error that lasts comes with the next call
	}
	return nil, err
}

func (s shared) records(ctx context.Context, yield func(Record, error) bool) {
	err := errExplicit
	if s.c.cfg.Group.AcknowledgementMode != "explicit" {
		reader := &share.Reader{AutoAck: true}
		err = s.read(ctx, reader, func(_ *share.Acquisition, r *Record) (machine.AnswerKind, bool) {
			return acceptIf(yield(*r, nil))
		})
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
