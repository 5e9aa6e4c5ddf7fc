package protoserde

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"

	"google.golang.org/protobuf/proto"

	"github.com/ottla-kafka/ottla/producer"
)

// Encode writes a generated message as plain Protobuf, without a schema registry. It is a producer.Encoder:
//
//	orders := producer.NewTyped(p, "orders", producer.String, protoserde.Encode[*shoppb.Order])
//
// A nil message is null (a tombstone). A message without any field set is an empty value.
func Encode[T proto.Message](dst []byte, message T) (b []byte, null bool, err error) {
	if any(message) == nil || !message.ProtoReflect().IsValid() {
		return dst, true, nil
	}
	b, err = proto.MarshalOptions{Deterministic: true}.MarshalAppend(dst, message) // equal keys must have equal bytes
	return b, false, err
}

// Decode reads plain Protobuf, without a schema registry, into a new generated message. It is a consumer.Decoder:
//
//	orders := consumer.NewTyped(c, consumer.String, protoserde.Decode[*shoppb.Order])
//
// Null (a tombstone) is a nil message, and an empty value is a message without any field set. Data in the format of a
// schema registry is an error: read it with [New]. Plain Protobuf does not name its type, so another message may decode
// without an error.
func Decode[T proto.Message](_ string, _ producer.Headers, data []byte) (message T, err error) {
	if data == nil {
		return message, nil
	}
	fresh, err := newMessage(message, reflect.TypeFor[T]())
	if err != nil {
		return message, err
	}
	if err := proto.Unmarshal(data, fresh); err != nil {
		return message, cmp.Or(registryPrefix(data), fmt.Errorf("the data is no %s: %w", proto.MessageName(fresh), err))
	}
	return fresh.(T), nil
}

// newMessage returns an empty message of the same type as a nil one.
func newMessage(zero proto.Message, goType reflect.Type) (proto.Message, error) {
	isDynamic := zero != nil && reflect.TypeOf(zero.ProtoReflect()) == goType
	if zero == nil || isDynamic {
		return nil, fmt.Errorf("%v is no generated message, so protoserde.Decode does not know its fields", goType)
	}
	return zero.ProtoReflect().New().Interface(), nil
}

// registryPrefix returns an error if data begins as in the format of a registry. No Protobuf does, because its first
// byte would be the field number 0.
func registryPrefix(data []byte) error {
	const remedy = ": it is no plain Protobuf, so read it with protoserde.New and that registry"
	switch {
	case len(data) > 5 && data[0] == 0:
		return fmt.Errorf("the data begins with the prefix of a schema registry (schema id %d)"+remedy, binary.BigEndian.Uint32(data[1:]))
	case len(data) > 17 && data[0] == 1:
		return errors.New("the data begins with the prefix of a schema registry (a schema GUID)" + remedy)
	case hasGluePrefix(data):
		return errors.New("the data begins with the prefix of AWS Glue's schema registry, which is not supported")
	}
	return nil
}

// hasGluePrefix reports whether data begins with Glue's version, a kind of compression, and a UUID.
func hasGluePrefix(data []byte) bool {
	const (
		version      = 3
		uncompressed = 0
		zlib         = 5
	)
	if len(data) < 18 || data[0] != version {
		return false
	}
	return data[1] == uncompressed || data[1] == zlib
}
