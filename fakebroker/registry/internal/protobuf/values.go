package protobuf

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/schema"
)

type values struct {
	message protoreflect.MessageDescriptor
	types   linker.Resolver
}

// Values returns the decoder and encoder for one message of the file. b starts with the message indexes: a count and as
// many indexes, all zigzag varints. A count of 0 means the first message. n is the size of the indexes in bytes.
//
// kafkajs writes no indexes. So if the bytes select no message, Values returns the first one, and n is 0.
func (s *Schema) Values(b []byte) (v schema.Values, n int, err error) {
	list := s.file.Messages()
	if list.Len() == 0 {
		return nil, 0, errors.New("the schema has no message")
	}
	first := values{list.Get(0), s.types}
	count, n := binary.Varint(b)
	if n <= 0 || count < 0 {
		return first, 0, nil
	}
	found := first
	for range count {
		i, size := binary.Varint(b[n:])
		if size <= 0 || i < 0 || i >= int64(list.Len()) {
			return first, 0, nil
		}
		found = values{list.Get(int(i)), s.types}
		list, n = found.message.Messages(), n+size
	}
	return found, n, nil
}

// JSON implements schema.Values.
func (v values) JSON(payload []byte) ([]byte, error) {
	m, types := dynamicpb.NewMessage(v.message), &anyTypes{Resolver: v.types}
	if err := (proto.UnmarshalOptions{Resolver: v.types}).Unmarshal(payload, m); err != nil {
		return nil, err
	}
	if n := len(m.GetUnknown()); n > 0 {
		return nil, fmt.Errorf("%d bytes are no fields of the message %s", n, v.message.FullName())
	}
	if err := types.wrapUnknown(m); err != nil {
		return nil, err
	}
	return protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true, Resolver: types}.Marshal(m)
}

// Payload implements schema.Values.
func (v values) Payload(json []byte) ([]byte, error) {
	m, types := dynamicpb.NewMessage(v.message), &anyTypes{Resolver: v.types}
	err := protojson.UnmarshalOptions{Resolver: types, RecursionLimit: maxValueDepth}.Unmarshal(json, m)
	if err != nil && types.unknown != "" {
		return nil, fmt.Errorf(`%w: the schema and its imports have no message %q, so an Any of that type takes only `+
			`"value", with its bytes in base64`, err, types.unknown)
	}
	if err == nil {
		err = types.unwrapUnknown(m)
	}
	if err != nil {
		return nil, err
	}
	return proto.MarshalOptions{Deterministic: true}.Marshal(m)
}
