package consumer

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/ottla-kafka/ottla/wire"
)

// Any makes a Typed for programs whose encodings come from a configuration. It decodes as the properties key.deserializer and
// value.deserializer say (see Properties), and gives bytes when there are none. Null is nil.
//
// Both take the names of Kafka's deserializers or these: bytes, string, int16, int32, int64, float32, float64, bool, uuid, json,
// void.
func Any(c *Consumer) *Typed[any, any] {
	return NewTyped(c, c.cfg.keyFormat.decoder(), c.cfg.valueFormat.decoder())
}

// format names a decoder. The empty one is bytes.
type format string

// formats has a decoder for each name.
var formats = map[format]Decoder[any]{
	"bytes": boxed(Bytes), "string": boxed(String), "int16": boxed(decodeInt16), "int32": boxed(Int32), "int64": boxed(Int64),
	"float32": boxed(decodeFloat32), "float64": boxed(decodeFloat64), "bool": boxed(decodeBool), "uuid": boxed(decodeUUID),
	"json": boxed(JSON[any]), "void": boxed(Void),
}

func (f format) decoder() Decoder[any] {
	if f == "" {
		f = "bytes"
	}
	if decode, ok := formats[f]; ok {
		return decode
	}
	return func(string, Headers, []byte) (any, error) { return nil, f.unsupported() }
}

func boxed[T any](decode Decoder[T]) Decoder[any] {
	return func(topic string, headers Headers, data []byte) (any, error) {
		if data == nil {
			return nil, nil
		}
		return decode(topic, headers, data)
	}
}

// decodeInt16 decodes two bytes, big endian (ShortDeserializer).
func decodeInt16(_ string, _ Headers, data []byte) (int16, error) {
	if len(data) != 2 {
		return 0, sizeError("a short", 2, data)
	}
	return int16(binary.BigEndian.Uint16(data)), nil
}

// decodeFloat32 decodes four bytes of IEEE 754 (FloatDeserializer).
func decodeFloat32(_ string, _ Headers, data []byte) (float32, error) {
	if len(data) != 4 {
		return 0, sizeError("a float", 4, data)
	}
	return math.Float32frombits(binary.BigEndian.Uint32(data)), nil
}

// decodeFloat64 decodes eight bytes of IEEE 754 (DoubleDeserializer).
func decodeFloat64(_ string, _ Headers, data []byte) (float64, error) {
	if len(data) != 8 {
		return 0, sizeError("a double", 8, data)
	}
	return math.Float64frombits(binary.BigEndian.Uint64(data)), nil
}

// decodeBool decodes one byte, 0 or 1 (BooleanDeserializer).
func decodeBool(_ string, _ Headers, data []byte) (bool, error) {
	if len(data) != 1 || data[0] > 1 {
		return false, sizeError("a boolean", 1, data)
	}
	return data[0] == 1, nil
}

// decodeUUID decodes the text of a java.util.UUID (UUIDDeserializer).
func decodeUUID(_ string, _ Headers, data []byte) (wire.UUID, error) {
	var id wire.UUID
	shaped := len(data) == 36 && data[8] == '-' && data[13] == '-' && data[18] == '-' && data[23] == '-'
	if !shaped {
		return id, fmt.Errorf("%d bytes are not the text of a UUID", len(data))
	}
	n := 0
	for _, c := range data {
		if c == '-' {
			continue
		}
		digit, ok := hexDigit(c)
		if !ok || n == 32 {
			return wire.UUID{}, fmt.Errorf("byte %#x in the text of a UUID", c)
		}
		id[n/2] = id[n/2]<<4 | digit
		n++
	}
	if n != 32 {
		return wire.UUID{}, fmt.Errorf("%d hexadecimal digits in the text of a UUID, there are 32", n)
	}
	return id, nil
}

func hexDigit(c byte) (byte, bool) {
	switch {
	case c >= '0' && c <= '9':
		return c - '0', true
	case c >= 'a' && c <= 'f':
		return c - 'a' + 10, true
	case c >= 'A' && c <= 'F':
		return c - 'A' + 10, true
	}
	return 0, false
}

// unsupported is the error for a format that is the class of a schema registry's deserializer.
func (f format) unsupported() error {
	return fmt.Errorf("%.100s is a Java class: use package serde with NewTyped instead", string(f))
}
