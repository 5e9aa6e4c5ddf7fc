package producer

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/ottla-kafka/ottla/wire"
)

// Any returns a [Typed] whose encodings come from the properties key.serializer and value.serializer; see [Properties].
// The default for both is bytes.
//
// The properties accept the class names of Kafka's serializers, or one of these: bytes, string, int16, int32, int64,
// float32, float64, bool, uuid, json, void. A value must have the matching Go type. An int is also accepted for int64,
// and for int32 if its value fits. nil is encoded as null.
func Any(p *Producer, topic string) *Typed[any, any] {
	return NewTyped(p, topic, p.cfg.keyFormat.encoder(), p.cfg.valueFormat.encoder())
}

// format names an encoding. The empty one is bytes.
type format string

// formats has an encoder for each name.
var formats = map[format]Encoder[any]{
	"bytes":   dynamic(Bytes),
	"string":  dynamic(String),
	"int16":   dynamic(fixed[int16]),
	"int32":   dynamic(Int32),
	"int64":   dynamic(Int64),
	"float32": dynamic(fixed[float32]),
	"float64": dynamic(fixed[float64]),
	"bool":    dynamic(fixed[bool]),
	"uuid": dynamic(func(dst []byte, v wire.UUID) ([]byte, bool, error) { // as java.util.UUID prints it
		return fmt.Appendf(dst, "%x-%x-%x-%x-%x", v[:4], v[4:6], v[6:8], v[8:10], v[10:]), false, nil
	}),
	"json": JSON[any],
	"void": Void[any],
}

// fixed encodes a value of a fixed size in big-endian order, as Kafka's serializers do.
func fixed[T int16 | float32 | float64 | bool](dst []byte, v T) ([]byte, bool, error) {
	b, err := binary.Append(dst, binary.BigEndian, v)
	return b, false, err
}

func (f format) encoder() Encoder[any] {
	if f == "" {
		f = "bytes"
	}
	if encode, ok := formats[f]; ok {
		return encode
	}
	return func(dst []byte, _ any) ([]byte, bool, error) { return dst, false, f.unsupported() }
}

// dynamic wraps an encoder for T so that it accepts any value and checks its type.
func dynamic[T any](encode Encoder[T]) Encoder[any] {
	return func(dst []byte, v any) ([]byte, bool, error) {
		switch x := v.(type) {
		case nil:
			return dst, true, nil
		case T:
			return encode(dst, x)
		case int:
			if t, ok := any(int64(x)).(T); ok {
				return encode(dst, t)
			}
			if t, ok := any(int32(x)).(T); ok && x >= math.MinInt32 && x <= math.MaxInt32 {
				return encode(dst, t)
			}
		}
		var want T
		return dst, false, fmt.Errorf("the value is of type %T, and the configured serializer takes %T", v, want)
	}
}

// unsupported is the error for a format that is the class of a schema registry's serializer.
func (f format) unsupported() error {
	return fmt.Errorf("%.100s is a Java class: use package serde with NewTyped instead", string(f))
}
