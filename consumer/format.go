package consumer

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/wire"
)

// Any returns a [Typed] for programs whose encodings come from configuration. The properties key.deserializer and
// value.deserializer select the decoders (see [Properties]). The default for both is bytes. Null is decoded as nil.
//
// Both properties accept the class names of Kafka's deserializers, or one of these: bytes, string, int16, int32, int64,
// float32, float64, bool, uuid, json, void.
func Any(c *Consumer) *Typed[any, any] {
	return NewTyped(c, c.cfg.keyFormat.decoder(), c.cfg.valueFormat.decoder())
}

// format names a decoder. The empty one is bytes.
type format string

// formats has a decoder for each name.
var formats = map[format]Decoder[any]{
	"bytes": boxed(Bytes), "string": boxed(String), "int16": number[int16]("a short"), "int32": boxed(Int32), "int64": boxed(Int64),
	"float32": number[float32]("a float"), "float64": number[float64]("a double"), "bool": boxed(decodeBool), "uuid": boxed(decodeUUID),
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

// number returns the decoder of a number in big-endian order, as Kafka's deserializers have it.
func number[T int16 | float32 | float64](what string) Decoder[any] {
	return boxed(func(_ string, _ Headers, data []byte) (v T, err error) {
		if size := binary.Size(v); len(data) != size {
			return v, sizeError(what, size, data)
		}
		_, err = binary.Decode(data, binary.BigEndian, &v)
		return v, err
	})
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
	digits := bytes.ReplaceAll(data, []byte("-"), nil)
	if n, err := hex.Decode(id[:], digits); err != nil || n != len(id) {
		return wire.UUID{}, errors.New("the text of a UUID has 32 hexadecimal digits")
	}
	return id, nil
}

// unsupported is the error for a format that is the class of a schema registry's deserializer.
func (f format) unsupported() error {
	return fmt.Errorf("%.100s is a Java class: use package serde with NewTyped instead", string(f))
}
