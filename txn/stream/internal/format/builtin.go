package format

import (
	"encoding"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"reflect"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// common has the codecs of the types that need no reflection.
var common = map[reflect.Type]any{
	reflect.TypeFor[string](): Codec[string]{encode: producer.String,
		Decoder: func(_ string, _ consumer.Headers, data []byte) (string, error) { return string(data), nil }},
	reflect.TypeFor[int64](): Codec[int64]{encode: producer.Int64, Decoder: consumer.Int64},
}

func encodePlain[T any](dst []byte, v T) ([]byte, bool, error) {
	return appendPlain(dst, reflect.ValueOf(v))
}

func decodePlain[T any](_ string, _ consumer.Headers, data []byte) (v T, err error) {
	err = setPlain(reflect.ValueOf(&v).Elem(), data)
	return v, err
}

// encodeJSON passes a pointer. Otherwise encoding/json ignores methods with a pointer receiver, such as those of big.Int.
func encodeJSON[T any](dst []byte, v T) ([]byte, bool, error) { return producer.JSON(dst, &v) }

// plainName names the format of a type that is not JSON, and is empty for the others.
func plainName(t reflect.Type) string {
	if marshals(t) {
		return ""
	}
	switch t.Kind() {
	case reflect.String:
		return "string"
	case reflect.Slice:
		if t.Elem() == reflect.TypeFor[byte]() {
			return "bytes"
		}
	case reflect.Float64:
		return "float64"
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64,
		reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return fmt.Sprint("int", 8*sizeOf(t))
	}
	return ""
}

// marshals reports whether a type has its own JSON.
func marshals(t reflect.Type) bool { return isMarshaler(reflect.PointerTo(t)) }

func isMarshaler(t reflect.Type) bool {
	return t.Implements(reflect.TypeFor[json.Marshaler]()) || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// sizeOf returns the bytes of a number. int has eight on every machine.
func sizeOf(t reflect.Type) int {
	if t.Kind() == reflect.Int || t.Kind() == reflect.Uint {
		return 8
	}
	return int(t.Size())
}

func appendPlain(dst []byte, v reflect.Value) (b []byte, null bool, err error) {
	var bits uint64
	switch {
	case v.Kind() == reflect.String:
		return append(dst, v.String()...), false, nil
	case v.Kind() == reflect.Slice:
		return append(dst, v.Bytes()...), v.IsNil(), nil
	case v.CanInt():
		bits = uint64(v.Int())
	case v.CanUint():
		bits = v.Uint()
	default:
		bits = math.Float64bits(v.Float())
	}
	var all [8]byte
	binary.BigEndian.PutUint64(all[:], bits)
	return append(dst, all[8-sizeOf(v.Type()):]...), false, nil
}

func setPlain(v reflect.Value, data []byte) error {
	switch size := sizeOf(v.Type()); {
	case v.Kind() == reflect.String:
		v.SetString(string(data))
		return nil
	case v.Kind() == reflect.Slice:
		v.SetBytes(data[:len(data):len(data)])
		return nil
	case len(data) != size:
		return fmt.Errorf("%d bytes are no %v, which has %d, big endian: for numbers as text, use a Codec", len(data), v.Type(), size)
	}
	var all [8]byte
	copy(all[:], data)
	bits, unused := binary.BigEndian.Uint64(all[:]), 64-8*len(data)
	switch signed := int64(bits) >> unused; {
	case v.CanInt() && !v.OverflowInt(signed):
		v.SetInt(signed)
	case v.CanUint() && !v.OverflowUint(bits>>unused):
		v.SetUint(bits >> unused)
	case v.CanFloat():
		v.SetFloat(math.Float64frombits(bits))
	default:
		return fmt.Errorf("the number does not fit a %v on this machine", v.Type())
	}
	return nil
}
