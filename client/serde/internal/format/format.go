// Package format is the internal API between package serde and the packages of the three formats.
//
// Nothing here is generic, because Go would compile it again for each type of a Serde. T stands for Format.GoType.
package format

import (
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"
)

// MaxValues limits the values of a record wherever each one takes far more memory than its bytes.
const MaxValues = 2_000_000

// ErrTooManyValues is the error for a record above MaxValues.
var ErrTooManyValues = fmt.Errorf("the record has more than %d values", MaxValues)

// Format describes the program's own schema for values of type T.
type Format struct {
	Type string // AVRO, PROTOBUF or JSON
	Text string // empty if the program has no schema of its own
	Name string // the record name, for subject strategies; may be empty
	File File   // only of Protobuf: Text with its imports, which the Serde registers

	GoType reflect.Type
	// NeedsStored means that the Writer always needs the text that the registry has stored.
	NeedsStored bool
	// Compile parses Text. Its imports are the schemas that the option References names.
	Compile func(own Source) (Codec, error)
}

// Codec makes encoders and decoders. They and the Codec are safe for concurrent use.
type Codec interface {
	// Writer writes with a schema of the registry, or with the program's own if latest is nil.
	Writer(latest *Source) (Writer, error)
	// Reader reads data that was written with a schema. Only Protobuf has more than one message in a schema.
	// An error means that the schema cannot be used at all, so its records wait. An error of a Message blames
	// one record, unless it is a Misfit.
	Reader(written Source) ([]Message, error)
	// Names returns the full names of the types that a record with this schema may have. It logs no warning.
	Names(written Source) ([]string, error)
	// Reads reports whether the program has a type for records of this name.
	Reads(name string) bool
}

// Aliased is a Codec whose schema names more types than its own.
type Aliased interface {
	// OwnNames returns the full names of its types, and their aliases.
	OwnNames() []string
}

// Writer encodes values with one schema.
type Writer struct {
	Indexes []byte // the path to a Protobuf message in its file
	// Append appends prefix and the encoded T to dst. It gets the prefix so that it can allocate once.
	Append func(dst, prefix []byte, v any) ([]byte, error)
	// Pointers is set if Append takes a *T instead. It lends them, because the address of an argument would allocate.
	Pointers *sync.Pool
}

// Start appends prefix to dst, with capacity for size more bytes. For a nil dst it is faster than slices.Grow.
func Start(dst, prefix []byte, size int) []byte {
	if dst == nil {
		dst = make([]byte, 0, len(prefix)+size)
	}
	return append(dst, prefix...)
}

// SizeHint remembers how large values are, for encoders that cannot tell in advance. Most values then need one allocation.
type SizeHint struct{ size atomic.Int32 }

// Size returns the capacity for the next value.
func (h *SizeHint) Size() int { return int(h.size.Load()) }

// Note takes the size of a value. It seldom writes, so goroutines do not contend.
func (h *SizeHint) Note(size int) {
	const most = 4096 // for larger values a second allocation does not matter
	if size, have := min(size, most), h.Size(); size > have || 2*size < have {
		h.size.Store(int32(size + size/8))
	}
}

// Message decodes the values of one type of a schema.
type Message struct {
	Name string
	// Decode fills the zero T that v points to.
	Decode func(payload []byte, v any) error
	// Make returns a T. Protobuf has it instead of Decode: its T is a pointer, so a *T would be a second allocation.
	Make func(payload []byte) (any, error)
	Own  bool // the program's schema has this type, in whichever version
	// MayBeOwn means that the record has the program's type, if its writer counts Protobuf's messages in the other way.
	MayBeOwn bool
	// Decoded is set by the Serde, once a record has become a T.
	Decoded atomic.Bool
	// Choose is set in the first Message of a Protobuf file. It returns the one that the indexes at the start of b
	// name, and their size.
	Choose func(b []byte) (*Message, int, error)
	// Branch is set in the first Message of an Avro union. It returns which of the following ones a payload has.
	Branch func(payload []byte) (int, error)
}

// SetupError means that the program's own schema or type cannot be used. No record is at fault.
type SetupError struct{ Err error }

func (e SetupError) Error() string { return e.Err.Error() }
func (e SetupError) Unwrap() error { return e.Err }

// Unavailable keeps the records out of the dead letters.
func (SetupError) Unavailable() bool { return true }

// Source is a schema of the registry. Each import follows those that it needs.
type Source struct {
	Text    string
	Imports []Import
	Own     bool // it is the registry's text of the program's schema
	Options
}

// Options are the options of package serde that a format needs.
type Options struct {
	UseLatest, Validate, CountMapEntries, LimitValues bool

	UncheckedReads bool  // ValidateReads(false)
	UseNumber      *bool // nil without the option
}

// Import is a schema that another one refers to by Name.
type Import struct{ Name, Text string }

// File is a Protobuf file of the program.
type File struct {
	Name, Text string
	Files      []File
	// Descriptors are the forms in which the first releases registered the file: that of today's Protobuf library,
	// then that of an older one if it differs.
	Descriptors []string
	// WasBuiltIn means that the first releases made no reference for the file.
	WasBuiltIn bool
}

// Init sets up an empty *serde.Serde[T] with a *serde.Registry and a []serde.Option. Package serde sets it.
// Those parameters have no types because serde imports this package.
var Init func(serde, registry any, f Format, options any) error
