package consumer

import (
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

var (
	// ErrClosed means that the consumer was closed. Loops yield it, and calls such as Run, Poll and Seek return it.
	ErrClosed = fetch.ErrClosed
	// ErrBusy means that another goroutine is already reading from this consumer.
	ErrBusy = claims.ErrBusy
	// ErrNotAssigned is returned by Seek, Pause and Resume for a partition that the consumer does not read.
	ErrNotAssigned = claims.ErrNotAssigned

	// ErrNoGroup is returned by Run, Serve and commits if the consumer has no group, and by Subscribe if the consumer
	// was created with Assign.
	ErrNoGroup = claims.ErrNoGroup
	// ErrInTransaction means that a transactional session is in charge of the consumer's offsets. Commits, Run and
	// Serve return it while txn.Session.Pipe or txn.Session.Consume uses the consumer. Commits also return it while
	// txn.Session.Transform uses the consumer. If the outcome of the last transaction is unknown, these calls keep
	// failing until the session learns the outcome or is closed.
	ErrInTransaction = claims.ErrInTransaction
	// ErrGroupInUse means that a consumer with Assign cannot commit, because its group has active members
	// (UNKNOWN_MEMBER_ID).
	ErrGroupInUse = claims.ErrGroupInUse
	// ErrRevoked means that a rebalance or Remove has taken a partition away from the consumer.
	ErrRevoked = groupmember.ErrRevoked
	// ErrLost means that a partition was lost before the member could give it up. Another member may already be reading
	// it.
	ErrLost = groupmember.ErrLost
	// ErrFenced means that another process took over this member's InstanceID. The consumer cannot recover from this
	// error.
	ErrFenced = groupmember.ErrFenced
	// ErrNotOwned is returned by commits for a partition that the member does not own.
	ErrNotOwned = groupmember.ErrNotOwned
	// ErrStalled matches a *StallError: the member left the group because a record took longer than MaxPollInterval.
	ErrStalled = groupmember.ErrStalled

	// ErrTruncated matches a *TruncatedError: records that were read are not in the log any more.
	ErrTruncated = machine.ErrTruncated
	// ErrOutOfRange matches a *RangeError: the offset is not in the log, and From is Fail or a sink stored it.
	ErrOutOfRange = machine.ErrOutOfRange
	// ErrTopicReplaced matches a *ReplacedError: the topic was deleted and created again.
	ErrTopicReplaced = machine.ErrTopicReplaced
	// ErrNoPosition means that a partition has no committed offset, and From is Fail.
	ErrNoPosition = machine.ErrNoPosition
	// ErrCorrupt matches a *CorruptError: the broker sent a damaged batch twice.
	ErrCorrupt = machine.ErrCorrupt
	// ErrNoLeader means that no broker leads the partition at present.
	ErrNoLeader = machine.ErrNoLeader
)

// TruncatedError says that records which this consumer has read are not in the log any more. That happens in an unclean
// leader election, when the new leader does not have those records. It matches [ErrTruncated].
type TruncatedError struct {
	TopicPartition
	From Position // the consumer's position
	To   Position // the first offset at which the old and new logs differ; Offset is -1 if the broker does not know
	text string
}

// Error returns a message with both offsets and what to do.
func (e *TruncatedError) Error() string { return e.text }

// Is makes errors.Is(err, [ErrTruncated]) true.
func (e *TruncatedError) Is(target error) bool { return target == ErrTruncated }

// RangeError says that a requested offset is not in the log, and [From] is [Fail] or the offset came from
// [StoredOffset]. It matches [ErrOutOfRange].
type RangeError struct {
	TopicPartition
	Offset   int64 // the requested offset
	LogStart int64 // first offset of the log, -1 if unknown
	End      int64 // offset after the last record, -1 if unknown
	text     string
}

// Error returns a message with the offset, the start and end of the log, and what to do.
func (e *RangeError) Error() string { return e.text }

// Is makes errors.Is(err, [ErrOutOfRange]) true.
func (e *RangeError) Is(target error) bool { return target == ErrOutOfRange }

// ReplacedError says that a topic was deleted and another topic with the same name was created. It matches
// [ErrTopicReplaced].
type ReplacedError struct {
	Topic    string
	Old, New wire.UUID // ids of the old and the new topic
	Position Position  // the consumer's position in the old topic
	text     string
}

// Error returns a message with both topic ids and what to do.
func (e *ReplacedError) Error() string { return e.text }

// Is makes errors.Is(err, [ErrTopicReplaced]) true.
func (e *ReplacedError) Is(target error) bool { return target == ErrTopicReplaced }

// publicError converts an error of package machine to the corresponding type of this package.
func publicError(err error) error {
	switch e := err.(type) {
	case *machine.TruncatedError:
		return &TruncatedError{e.TopicPartition, Position(e.From), Position(e.To), e.Error()}
	case *machine.RangeError:
		return &RangeError{e.TopicPartition, e.Offset, e.LogStart, e.End, e.Error()}
	case *machine.ReplacedError:
		return &ReplacedError{e.Topic, e.Old, e.New, Position(e.Position), e.Error()}
	}
	return err
}

// CorruptError says which records cannot be read because their batch is damaged. It matches [ErrCorrupt]. To skip them,
// call [Consumer.Seek] with AtOffset(Next).
type CorruptError struct {
	TopicPartition
	Offset int64 // the first offset that cannot be read
	Next   int64 // where the next batch begins; -1 when that is not known
	Err    error // what is wrong
}

// Error returns a message with the offsets and what is wrong with their batch.
func (e *CorruptError) Error() string {
	if e.Next < 0 {
		return fmt.Sprintf("records from offset %d on cannot be read: %v", e.Offset, e.Err)
	}
	return fmt.Sprintf("offsets %d to %d cannot be read: %v", e.Offset, e.Next-1, e.Err)
}

// Unwrap returns Err.
func (e *CorruptError) Unwrap() error { return e.Err }

// partitionError wraps the fetch error of one partition in a *client.OpError with a hint.
func (c *Consumer) partitionError(f *fetch.Failed) error {
	if f.Topic == "" {
		return f.Err // about the whole consumer, and already wrapped
	}
	e := &client.OpError{Op: "Fetch", Topic: f.Topic, Partition: f.Partition, Attempts: f.Attempts, Elapsed: f.Elapsed, Err: publicError(f.Err)}
	if f.Broker >= 0 {
		e.Broker = c.cl.BrokerName(f.Broker)
	}
	var damage *machine.Damage
	switch {
	case errors.As(f.Err, &damage):
		e.Err = &CorruptError{f.TopicPartition, damage.Offset, damage.Next, damage.Err}
		e.Hint = "the broker sent the same bytes twice, so its copy is damaged; "
		if damage.Next >= 0 {
			e.Hint += fmt.Sprintf("to skip them, Seek to offset %d", damage.Next)
		} else {
			e.Hint += "to skip them, Seek to a later offset or time"
		}
	case errors.Is(f.Err, errcode.TopicAuthorizationFailed):
		e.Hint = "still retrying; the principal needs Read on the topic"
	case f.Halted:
		e.Hint = "the partition is halted until " + machine.HaltedUntil(f.Err)
	case errors.Is(f.Err, ErrNoLeader):
		e.Hint = "still retrying; check that the topic exists and its brokers are up"
	default:
		e.Hint = "still retrying"
	}
	return e
}
