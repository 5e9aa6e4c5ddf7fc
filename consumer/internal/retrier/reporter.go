package retrier

import (
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// Reporter reports the retries and dead letters of every form of handler: in the metrics, as events, and in the log.
// It has no state, so any goroutine may call it at any time.
type Reporter struct {
	Client *client.Client
	Group  string // or the stream application
	// Note queues an event, and must not block. A stream has no events: it leaves Note nil, and only counts.
	Note func(kind machine.NoticeKind, tp client.TopicPartition, reason string, err error)
}

// Failed describes a record whose handler has failed.
type Failed struct {
	client.TopicPartition
	Offset   int64 // -1 if only Err names it
	Attempts int
	Err      error
}

// Letter describes a dead letter or a retry record. It does not refer to the record's bytes, so it can be kept until a
// commit.
type Letter struct {
	Failed
	To              string // the dead-letter topic or the retry topic
	Dead            bool
	TransactionalID string // for the log; empty without a transaction
}

// Retries reports the records of one call that the handler gets again. They share one event. maxAttempts is for its
// text, and may be zero.
func (r Reporter) Retries(maxAttempts int, records ...Failed) {
	if len(records) == 0 {
		return
	}
	for _, f := range records {
		r.CountRetries(f.Topic, 1)
	}

	first := records[0]
	text := first.text()
	if maxAttempts > 0 {
		text += fmt.Sprintf(" of %d", maxAttempts)
	}
	if len(records) > 1 {
		text += fmt.Sprintf(", with %d more records", len(records)-1)
	}
	r.Note(machine.NoticeFailed, first.TopicPartition, text, first.Err)
}

// Written reports a dead letter or a retry record that the broker has acknowledged. In a transaction, call it only
// after the commit: after an abort, the record is written again.
func (r Reporter) Written(l Letter) {
	if !l.Dead {
		r.CountRetries(l.Topic, 1)
		r.Note(machine.NoticeFailed, l.TopicPartition, l.text()+" and waits in topic "+l.To, l.Err)
		return
	}

	r.CountDeadLetters(l.Topic, 1)
	message := "kafka consumer: a record could not be processed and is in the dead-letter topic"
	var args []any
	if l.TransactionalID != "" {
		message = "kafka transactions: a record could not be processed and is in the dead-letter topic"
		args = []any{"transactional.id", l.TransactionalID}
	}
	args = append(args, "group", r.Group, "topic", l.Topic, "partition", l.Partition, "offset", l.Offset,
		"attempts", l.Attempts, "dead_letter_topic", l.To, "error", l.Err)
	seam.Warn(r.Client, 1, message, args...)
	text := fmt.Sprintf("offset %d failed in %d attempts and is in topic %s", l.Offset, l.Attempts, l.To)
	r.Note(machine.NoticeDeadLetter, l.TopicPartition, text, l.Err)
}

// CountRetries counts retries without an event.
func (r Reporter) CountRetries(topic string, n int64) {
	meter := seam.MeterOf(r.Client)
	meter.RecordRetries.Add(n)
	meter.Topic(topic, r.Group).RecordRetries.Add(n)
}

// CountDeadLetters counts dead letters without an event or a log line.
func (r Reporter) CountDeadLetters(topic string, n int64) {
	meter := seam.MeterOf(r.Client)
	meter.DeadLetters.Add(n)
	meter.Topic(topic, r.Group).DeadLetters.Add(n)
}

func (f Failed) text() string {
	if f.Offset < 0 {
		return fmt.Sprintf("a record failed in attempt %d", f.Attempts)
	}
	return fmt.Sprintf("offset %d failed in attempt %d", f.Offset, f.Attempts)
}
