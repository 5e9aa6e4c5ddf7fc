package image

import (
	"cmp"
	"errors"

	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
)

// Loader turns the stream of committed records into images. The records of a metadata transaction (KIP-868) take effect
// together at its end. Those of an aborted one never do.
//
//	         Begin                     End: the delta of the transaction becomes part of the image
//	outside ───────► in transaction ───────────────────► outside
//	                      └────── Abort: the delta is dropped ──►
type Loader struct {
	image *Image // newest image handed out
	delta *Delta // records since; nil when there are none
	// While a transaction is open its records go to tx, on top of what delta holds.
	tx *Delta
}

// NewLoader returns a loader that goes on from an image.
func NewLoader(from *Image) *Loader { return &Loader{image: from} }

// Image returns the newest image that Take returned.
func (l *Loader) Image() *Image { return l.image }

// InTransaction reports whether a metadata transaction is open.
func (l *Loader) InTransaction() bool { return l.tx != nil }

// Apply applies the next record. After an error the loader cannot be used.
func (l *Loader) Apply(offset int64, epoch int32, rec Record) error {
	if l.delta == nil {
		l.delta = NewDelta(l.image)
	}

	switch rec.Record.(type) {
	case *logrecord.BeginTransactionRecord:
		if l.InTransaction() {
			return errors.New("image: metadata transaction begins within another one")
		}
		l.tx = l.delta.fork() // so that aborting it costs nothing
	case *logrecord.AbortTransactionRecord:
		if !l.InTransaction() {
			return errors.New("image: metadata transaction aborts, but none is open")
		}
		l.tx = nil
	case *logrecord.EndTransactionRecord:
		if !l.InTransaction() {
			return errors.New("image: metadata transaction ends, but none is open")
		}
		l.delta, l.tx = l.tx, nil
	}
	return cmp.Or(l.tx, l.delta).Apply(offset, epoch, rec)
}

// Take returns the changes since the last Take, and the resulting image. It returns nil if there were no records, or
// while a transaction is open.
func (l *Loader) Take() (*Delta, *Image) {
	if l.InTransaction() || l.delta == nil {
		return nil, l.image
	}
	d := l.delta
	l.image, l.delta = d.Image(), nil
	return d, l.image
}
