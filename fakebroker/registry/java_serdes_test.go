package registry_test

import (
	"context"
	"encoding/json"
	"maps"
	"testing"

	"github.com/bufbuild/protocompile"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/client/serde/jsonserde"
	"github.com/ottla-kafka/ottla/client/serde/protoserde"
	"github.com/ottla-kafka/ottla/producer"
)

// program is a Serde with the Go value of a case.
type program interface {
	write(t *testing.T, inHeader bool) (written, error)
	// read requires the right value and name, unless it returns an error.
	read(t *testing.T, w written, name string) error
}

type serdeOf func(*testing.T, *serde.Registry, javaCase) program

type typed[T any] struct {
	serde *serde.Serde[T]
	value T
	equal func(t *testing.T, want, got T)
}

func (c javaCase) program(t *testing.T, r *serde.Registry) program {
	switch c.Type {
	case "AVRO":
		return c.serde(t, r, c)
	case "JSON":
		return jsonProgram(t, r, c)
	}
	return protobufProgram(t, r, c)
}

func (c javaCase) options() []serde.Option {
	strategy := map[string]serde.SubjectStrategy{"": serde.TopicNameStrategy,
		"RecordName": serde.RecordNameStrategy, "TopicRecordName": serde.TopicRecordNameStrategy}[c.Strategy]
	return []serde.Option{serde.Subject(strategy), serde.UseLatest(c.Latest || c.foreign), serde.AutoRegister(!c.Lookup),
		serde.Normalize(c.Normalize)}
}

func avroOf[T any](value T) serdeOf {
	return func(t *testing.T, r *serde.Registry, c javaCase) program {
		s, err := avroserde.New[T](r, c.Schema, c.options()...)
		require.NoError(t, err)
		return typed[T]{s, value, func(t *testing.T, want, got T) { require.Equal(t, want, got) }}
	}
}

func jsonProgram(t *testing.T, r *serde.Registry, c javaCase) program {
	if c.foreign {
		c.Schema = ""
	}
	s, err := jsonserde.New[json.RawMessage](r, c.Schema, c.options()...)
	require.NoError(t, err)
	return typed[json.RawMessage]{s, json.RawMessage(c.Value), func(t *testing.T, want, got json.RawMessage) {
		sameJSON(t, string(want), string(got))
	}}
}

func protobufProgram(t *testing.T, r *serde.Registry, c javaCase) program {
	value := dynamicpb.NewMessage(c.descriptor(t))
	require.NoError(t, protojson.Unmarshal([]byte(c.Value), value))
	s, err := protoserde.New(r, value, c.options()...)
	require.NoError(t, err)
	return typed[*dynamicpb.Message]{s, value, func(t *testing.T, want, got *dynamicpb.Message) {
		require.True(t, proto.Equal(want, got), "%v is not %v", got, want)
	}}
}

func (c javaCase) descriptor(t *testing.T) protoreflect.MessageDescriptor {
	files := map[string]string{"main.proto": c.Schema}
	maps.Copy(files, c.Files)
	source := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(files)}
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(source)}
	linked, err := compiler.Compile(t.Context(), "main.proto")
	require.NoError(t, err)
	return linked[0].FindDescriptorByName(protoreflect.FullName(c.Record)).(protoreflect.MessageDescriptor)
}

func (s typed[T]) write(t *testing.T, inHeader bool) (written, error) {
	encode, err := s.serde.Encoder(t.Context(), "t")
	if err != nil {
		return written{}, err
	}
	data, _, err := encode(nil, s.value)
	w := written{Data: data}
	if err == nil && inHeader {
		_, err = s.serde.HeaderSender(keeper{kept: &w}).Send(t.Context(), producer.Record{Topic: "t", Value: data})
	}
	return w, err
}

func (s typed[T]) read(t *testing.T, w written, name string) error {
	var headers producer.Headers
	if w.Header != nil {
		headers = producer.Headers{{Key: "__value_schema_id", Value: w.Header}}
	}
	got, err := s.serde.Decode("t", headers, w.Data)
	if err != nil {
		return err
	}
	s.equal(t, s.value, got)
	gotName, err := s.serde.RecordName("t", headers, w.Data)
	require.Equal(t, name, gotName)
	return err
}

// keeper is a Sender that keeps the record.
type keeper struct {
	producer.Sender
	kept *written
}

func (k keeper) Send(_ context.Context, r producer.Record) (producer.Ack, error) {
	k.kept.Data, k.kept.Header = r.Value, r.Headers[0].Value
	return producer.Ack{}, nil
}
