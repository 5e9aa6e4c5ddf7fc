package serde_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/twmb/avro"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/apipb"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/client/serde/jsonserde"
	"github.com/ottla-kafka/ottla/client/serde/protoserde"
)

// BenchmarkOverhead compares a Serde with a warm cache to its library alone. The records have three fields, so the fixed
// cost weighs much.
func BenchmarkOverhead(b *testing.B) {
	b.Run("short", func(b *testing.B) { overhead(b, book) })
	b.Run("long", func(b *testing.B) { overhead(b, Order{strings.Repeat("book", 75), 1999, "USD"}) })
}

func overhead(b *testing.B, book Order) {
	s := newSite(b)
	schema := avro.MustParse(orderV2)
	size := len(must(schema.Encode(book))) // the bare codec never has to grow its buffer
	compare(b, "avro", must(avroserde.New[Order](s.Registry, orderV2)), book,
		func(v Order) ([]byte, error) { return schema.AppendEncode(make([]byte, 0, size), &v) },
		func(data []byte) (v Order, err error) { _, err = schema.Decode(data, &v); return v, err })

	method := &apipb.Method{Name: book.Item, RequestTypeUrl: book.Currency, RequestStreaming: true}
	compare(b, "protobuf", must(protoserde.New(s.Registry, method)), method,
		func(v *apipb.Method) ([]byte, error) { return proto.Marshal(v) },
		func(data []byte) (*apipb.Method, error) { v := &apipb.Method{}; return v, proto.Unmarshal(data, v) })

	compare(b, "json", must(jsonserde.New[Order](s.Registry, orderJSON, serde.Validate(false))), book,
		func(v Order) ([]byte, error) { return json.Marshal(v) },
		func(data []byte) (v Order, err error) { err = json.Unmarshal(data, &v); return v, err })

	c := jsonschema.NewCompiler()
	c.DefaultDraft(jsonschema.Draft7)
	must(0, c.AddResource("order.json", must(jsonschema.UnmarshalJSON(strings.NewReader(orderJSON)))))
	validator := c.MustCompile("order.json")
	validate := func(data []byte) error {
		return validator.Validate(must(jsonschema.UnmarshalJSON(bytes.NewReader(data))))
	}
	compare(b, "json-validated", must(jsonserde.New[Order](s.Registry, orderJSON)), book,
		func(v Order) ([]byte, error) { data := must(json.Marshal(v)); return data, validate(data) },
		func(data []byte) (v Order, err error) {
			err = errors.Join(validate(data), json.Unmarshal(data, &v))
			return v, err
		})
}

func compare[T any](b *testing.B, topic string, s *serde.Serde[T], v T, marshal func(T) ([]byte, error), unmarshal func([]byte) (T, error)) {
	encoder, framed, bare := must(s.Encoder(b.Context(), topic)), encode(b, s, topic, v), must(marshal(v))
	decode(b, s, topic, framed)
	b.Run(topic+"/encode", func(b *testing.B) {
		ratio(b, func() error { _, _, err := encoder(nil, v); return err }, func() error { _, err := marshal(v); return err })
	})
	b.Run(topic+"/decode", func(b *testing.B) {
		ratio(b, func() error { _, err := s.Decode(topic, nil, framed); return err }, func() error { _, err := unmarshal(bare); return err })
	})
}

// ratio times short turns of both functions and compares the medians, which other load on the machine hardly moves.
func ratio(b *testing.B, ours, bare func() error) {
	const turn = 200
	var times [2][]time.Duration
	for b.Loop() {
		for i, f := range []func() error{ours, bare} {
			began := time.Now()
			for range turn {
				if err := f(); err != nil {
					b.Fatal(err)
				}
			}
			times[i] = append(times[i], time.Since(began))
		}
	}
	median := func(all []time.Duration) float64 { slices.Sort(all); return float64(all[len(all)/2]) / turn }
	b.ReportMetric(median(times[0]), "ns/op")
	b.ReportMetric(median(times[1]), "bare-ns/op")
	b.ReportMetric(median(times[0])/median(times[1]), "ratio")
}
