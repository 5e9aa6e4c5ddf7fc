package serde_test

import (
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

const (
	orderV1 = `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"item","type":"string"},{"name":"cents","type":"int"},
		{"name":"note","type":"string","default":""}]}`
	orderV2 = `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"item","type":"string"},{"name":"cents","type":"long"},
		{"name":"currency","type":"string","default":"EUR"}]}`
	orderJSON = `{"title":"Order","type":"object","properties":{"item":{"type":"string","pattern":"^[a-z]+$"},
		"cents":{"type":"integer","minimum":0},"currency":{"type":"string"}},"required":["item"],"additionalProperties":false}`
)

type Order struct {
	Item     string `avro:"item" json:"item"`
	Cents    int64  `avro:"cents" json:"cents"`
	Currency string `avro:"currency" json:"currency,omitempty"`
}

var book = Order{"book", 1999, "USD"}

type transport func(*http.Request) (*http.Response, error)

func (f transport) RoundTrip(q *http.Request) (*http.Response, error) { return f(q) }

func respond(status int, body string) (*http.Response, error) {
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, nil
}

// scripted returns a client of a registry that is only a function.
func scripted(f transport, opts ...serde.RegistryOption) *serde.Registry {
	return must(serde.NewRegistry(append([]serde.RegistryOption{serde.URL("http://registry"), serde.Transport(f)}, opts...)...))
}

// site is a broker and a registry without sockets.
type site struct {
	*serde.Registry
	k        *fakebroker.Cluster
	cl       *client.Client
	server   *registry.Registry
	requests atomic.Int64
	down     atomic.Bool
}

func newSite(t testing.TB) *site {
	s := &site{k: fakebroker.Start(t, fakebroker.Topic("orders", 2), fakebroker.Topic("dead", 1),
		fakebroker.GroupConfig("queue", "share.auto.offset.reset", "earliest"),
		fakebroker.Config("offsets.topic.num.partitions", "3"), // Kafka's 50 cost more than most tests
		fakebroker.Config("share.coordinator.state.topic.num.partitions", "3"),
		fakebroker.Config("transaction.state.log.num.partitions", "3"))}
	s.cl = must(client.New(client.Cluster(s.k), client.Logger(slog.New(slog.DiscardHandler))))
	s.server = must(registry.New(t.Context(), s.cl, registry.Logger(slog.New(slog.DiscardHandler))))
	t.Cleanup(func() { require.NoError(t, errors.Join(s.server.Close(), s.cl.Close())) })
	s.Registry = scripted(func(q *http.Request) (*http.Response, error) {
		if s.requests.Add(1); s.down.Load() {
			return respond(http.StatusServiceUnavailable, "<html>")
		}
		return s.server.RoundTrip(q)
	})
	return s
}

func withSite(t *testing.T, test func(*testing.T, *site)) {
	synctest.Test(t, func(t *testing.T) { test(t, newSite(t)) })
}

func encode[T any](t testing.TB, s *serde.Serde[T], topic string, v T) []byte {
	t.Helper()
	encoder, err := s.Encoder(t.Context(), topic)
	require.NoError(t, err)
	b, null, err := encoder(nil, v)
	require.NoError(t, err)
	require.False(t, null)
	return b
}

func decode[T any](t testing.TB, s *serde.Serde[T], topic string, data []byte) T {
	t.Helper()
	v, err := s.Decode(topic, nil, data)
	require.NoError(t, err)
	return v
}

// unavailable is the check that package consumer makes.
func unavailable(err error) bool {
	var e interface{ Unavailable() bool }
	return errors.As(err, &e) && e.Unavailable()
}

// refused requires an error with a text, for which the record or the schema is at fault.
func refused(t *testing.T, text string) func(any, error) {
	return func(_ any, err error) {
		t.Helper()
		require.ErrorContains(t, err, text)
		require.False(t, unavailable(err), "%v", err)
	}
}

// boxed lets tests share one instance of consumer.Typed. Go compiles all methods of a Consumer again for each.
func boxed[T any](decode consumer.Decoder[T]) consumer.Decoder[any] {
	return func(topic string, h consumer.Headers, data []byte) (any, error) { return decode(topic, h, data) }
}
