package ways

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/client/serde/protoserde"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
	"github.com/ottla-kafka/ottla/fakebroker/interop/internal/shapes"
	"github.com/ottla-kafka/ottla/fakebroker/interop/internal/shapes/shapespb"
)

// format is a typed of any type.
type format interface {
	run(ctx context.Context, j work.Job, m *work.Meter) error
	encoded(ctx context.Context, j work.Job) (shapes.Values[[]byte], error)
	// asJSON converts the value of a record without its Go type, as a command must.
	asJSON(value []byte) ([]byte, error)
	// sumOf returns the Sum of a document in JSON.
	sumOf(text []byte) (uint64, error)
}

// typed is a format with the Go type of a shape. The functions for payloads are those of the format's usual library.
// Plain JSON has only parse.
type typed[T shapes.Document] struct {
	parse    func(text []byte) (T, error)
	newSerde func(*serde.Registry) (*serde.Serde[T], error)

	schema sr.Schema
	index  []int // of a Protobuf message in its file
	encode func(dst []byte, v T) ([]byte, error)
	decode func(payload []byte) (T, error)
	show   func(payload []byte) ([]byte, error)
}

// formatOf returns the job's format, or JSON if it has none.
func formatOf(j work.Job) format {
	if j.Shape() == shapes.Parcels {
		return choose[shapes.Parcel](j.Format, &shapespb.Parcel{})
	}
	return choose[shapes.Order](j.Format, &shapespb.Order{})
}

type message interface {
	proto.Message
	shapes.Document
}

func choose[T shapes.Document, M message](f work.Format, m M) format {
	switch f {
	case work.Avro:
		return avroOf[T]()
	case work.Protobuf:
		return protobufOf(m)
	}
	return &typed[T]{parse: parseJSON[T]}
}

func parseJSON[T any](text []byte) (v T, err error) {
	err = json.Unmarshal(text, &v)
	return v, err
}

func avroOf[T shapes.Document]() *typed[T] {
	schema := avro.MustSchemaFor[T]()
	return &typed[T]{
		parse: parseJSON[T],
		newSerde: func(r *serde.Registry) (*serde.Serde[T], error) {
			return avroserde.New[T](r, schema.String(), serde.AutoRegister(true))
		},
		schema: sr.Schema{Type: sr.TypeAvro, Schema: schema.String()},
		encode: func(dst []byte, v T) ([]byte, error) { return schema.AppendEncode(dst, &v) },
		decode: func(payload []byte) (v T, err error) {
			_, err = schema.Decode(payload, &v)
			return v, err
		},
		show: func(payload []byte) ([]byte, error) {
			var v any
			if _, err := schema.Decode(payload, &v); err != nil {
				return nil, err
			}
			return schema.EncodeJSON(v)
		},
	}
}

func protobufOf[M message](of M) *typed[M] {
	kind := of.ProtoReflect().Type()
	with := func(unmarshal func([]byte, proto.Message) error) func([]byte) (M, error) {
		return func(data []byte) (M, error) {
			m := kind.New().Interface().(M)
			return m, unmarshal(data, m)
		}
	}
	return &typed[M]{
		parse: with(protojson.Unmarshal),
		newSerde: func(r *serde.Registry) (*serde.Serde[M], error) {
			return protoserde.New(r, of, serde.AutoRegister(true))
		},
		schema: sr.Schema{Type: sr.TypeProtobuf, Schema: shapespb.Schema},
		index:  []int{kind.Descriptor().Index()},
		encode: func(dst []byte, m M) ([]byte, error) { return proto.MarshalOptions{}.MarshalAppend(dst, m) },
		decode: with(proto.Unmarshal),
		show: func(payload []byte) ([]byte, error) {
			m := dynamicpb.NewMessage(kind.Descriptor())
			if err := proto.Unmarshal(payload, m); err != nil {
				return nil, err
			}
			return protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true}.Marshal(m)
		},
	}
}

// documents returns the job's values.
func (t *typed[T]) documents(j work.Job) (shapes.Values[T], error) {
	return convert(valuesOf(j), t.parse)
}

func convert[From, To any](values shapes.Values[From], f func(From) (To, error)) (_ shapes.Values[To], err error) {
	converted := make(shapes.Values[To], len(values))
	for i := 0; i < len(values) && err == nil; i++ {
		converted[i], err = f(values[i])
	}
	return converted, err
}

func (t *typed[T]) sumOf(text []byte) (uint64, error) {
	v, err := t.parse(text)
	if err != nil {
		return 0, err
	}
	return v.Sum(), nil
}

// franzEncoder registers the schema for the job's output with franz-go's package sr.
func (t *typed[T]) franzEncoder(ctx context.Context, j work.Job) (func(T) ([]byte, error), error) {
	registry, err := sr.NewClient(sr.URLs(j.Registry))
	if err != nil {
		return nil, err
	}
	registered, err := registry.CreateSchema(ctx, j.Output+"-value", t.schema)
	return func(v T) ([]byte, error) {
		dst, _ := new(sr.ConfluentHeader).AppendEncode(make([]byte, 0, j.Size), registered.ID, t.index) // it never fails
		return t.encode(dst, v)
	}, err
}

func (t *typed[T]) encoded(ctx context.Context, j work.Job) (shapes.Values[[]byte], error) {
	documents, parseErr := t.documents(j)
	encode, err := t.franzEncoder(ctx, j)
	if err := errors.Join(parseErr, err); err != nil {
		return nil, err
	}
	return convert(documents, encode)
}

// payload returns what follows the schema's id in a value.
func (t *typed[T]) payload(value []byte) ([]byte, error) {
	var header sr.ConfluentHeader
	_, rest, err := header.DecodeID(value)
	if err == nil && t.index != nil {
		_, rest, err = header.DecodeIndex(rest, len(t.index))
	}
	return rest, err
}

func (t *typed[T]) franzDecode(value []byte) (v T, err error) {
	if t.decode == nil {
		return t.parse(value)
	}
	payload, err := t.payload(value)
	if err != nil {
		return v, err
	}
	return t.decode(payload)
}

func (t *typed[T]) asJSON(value []byte) ([]byte, error) {
	payload, err := t.payload(value)
	if err != nil {
		return nil, err
	}
	return t.show(payload)
}

// serde returns Ottla's Serde, with the job's registry.
func (t *typed[T]) serde(j work.Job) (*serde.Serde[T], error) {
	registry, err := serde.NewRegistry(serde.URL(j.Registry))
	if err != nil {
		return nil, err
	}
	return t.newSerde(registry)
}
