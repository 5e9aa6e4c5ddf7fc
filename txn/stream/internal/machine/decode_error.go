package machine

import (
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/format"
)

// Undecoded is the error of a record that cannot be decoded. It has the decoder, so that the driver can try other
// records with it.
type Undecoded struct {
	Cause  *consumer.DecodeError
	Decode consumer.Decoder[any]
}

func (u *Undecoded) Error() string { return u.Cause.Error() }
func (u *Undecoded) Unwrap() error { return u.Cause }

// Undecodable returns the error of a Reader whose decoder has failed for a part of r, "key" or "value".
//
//go:noinline // into the Reader of each type
func Undecodable(r *consumer.Record, part string, err error, f *format.Format) error {
	return consumer.Permanent(&Undecoded{&consumer.DecodeError{Record: *r, Part: part, Err: err}, f.Untyped.Decoder})
}
