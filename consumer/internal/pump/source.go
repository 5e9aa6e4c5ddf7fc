package pump

import (
	"context"
	"errors"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// Source is what a pump needs of its consumer. T is the consumer's type of a record.
type Source[T any] struct {
	Group              *claims.Group
	FailFast, UntilEnd bool

	// Enter takes the consumer's reader, and joins the group if necessary.
	Enter func(ctx context.Context, w Way) (leave func(), err error)
	// Ended is called when a call with the reader has reached the end of UntilEnd.
	Ended func()
	// Explain returns the error of a partition as the application gets it.
	Explain func(*fetch.Failed) error
	// Decode fills list with the next records of the open batch, and returns their number. Without pin, they must not
	// refer to the fetch response.
	Decode func(rd *fetch.Reading, list []T, pin bool) int
	// Stamp ties records to their claim, and returns their size in bytes.
	Stamp func(list []T, in *claims.Incarnation) (bytes int)
	// Describe returns what machine.Work needs to know of a record.
	Describe func(*T) (key []byte, size int, next machine.Position)
}

// Way says what kind of call reads.
type Way struct {
	Poll       bool // it returns a slice, so the next call goes on towards the same end
	Deliveries bool // it keeps the open deliveries of earlier calls
}

// offsetOf returns the offset of a record.
func (s *Source[T]) offsetOf(item *T) int64 {
	_, _, next := s.Describe(item)
	return next.Offset - 1
}

// ErrNoReturn is the failure of a handler that has ended its goroutine.
var ErrNoReturn = errors.New("the handler ended its goroutine without returning (runtime.Goexit, as FailNow of a test does)")
