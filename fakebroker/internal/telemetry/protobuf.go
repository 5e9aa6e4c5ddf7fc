package telemetry

import (
	"encoding/binary"
	"errors"
	"math"
)

// A field is one field of a protobuf message: a number, or bytes that may be a message again.
type field struct {
	number uint64
	wire   wireType
	value  uint64 // varint, fixed64, fixed32
	bytes  []byte
}

type wireType uint64

const (
	varint  wireType = 0
	fixed64 wireType = 1
	sized   wireType = 2
	fixed32 wireType = 5
)

func (f *field) double() float64 { return math.Float64frombits(f.value) }

var errDamaged = errors.New("the bytes are no protobuf message")

// fields calls f with each field of a message. The first error ends it.
func fields(b []byte, f func(*field) error) error {
	for len(b) > 0 {
		tag, n := binary.Uvarint(b)
		if n <= 0 || tag>>3 == 0 {
			return errDamaged
		}
		b = b[n:]
		now := field{number: tag >> 3, wire: wireType(tag & 7)}
		switch now.wire {
		case varint:
			now.value, n = binary.Uvarint(b)
		case fixed64:
			n = 8
			if len(b) >= n {
				now.value = binary.LittleEndian.Uint64(b)
			}
		case fixed32:
			n = 4
			if len(b) >= n {
				now.value = uint64(binary.LittleEndian.Uint32(b))
			}
		case sized:
			size, m := binary.Uvarint(b)
			if m <= 0 || size > uint64(len(b)-m) {
				return errDamaged
			}
			now.bytes, n = b[m:m+int(size)], m+int(size)
		default:
			return errDamaged
		}
		if n <= 0 || n > len(b) {
			return errDamaged
		}
		b = b[n:]
		if err := f(&now); err != nil {
			return err
		}
	}
	return nil
}
