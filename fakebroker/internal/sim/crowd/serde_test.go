//go:build explore

package crowd

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/stretchr/testify/assert"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/client/serde/jsonserde"
	"github.com/ottla-kafka/ottla/client/serde/protoserde"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/producer"
)

func startRegistry(w *world) {
	cl := w.newClient()
	w.t.Cleanup(func() { assert.NoError(w.t, cl.Close()) })
	r, err := registry.New(context.Background(), cl, registry.Logger(cl.Logger()), registry.Compatibility("NONE"))
	w.must(err)
	w.t.Cleanup(func() { assert.NoError(w.t, r.Close()) })
	w.registry = r
	first := w.newRegistry() // the registry starts its producer with the first write, which must not look like a leak
	_, err = first.Register(context.Background(), "first", serde.Schema{Text: avroOrder})
	w.must(errors.Join(err, first.Close()))
}

// newRegistry returns a client whose transport is the registry itself, so its URL is never dialled.
func (w *world) newRegistry() *serde.Registry {
	r, err := serde.NewRegistry(serde.URL("http://registry.invalid"), serde.Transport(w.registry))
	w.must(err)
	return r
}

type order struct {
	Item string `avro:"item" json:"item"`
}

const (
	avroOrder = `{"type": "record", "name": "Order", "fields": [{"name": "item", "type": "string"}]}`
	jsonOrder = `{"title": "Order", "type": "object", "properties": {"item": {"type": "string"}}}`
)

func startSerde(l *life) []subject {
	r := l.newRegistry()
	l.atEnd(r.Close)
	makes(l, func() serde.Schema { return serde.Schema{Text: avroOrder} })
	var format subject
	switch oneOf("avro", "json", "protobuf") {
	case "avro":
		s, err := avroserde.New[order](r, avroOrder)
		l.must(err)
		format = serdeCalls(order{"book"}, func(o order) string { return o.Item }).on(s)
	case "json":
		s, err := jsonserde.New[order](r, jsonOrder)
		l.must(err)
		format = serdeCalls(order{"book"}, func(o order) string { return o.Item }).on(s)
	default:
		s, err := protoserde.New(r, &wrapperspb.StringValue{})
		l.must(err)
		format = serdeCalls(wrapperspb.String("book"), (*wrapperspb.StringValue).GetValue).on(s)
	}
	return []subject{registryCalls.on(r), format}
}

var registryCalls = table[*serde.Registry]{
	plain:   "ByID Check Imports LatestSchemas Lookup Register Subjects Version Versions",
	closers: "Close",
	calls: map[string]func(*life, *serde.Registry) error{
		"Request": func(l *life, r *serde.Registry) error {
			var config map[string]any
			return r.Request(l.ctx(), http.MethodGet, "/config", nil, &config)
		},
	},
}

// serdeCalls writes one value, and checks that each read gives it back.
func serdeCalls[T any](value T, item func(T) string) table[*serde.Serde[T]] {
	var written latest[[]byte]
	read := func(f func(*serde.Serde[T], []byte) error) func(*life, *serde.Serde[T]) error {
		return func(l *life, s *serde.Serde[T]) error {
			data := written.value.Load()
			if data == nil {
				return errNoValue
			}
			assert.NoError(l.t, f(s, *data))
			return nil
		}
	}
	return table[*serde.Serde[T]]{calls: map[string]func(*life, *serde.Serde[T]) error{
		"Encoder": func(l *life, s *serde.Serde[T]) error {
			encode, err := s.Encoder(l.ctx(), oneOf(names...))
			if err != nil {
				return err
			}
			data, _, err := encode(nil, value)
			l.must(err)
			written.set(data)
			return nil
		},
		"Decode": read(func(s *serde.Serde[T], data []byte) error {
			got, err := s.Decode("a", nil, data)
			if err == nil && item(got) != item(value) {
				return fmt.Errorf("decoded %q, want %q", item(got), item(value))
			}
			return err
		}),
		"RecordName": read(func(s *serde.Serde[T], data []byte) error {
			_, err := s.RecordName("a", nil, data)
			return err
		}),
		"HeaderSender": func(l *life, s *serde.Serde[T]) error {
			data := written.value.Load()
			if data == nil {
				return errNoValue
			}
			_, err := s.HeaderSender(discard{}).Send(l.ctx(), producer.Record{Topic: oneOf(names...), Value: *data})
			return err
		},
	}}
}

// discard is a Sender that drops its records.
type discard struct{ producer.Sender }

func (discard) Send(context.Context, producer.Record) (producer.Ack, error) {
	return producer.Ack{}, nil
}
