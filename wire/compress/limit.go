package compress

import (
	"errors"
	"fmt"
)

const (
	// ClientLimit is how large the decompressed records of one batch may be for a client by default, in bytes.
	ClientLimit = 64 << 20
	// BrokerLimit is the same for a broker, max.decompressed.batch.bytes.
	BrokerLimit = 128 << 20
)

// ErrTooLarge says that decompressing was stopped because the result grew beyond the limit. errors.Is finds it in a
// *TooLargeError, which has the numbers.
var ErrTooLarge = errors.New("compress: decompressed data too large")

// ErrCorrupt says that the compressed bytes are not what the codec writes.
var ErrCorrupt = errors.New("compress: corrupt data")

// TooLargeError says that the decompressed records of a batch exceed the limit. The batch may be sound.
type TooLargeError struct {
	Codec      Codec
	Compressed int // bytes that went in
	Limit      int // bytes that may come out
}

// Error gives the numbers and what can be done.
func (e *TooLargeError) Error() string {
	return fmt.Sprintf("compress: %d bytes of %s become more than %d; raise max.decompressed.batch.bytes to take them",
		e.Compressed, e.Codec, e.Limit)
}

// Is makes errors.Is(err, ErrTooLarge) true.
func (e *TooLargeError) Is(target error) bool { return target == ErrTooLarge }

// bound is the size limit for decompressing one batch, with the error for exceeding it. The error is stored by value,
// so a batch within the limit costs no allocation.
type bound struct {
	maxBytes int
	by       TooLargeError
}

// newBound returns the bound for a limit, of which zero means ClientLimit.
func newBound(c Codec, src []byte, limit int) bound {
	if limit <= 0 {
		limit = ClientLimit
	}
	return bound{limit, TooLargeError{Codec: c, Compressed: len(src), Limit: limit}}
}

func (b bound) exceeded() error {
	e := b.by
	return &e
}

func corruptf(c Codec, format string, args ...any) error {
	return fmt.Errorf("%w: %s: %s", ErrCorrupt, c, fmt.Sprintf(format, args...))
}
