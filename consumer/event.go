package consumer

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Event is something that happened to a partition, a record, or the membership in a group. The function that you set
// with [OnEvent] receives all events. The important ones are also logged. Fields that do not apply to an event's Kind
// are unset.
type Event struct {
	Kind EventKind
	TopicPartition
	Broker   int32            // -1 if the event concerns no broker
	Old, New Position         // the positions before and after the event; Offset is -1 if there is none
	Where    Where            // how the new position was chosen, for example Earliest or At(t)
	Reason   string           // a human-readable description
	Err      error            // what went wrong
	Open     *OpenTransaction // only with EventStandstill
}

// EventKind says what happened.
type EventKind uint8

// The kinds of events.
const (
	EventStarted   EventKind = iota + 1 // the consumer starts reading a partition, at Event.New
	EventReset                          // the position was not in the log, and has been reset to Event.New (see From)
	EventTruncated                      // the log was truncated below Event.Old; Event.New is where the logs diverge
	EventReplaced                       // the topic was deleted and created again
	EventHalted                         // the consumer has stopped reading the partition until the next Seek
	EventRetrying                       // a request failed and is sent again
	EventReplica                        // records now come from a nearer replica (Event.Broker), or the leader (-1)
	EventSession                        // the fetch session with Event.Broker was lost and is created again

	EventAssigned     // the group gave this member the partition
	EventRevoked      // the member gives up the partition, after finishing its records in progress
	EventLost         // the member lost the partition without giving it up
	EventCommitFailed // an offset could not be committed; Reason names it. In a share group, Err is an *AnswerError
	EventStalled      // processing takes longer than MaxPollInterval

	EventStandstill // an open transaction has blocked the partition for Config.Standstill

	EventFailed     // a handler of Run or a pipe failed; the record is retried, perhaps through a retry topic
	EventDeadLetter // a dead letter was written; a pipe reports it once its transaction has committed

	EventOutage      // another system is down (see Unavailable); repeated once a minute
	EventOutageEnded // the system that was down is available again
	EventHeldBack    // one record has kept its partition from being committed for 30 s
)

// EventKind mirrors machine.NoticeKind. This line compiles only while their last values agree.
var _ = [1]struct{}{}[uint8(EventHeldBack)-uint8(machine.NoticeHeldBack)]

// String returns the name of the kind, in one or two words.
func (k EventKind) String() string { return machine.NoticeKind(k).String() }

// OpenTransaction is the transaction that blocks a reader with [ReadCommitted].
type OpenTransaction struct {
	ProducerID    int64 // -1 if the broker does not know
	ProducerEpoch int16
	FirstOffset   int64     // the transaction's first offset in the partition
	LastWrite     time.Time // when the producer last wrote to the partition
}

// noteKinds are the names under which events reach a client.Observer.
var noteKinds = map[EventKind]string{
	EventStarted: "offset-start", EventReset: "offset-reset", EventTruncated: "truncation", EventReplaced: "topic-replaced",
	EventHalted: "partition-halted", EventRetrying: "fetch-retry", EventReplica: "preferred-replica", EventSession: "fetch-session",
	EventAssigned: "partition-assigned", EventRevoked: "partition-revoked", EventLost: "partition-lost", EventCommitFailed: "commit-failed",
	EventStalled: "consumer-stalled", EventStandstill: "standstill", EventFailed: "record-failed", EventDeadLetter: "dead-letter",
	EventOutage: "outage", EventOutageEnded: "outage-ended", EventHeldBack: "partition-held-back",
}

// warnings has the log message of each event that is logged as a warning. Assignments, revocations and losses are
// logged elsewhere, with one line for all partitions. What lasts is in the client's table of waits.
var warnings = map[EventKind]string{
	EventReplaced:     "the topic was deleted and created again",
	EventHalted:       "a partition is not read any more",
	EventCommitFailed: "progress is not committed",
	EventStalled:      "processing takes longer than max.poll.interval.ms",
	EventStandstill:   "an open transaction blocks a partition",
}

// notice passes an event on to observers, the logger, and OnEvent.
func (c *Consumer) notice(n machine.Notice) {
	if n.Kind == machine.NoticeStandstill && n.Open == nil {
		c.findHolder(n) // calls notice again when it knows the producer
		return
	}
	if owner := c.cfg.retriesOf; owner != nil && !aboutOwnership(n.Kind) && !owner.closing.Load() {
		owner.driver.Notify(n) // so that one goroutine calls OnEvent
		return
	}
	if n.Kind == machine.NoticeHalted && c.group != nil {
		c.group.CommitReplaced()
	}
	e := Event{Kind: EventKind(n.Kind), TopicPartition: n.TopicPartition, Broker: n.Broker, Old: Position(n.Old), New: Position(n.New), Where: Where{n.Where},
		Reason: n.Reason, Err: publicError(n.Err)}
	if n.Open != nil {
		e.Open = new(OpenTransaction(*n.Open))
	}
	var code errcode.Code
	errors.As(e.Err, &code)
	text := e.text()
	seam.Note(c.cl, client.NoteEvent{Role: "consumer", Kind: noteKinds[e.Kind], Topic: e.Topic, Partition: e.Partition, Text: text, Err: code})
	c.warnOf(&e, text)
	if c.cfg.OnEvent != nil {
		goroutine.Isolate(func() { c.cfg.OnEvent(e) })
	}
}

// warnOf logs an event if it is worth a warning.
func (c *Consumer) warnOf(e *Event, text string) {
	switch {
	case e.Kind == EventTruncated:
		c.jumps.add(c, "the log was truncated", e, text)
	case e.Kind == EventReset && e.Old.Offset >= 0: // no old offset means a replaced topic, which is logged separately
		c.jumps.add(c, "position reset; records are skipped or read again", e, text)
		c.countSkipped(e)
	case warnings[e.Kind] != "":
		seam.Warn(c.cl, 0, "kafka consumer: "+warnings[e.Kind],
			"group", c.cfg.groupName(), "topic", e.Topic, "partition", e.Partition, "text", text)
	}
}

// aboutOwnership reports whether an event only says which partitions a member reads. Like OnAssigned and OnRevoked,
// OnEvent does not get these for retry topics.
func aboutOwnership(kind machine.NoticeKind) bool {
	switch kind {
	case machine.NoticeStarted, machine.NoticeAssigned, machine.NoticeRevoked, machine.NoticeLost:
		return true
	}
	return false
}

// warnIfHalted logs the partitions that are still halted from an earlier call.
func (c *Consumer) warnIfHalted() {
	for _, p := range c.driver.Partitions() {
		if p.Halted != nil {
			seam.Warn(c.cl, 0, "kafka consumer: a partition is still halted",
				"topic", p.Topic, "partition", p.Partition, "until", machine.HaltedUntil(p.Halted), "error", p.Halted)
		}
	}
}

// text describes an event in one line, without topic and partition.
func (e *Event) text() string {
	if e.Kind == EventReplaced { // the error's advice is only for a consumer that stops, and its EventHalted follows
		return e.Reason
	}

	s := e.Reason
	if e.Old.Offset >= 0 || e.New.Offset >= 0 {
		s += fmt.Sprintf(": offset %d -> %d", e.Old.Offset, e.New.Offset)
	}
	if !e.Where.IsZero() {
		s += fmt.Sprintf(" (%s)", e.Where)
	}
	if e.Err != nil {
		s += ": " + e.Err.Error()
	}
	return strings.TrimPrefix(s, ": ")
}
