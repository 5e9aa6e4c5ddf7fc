package machine

import (
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/compress"
)

var (
	// ErrTruncated means that the log was truncated below the position, as after an unclean leader election. Records
	// that were delivered no longer exist. A *TruncatedError has the offsets.
	ErrTruncated = errors.New("the log was truncated below the position")
	// ErrOutOfRange means that the log does not have the requested offset, and the reset policy is Fail. A *RangeError
	// has the offsets.
	ErrOutOfRange = errors.New("the offset is out of range")
	// ErrTopicReplaced means that the topic was deleted and created again. A *ReplacedError has both topic ids.
	ErrTopicReplaced = errors.New("the topic was deleted and created again")
	// ErrNoPosition: there is no start position for a partition and the reset policy is Fail.
	ErrNoPosition = errors.New("the partition has no start position and auto.offset.reset is none")
	// ErrCorrupt: a batch came damaged twice from the same offset: wrong checksum, lengths or compression.
	ErrCorrupt = errors.New("the data is corrupt")
	// ErrNoLeader: metadata names no leader for the partition at present.
	ErrNoLeader = errors.New("the partition has no leader")
)

var errNoMetadata = fmt.Errorf("%w: no broker has responded yet; the log says why", ErrNoLeader)

// TruncatedError says where a log was truncated, as far as this consumer can tell.
type TruncatedError struct {
	TopicPartition
	From Position // the consumer's position: all records below it were delivered
	To   Position // the first offset at which the logs differ; Offset is -1 when the broker could not tell

	Stored bool // the application stores the position, so no Seek is the remedy
}

// Error names both offsets and what to do.
func (e *TruncatedError) Error() string {
	if e.Stored && e.To.Offset >= 0 {
		return fmt.Sprintf("%s: %v: the stored offset is %d, but the log has other records from %d on, or none; "+
			"to get those, store the offset %[4]d with the leader epoch %d, reset the group to that offset, and restart",
			e.TopicPartition, ErrTruncated, e.From.Offset, e.To.Offset, e.To.Epoch)
	}
	if e.To.Offset < 0 {
		return fmt.Sprintf("%s: %v: position %d (leader epoch %d) is unknown to the new leader; seek to where reading should go on",
			e.TopicPartition, ErrTruncated, e.From.Offset, e.From.Epoch)
	}
	return fmt.Sprintf("%s: %v: position %d (leader epoch %d), but the log of the new leader agrees only up to %d (leader epoch %d); "+
		"records in between are lost or replaced: seek to %d to go on", e.TopicPartition, ErrTruncated, e.From.Offset, e.From.Epoch,
		e.To.Offset, e.To.Epoch, e.To.Offset)
}

// Is makes errors.Is(err, ErrTruncated) true.
func (e *TruncatedError) Is(target error) bool { return target == ErrTruncated }

// TooLarge reports whether err is about a batch that exceeds max.decompressed.batch.bytes. Such a batch is not corrupt, so
// no message may advise to skip it.
func TooLarge(err error) bool { return errors.Is(err, compress.ErrTooLarge) }

// HaltedUntil names the remedy for a partition that err has halted.
func HaltedUntil(err error) string {
	if TooLarge(err) {
		return "a restart with a higher Config.MaxDecompressed"
	}
	return "Seek"
}

// Damage is a range of a log that cannot be decoded.
type Damage struct {
	Offset int64 // the first offset that cannot be read
	Next   int64 // where the next batch begins, -1 unknown
	Err    error // matches ErrCorrupt
}

// Error returns the offset and the cause.
func (d *Damage) Error() string { return fmt.Sprintf("offset %d: %v", d.Offset, d.Err) }

// Unwrap is the cause.
func (d *Damage) Unwrap() error { return d.Err }

// RangeError says which offset the log did not have.
type RangeError struct {
	TopicPartition
	Offset   int64 // the requested offset
	LogStart int64 // last known log start offset; -1 if unknown
	End      int64 // last known high watermark; -1 if unknown
	Stored   bool  // the offset is beyond the end, and Config.Stored forbids a reset
}

// Error names the offset, the log's bounds as last seen, and what to do.
func (e *RangeError) Error() string {
	if e.Stored {
		return fmt.Sprintf("%s: %v: the stored offset %d is beyond the partition's end, %d, so it is of another log, or this "+
			"one has lost records; correct or delete the stored offset, and restart", e.TopicPartition, ErrOutOfRange, e.Offset, e.End)
	}
	return fmt.Sprintf("%s: %v: %d is not in the log (last seen from %d to %d) and auto.offset.reset is none; seek to an offset the log has",
		e.TopicPartition, ErrOutOfRange, e.Offset, e.LogStart, e.End)
}

// Is makes errors.Is(err, ErrOutOfRange) true.
func (e *RangeError) Is(target error) bool { return target == ErrOutOfRange }

// ReplacedError says that a topic was deleted and created again with another id.
type ReplacedError struct {
	Topic    string
	Old, New wire.UUID
	Position Position // where the reader was in the old topic
}

// Error names both ids and what to do.
func (e *ReplacedError) Error() string {
	text := fmt.Sprintf("topic %q: %v: its id was %s and is now %s", e.Topic, ErrTopicReplaced, e.Old, e.New)
	if e.Position.Offset >= 0 {
		text += fmt.Sprintf("; offset %d belongs to the old one", e.Position.Offset)
	}
	return text + ": to read the new one, delete any offsets that you store outside Kafka, and restart or seek"
}

// Is makes errors.Is(err, ErrTopicReplaced) true.
func (e *ReplacedError) Is(target error) bool { return target == ErrTopicReplaced }

// Failure is an error of one partition that is to be reported to the application.
type Failure struct {
	Broker   int32 // -1 if none is concerned
	Attempts int
	Elapsed  time.Duration // since the partition last made progress
	Halted   bool          // nothing more is read from the partition until a seek
	Err      error
}

// NoticeKind says what happened.
type NoticeKind uint8

const (
	// NoticeStarted: the first position of a partition is known.
	NoticeStarted NoticeKind = iota + 1
	// NoticeReset: auto.offset.reset has moved the position from Old to New; Reason says why.
	NoticeReset
	// NoticeTruncated: the log was truncated below the position.
	NoticeTruncated
	// NoticeReplaced: the topic was deleted and created again.
	NoticeReplaced
	// NoticeHalted: reading of the partition stopped; Err says why.
	NoticeHalted
	// NoticeRetrying: an attempt failed and another will be made; Err says why.
	NoticeRetrying
	// NoticeReplica: the leader named a nearer replica (Broker), or it is no longer used (Broker -1).
	NoticeReplica
	// NoticeSession: a fetch session with Broker was lost and is made again; Err says why.
	NoticeSession
	// NoticeAssigned: the group gave this member a partition.
	NoticeAssigned
	// NoticeRevoked: a partition is being revoked, and none of its records is in progress any more.
	NoticeRevoked
	// NoticeLost: a partition was lost without a revocation; Err says why.
	NoticeLost
	// NoticeCommitFailed: an offset could not be committed; Err says why.
	NoticeCommitFailed
	// NoticeStalled: the application takes longer than max.poll.interval.ms for its records.
	NoticeStalled
	// NoticeStandstill: an open transaction has kept the last stable offset (Old) below the high watermark (New) for
	// Config.Standstill. Open names its producer.
	NoticeStandstill
	// NoticeFailed: a handler failed with a record, and gets it again.
	NoticeFailed
	// NoticeDeadLetter: a record was written to the dead-letter topic.
	NoticeDeadLetter
	// NoticeOutage: a handler or decoder says that another system is down.
	NoticeOutage
	// NoticeOutageEnded: the system that was down is back.
	NoticeOutageEnded
	// NoticeHeldBack: one record keeps its partition from being committed.
	NoticeHeldBack
)

var noticeNames = [...]string{"", "started", "reset", "truncated", "replaced", "halted", "retrying", "replica", "session",
	"assigned", "revoked", "lost", "commit failed", "stalled", "standstill", "failed", "dead letter",
	"outage", "outage ended", "held back"}

// String is the kind in one word.
func (k NoticeKind) String() string {
	if int(k) < len(noticeNames) {
		return noticeNames[k]
	}
	return fmt.Sprintf("notice %d", uint8(k))
}

// Notice is an event for the log and for observers, such as an offset reset. It is not an error that the application
// must handle.
type Notice struct {
	Kind NoticeKind
	TopicPartition
	Broker   int32
	Old, New Position // Offset -1: none
	Where    Where    // what the new position was looked up by
	Reason   string   // a description for people, without topic and partition
	Err      error
	Open     *OpenTransaction // only with NoticeStandstill
}

// OpenTransaction identifies the transaction that holds back a partition's last stable offset.
type OpenTransaction struct {
	ProducerID    int64 // -1: the leader could not tell
	ProducerEpoch int16
	FirstOffset   int64     // of the transaction in the partition
	LastWrite     time.Time // of the producer to the partition, by its records' timestamps
}
