package consumer

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
)

// Decoder converts a key or value to a T (a deserializer). If the key or value is null, data is nil. A Decoder must not
// write to data. The result may point into data.
//
// An error means that the record is invalid. If a system that the Decoder needs is down, such as a schema registry,
// wrap the error with [Unavailable]. The record is then decoded again later.
type Decoder[T any] func(topic string, headers Headers, data []byte) (T, error)

// Bytes returns the bytes as they are, without copying them (ByteArrayDeserializer).
func Bytes(_ string, _ Headers, data []byte) ([]byte, error) { return data, nil }

// String copies the bytes into a string (StringDeserializer). Unlike Java, it keeps bytes that are not UTF-8, so different
// keys stay different. Null becomes the empty string.
func String(_ string, _ Headers, data []byte) (string, error) { return string(data), nil }

// JSON decodes with encoding/json, for example consumer.JSON[Order]. Null (a tombstone) becomes the zero T.
func JSON[T any](_ string, _ Headers, data []byte) (v T, err error) {
	if data == nil {
		return v, nil
	}
	err = json.Unmarshal(data, &v)
	return v, err
}

// Int32 decodes four bytes, big endian (IntegerDeserializer).
func Int32(_ string, _ Headers, data []byte) (int32, error) {
	if len(data) != 4 {
		return 0, sizeError("an int", 4, data)
	}
	return int32(binary.BigEndian.Uint32(data)), nil
}

// Int64 decodes eight bytes, big endian (LongDeserializer).
func Int64(_ string, _ Headers, data []byte) (int64, error) {
	if len(data) != 8 {
		return 0, sizeError("a long", 8, data)
	}
	return int64(binary.BigEndian.Uint64(data)), nil
}

// Void accepts only null (VoidDeserializer). Use it as the key decoder for records without a key.
func Void(_ string, _ Headers, data []byte) (struct{}, error) {
	if data != nil {
		return struct{}{}, fmt.Errorf("%d bytes where null is expected", len(data))
	}
	return struct{}{}, nil
}

func sizeError(what string, want int, data []byte) error {
	if data == nil {
		return fmt.Errorf("null is not %s", what)
	}
	return fmt.Errorf("%d bytes are not %s, which has %d", len(data), what, want)
}
