package wire

import (
	"encoding/binary"
	"fmt"
	"math"
)

// A Reader allocates at most budgetFactor times its input plus budgetBase. Checking counts against the input is not
// enough, because elements grow in memory: an empty compact string goes from 1 byte to 16.
const (
	budgetFactor = 16
	budgetBase   = 1 << 20
)

// Reader reads primitives from a byte slice. After the first error all reads return zero values, so check the error once, at the
// end. A Reader belongs to one goroutine.
//
// Any input is safe. Before it allocates anything, the Reader compares the count with the bytes that are left. All memory
// together is at most 16 times the input plus 1 MiB.
type Reader struct {
	buf    []byte
	pos    int
	budget int
	err    *DecodeError
}

// NewReader returns a Reader of b. Do not change b while the bytes fields that were read are in use: they point into it.
func NewReader(b []byte) *Reader {
	r := &Reader{}
	r.Reset(b)
	return r
}

// Reset starts again with b and a new memory limit.
func (r *Reader) Reset(b []byte) {
	*r = Reader{buf: b, budget: budgetFactor*len(b) + budgetBase}
}

// Err returns the first error, a *DecodeError, or nil.
func (r *Reader) Err() error {
	if r.err == nil {
		return nil
	}
	return r.err
}

// Result is Err with the name and version of the message. Generated code ends with it.
func (r *Reader) Result(message string, version int16) error {
	if r.err == nil {
		return nil
	}
	return r.errorIn(message, version)
}

//go:noinline
func (r *Reader) errorIn(message string, version int16) error {
	if r.err.Message == "" {
		r.err.Message, r.err.Version = message, version
	}
	return r.err
}

// Remaining is the number of bytes left.
func (r *Reader) Remaining() int { return len(r.buf) - r.pos }

// Offset is the number of bytes read.
func (r *Reader) Offset() int { return r.pos }

// Rest returns the bytes that are left, without reading them. They point into the input.
func (r *Reader) Rest() []byte { return r.buf[r.pos:] }

func (r *Reader) fail(err error, format string, args ...any) {
	if r.err == nil {
		r.err = &DecodeError{Offset: r.pos, Size: len(r.buf), What: fmt.Sprintf(format, args...), Err: err}
	}
	r.pos = len(r.buf) // makes every later read fail
}

// short records that fewer than n bytes are left. It is not inlined, to keep the hot integer readers small.
//
//go:noinline
func (r *Reader) short(n int) {
	r.fail(ErrTruncated, "%d bytes are needed, %d are left", n, len(r.buf)-r.pos)
}

// Int8 reads one byte.
func (r *Reader) Int8() int8 {
	if r.pos >= len(r.buf) {
		r.short(1)
		return 0
	}
	v := r.buf[r.pos]
	r.pos++
	return int8(v)
}

// Bool reads one byte; everything but 0 is true, as in Kafka.
func (r *Reader) Bool() bool { return r.Int8() != 0 }

// Uint16 reads two bytes.
func (r *Reader) Uint16() uint16 {
	if len(r.buf)-r.pos < 2 {
		r.short(2)
		return 0
	}
	v := binary.BigEndian.Uint16(r.buf[r.pos:])
	r.pos += 2
	return v
}

// Int16 reads two bytes.
func (r *Reader) Int16() int16 { return int16(r.Uint16()) }

// Uint32 reads four bytes.
func (r *Reader) Uint32() uint32 {
	if len(r.buf)-r.pos < 4 {
		r.short(4)
		return 0
	}
	v := binary.BigEndian.Uint32(r.buf[r.pos:])
	r.pos += 4
	return v
}

// Int32 reads four bytes.
func (r *Reader) Int32() int32 { return int32(r.Uint32()) }

// Int64 reads eight bytes.
func (r *Reader) Int64() int64 {
	if len(r.buf)-r.pos < 8 {
		r.short(8)
		return 0
	}
	v := binary.BigEndian.Uint64(r.buf[r.pos:])
	r.pos += 8
	return int64(v)
}

// Float64 reads eight bytes.
func (r *Reader) Float64() float64 { return math.Float64frombits(uint64(r.Int64())) }

// UUID reads sixteen bytes.
func (r *Reader) UUID() (u UUID) {
	if len(r.buf)-r.pos < len(u) {
		r.short(len(u))
		return u
	}
	copy(u[:], r.buf[r.pos:])
	r.pos += len(u)
	return u
}

// Raw reads n bytes. They point into the input and have no spare capacity.
func (r *Reader) Raw(n int) []byte {
	if n < 0 || n > len(r.buf)-r.pos {
		r.short(n)
		return nil
	}
	b := r.buf[r.pos : r.pos+n : r.pos+n]
	r.pos += n
	return b
}

// Null8 reads the byte before a nullable struct and reports whether the struct follows.
func (r *Reader) Null8() bool { return r.Int8() >= 0 && r.err == nil }

// NullUvarint is Null8 for a struct in a tagged field.
func (r *Reader) NullUvarint() bool { return r.Uvarint() != 0 }

// Charge counts n bytes against the Reader's memory limit. Call it before you allocate them. It returns false if the
// limit is exceeded.
func (r *Reader) Charge(n int) bool {
	if r.err != nil || n > r.budget {
		r.fail(ErrMalformed, "decoding would take more than the %d bytes of memory that %d bytes of input may",
			budgetFactor*len(r.buf)+budgetBase, len(r.buf))
		return false
	}
	r.budget -= n
	return true
}
