package record

import (
	"errors"
	"fmt"
)

// The kinds of failure that the functions of this package report. Test with errors.Is; the error itself says what was
// wrong, where, and with which numbers. None of them ever carries bytes of a key, a value or a header.
var (
	// ErrPartial means that the bytes end inside a batch. That is normal at the end of a Fetch response, which the
	// broker truncates at its size limit, and of a file that is being written.
	ErrPartial = errors.New("record: incomplete batch")
	// ErrCorrupt means that a batch as a whole is damaged: its size or magic is impossible, or its checksum does not
	// match. Kafka's error code for it is CORRUPT_MESSAGE.
	ErrCorrupt = errors.New("record: corrupt batch")
	// ErrInvalid means that the checksum is right but the content breaks the format: a bad length, a wrong count, or
	// bytes left over. Kafka's error code for it is INVALID_RECORD.
	ErrInvalid = errors.New("record: invalid record")
	// ErrTimestamp means that a record's timestamp is outside the bounds given to CheckRecords. Kafka's error code for
	// it is INVALID_TIMESTAMP.
	ErrTimestamp = errors.New("record: timestamp out of range")
	// ErrUnsupported means that the batch is intact but uses something that its format does not allow, such as zstd in
	// magic 0 or 1, or an unknown codec.
	ErrUnsupported = errors.New("record: not supported by the format")
)

// RecordError is an error in a batch, with its place.
type RecordError struct {
	// Offset is the base offset of the batch, as it stands in its header.
	Offset int64
	// Index counts the records of the batch from 0; -1 means the batch itself.
	Index int32
	// Err is the failure; errors.Is finds ErrInvalid, ErrTimestamp, compress.ErrTooLarge and so on in it.
	Err error
}

// Error describes the failure and the place.
func (e *RecordError) Error() string {
	if e.Index < 0 {
		return fmt.Sprintf("batch at offset %d: %v", e.Offset, e.Err)
	}
	return fmt.Sprintf("batch at offset %d, record %d: %v", e.Offset, e.Index, e.Err)
}

// Unwrap returns the failure.
func (e *RecordError) Unwrap() error { return e.Err }

func corruptf(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrCorrupt, fmt.Sprintf(format, args...))
}

func invalidf(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

func unsupportedf(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrUnsupported, fmt.Sprintf(format, args...))
}

func timestampError(ms int64, c Checks) error {
	return fmt.Errorf("%w: %d is outside %d..%d", ErrTimestamp, ms, c.MinTimestamp, c.MaxTimestamp)
}
