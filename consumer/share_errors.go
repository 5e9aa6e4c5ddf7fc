package consumer

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/share"
)

// ErrAnswered is the cause of an [*AnswerError] for a [Delivery] that was already acknowledged.
var ErrAnswered = share.ErrAnswered

// AnswerError says that an acknowledgement in a share group has failed, or that the broker's response was lost. The
// group may deliver these records again.
type AnswerError struct {
	TopicPartition
	First, Last int64         // the range of offsets, inclusive
	Answer      string        // "accept", "release", "reject" or "renew"
	Late        time.Duration // how long after the lock expired the acknowledgement was made; zero if it was in time
	Err         error         // ErrLost, ErrAnswered, the broker's error code and message, or a connection error
}

// Error returns a message that identifies the records and says what happened.
func (e *AnswerError) Error() string {
	what := fmt.Sprintf("%s of %s offset %d", e.Answer, e.TopicPartition, e.First)
	if e.Last > e.First {
		what += fmt.Sprintf(" to %d", e.Last)
	}
	if e.Late > 0 {
		return fmt.Sprintf("%s came %s too late: %v", what, e.Late.Round(time.Millisecond), e.Err)
	}
	return fmt.Sprintf("%s was not confirmed: %v", what, e.Err)
}

// Unwrap returns the cause.
func (e *AnswerError) Unwrap() error { return e.Err }

func answerError(r share.Refusal) error {
	return &AnswerError{TopicPartition: r.TopicPartition, First: r.First, Last: r.Last, Answer: r.Kind.String(),
		Late: r.Late, Err: r.Err}
}
