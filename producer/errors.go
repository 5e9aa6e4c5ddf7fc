package producer

import (
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/producer/internal/machine"
)

// Every error for a record matches [ErrNotWritten] or [ErrOutcomeUnknown]. Most also match one of the other errors
// here, which gives the cause.
var (
	// ErrNotWritten means that the record is not in the log. Sending it again is safe.
	ErrNotWritten = errors.New("not written")
	// ErrOutcomeUnknown means that the record may be in the log. Sending it again may duplicate it.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrBufferFull means that the buffer had no space for the record. TrySubmit returns it immediately. Send and
	// Submit return it after max.block.ms or when ctx is done.
	ErrBufferFull = errors.New("producer buffer is full")
	// ErrTopicPending means that TrySubmit has no metadata for the topic yet. Call Warm first to wait for the metadata.
	ErrTopicPending = errors.New("metadata of the topic is being fetched")
	// ErrRecordTooLarge means that the record is larger than max.request.size or buffer.memory.
	ErrRecordTooLarge = errors.New("record is too large")
	// ErrDeliveryTimeout means that the record was not acknowledged within delivery.timeout.ms.
	ErrDeliveryTimeout = errors.New("delivery.timeout.ms ran out")
	// ErrStopped means that another record has failed, and StopOnFailure has stopped the producer. The error message
	// names that failure.
	ErrStopped = errors.New("producer has stopped at a failed record")
	// ErrClosed means that the producer was closed before the record was sent.
	ErrClosed = errors.New("producer is closed")
)

// notWritten wraps cause in ErrNotWritten.
func notWritten(cause error) error { return fmt.Errorf("%w: %w", ErrNotWritten, cause) }

// failed wraps cause in ErrNotWritten or ErrOutcomeUnknown, depending on o.
func failed(o machine.Outcome, cause error) error {
	if o == machine.NotWritten {
		return notWritten(cause)
	}
	return fmt.Errorf("%w: %w", ErrOutcomeUnknown, cause)
}

// RecordError reports that the broker has rejected a record, for example because of its timestamp. Normally only that
// record fails. In a transaction, or with [StopOnFailure], the other records of its batch fail too.
type RecordError struct {
	Message string // from the broker; may be empty
	Other   bool   // true if the broker rejected a different record of the same batch; this one may be sent again
	Err     error  // the error code
}

// Error returns the error code and the broker's message.
func (e *RecordError) Error() string {
	s := e.Err.Error()
	if e.Other {
		s += ": another record of the same batch was refused"
	}
	if e.Message != "" {
		s += ": " + e.Message
	}
	return s
}

// Unwrap returns the error code.
func (e *RecordError) Unwrap() error { return e.Err }
