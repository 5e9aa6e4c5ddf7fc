package serde_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

func TestSubjectStrategies(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		inContext := func(topic, record string, key bool) string {
			return ":.blue:" + serde.TopicNameStrategy(topic, record, key)
		}
		for subject, opts := range map[string][]serde.Option{
			"orders-value":        nil,
			"orders-key":          {serde.ForKeys()},
			"shop.Order":          {serde.Subject(serde.RecordNameStrategy)},
			"orders-shop.Order":   {serde.Subject(serde.TopicRecordNameStrategy)},
			":.blue:orders-value": {serde.Subject(inContext)},
		} {
			orders := must(avroserde.New[Order](s.Registry, orderV2, opts...))
			require.Equal(t, book, decode(t, orders, "orders", encode(t, orders, "orders", book)))
			require.Equal(t, []int{1}, must(s.Versions(t.Context(), subject)))
		}
		nameless := must(avroserde.New[string](s.Registry, `"string"`, serde.Subject(serde.TopicRecordNameStrategy)))
		refused(t, "needs a record name")(nameless.Encoder(t.Context(), "orders"))
	})
}

func TestRegisterLookUpOrUseTheLatest(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		ctx := t.Context()
		careful := must(avroserde.New[Order](s.Registry, orderV2, serde.AutoRegister(false)))
		refused(t, "register the schema first")(careful.Encoder(ctx, "orders"))
		require.Empty(t, must(s.Subjects(ctx)))

		must(s.Register(ctx, "orders-value", serde.Schema{Text: orderV1}))
		second := must(s.Register(ctx, "orders-value", serde.Schema{Text: orderV2}))
		require.Equal(t, [2]int{2, 2}, [2]int{second.ID, second.Version})
		require.Equal(t, second.GUID, must(s.ByID(ctx, 2)).GUID)
		require.Equal(t, 1, must(s.Lookup(ctx, "orders-value", serde.Schema{Type: serde.Avro, Text: orderV1})).Version)
		time.Sleep(time.Second) // the failure is forgotten
		const want = "\x00\x00\x00\x00\x02\x08book\x9e\x1f\x06USD"
		require.Equal(t, want, string(encode(t, careful, "orders", book)))
		require.Equal(t, want, string(encode(t, must(avroserde.New[Order](s.Registry, "", serde.UseLatest(true))), "orders", book)))

		other := strings.Replace(orderV2, `"long"`, `"string"`, 1)
		require.NotEmpty(t, must(s.Check(ctx, "orders-value", serde.Schema{Text: other})))
		require.Empty(t, must(s.Check(ctx, "orders-value", serde.Schema{Text: orderV2})))
		refused(t, "error_code 40901")(must(avroserde.New[any](s.Registry, other)).Encoder(ctx, "orders"))
		refused(t, "cannot hold the values")(must(avroserde.New[any](s.Registry, other, serde.UseLatest(true))).Encoder(ctx, "orders"))
		refused(t, "no schema to write with")(must(avroserde.New[any](s.Registry, "")).Encoder(ctx, "orders"))

		s.down.Store(true)
		require.Equal(t, want, string(encode(t, careful, "orders", book)), "an encoder outlives the registry")
	})
}

func TestHeadersAndTombstonesThroughATopic(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		ctx := t.Context()
		keys, values := must(avroserde.New[string](s.Registry, `"string"`, serde.ForKeys())), must(avroserde.New[*Order](s.Registry, orderV2))
		p := must(producer.New(s.cl))
		sender := keys.HeaderSender(values.HeaderSender(p))
		out := producer.NewTyped(sender, "orders", must(keys.Encoder(ctx, "orders")), must(values.Encoder(ctx, "orders")))
		stale := []producer.Header{{Key: "__value_schema_id", Value: []byte("stale")}, {Key: "trace", Value: []byte("7")}}
		must(out.Send(ctx, "ann", &book, stale...))
		require.NoError(t, out.Submit(ctx, "ann", nil, nil, stale...))
		require.Equal(t, "stale", string(stale[0].Value))
		_, err := sender.Send(ctx, producer.Record{Topic: "orders", Value: []byte("raw")})
		require.ErrorIs(t, err, producer.ErrNotWritten)
		require.NoError(t, p.Close())

		c := must(consumer.New(s.cl, consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.UntilEnd()))
		var got []string
		for r, err := range consumer.NewTyped(c, keys.Decode, boxed(values.Decode)).Records(ctx) {
			require.NoError(t, err)
			got = append(got, fmt.Sprintf("%s %v %q %d %d", r.Key, r.Value, r.Raw.Key, len(r.Raw.Headers), len(r.Raw.Headers.Get("__value_schema_id"))))
		}
		require.Equal(t, []string{`ann &{book 1999 USD} "\x06ann" 3 17`, `ann <nil> "\x06ann" 2 0`}, got)
	})
}

// Many registries respond to a registration with the id alone, and have no GUIDs.
func TestAnOlderRegistry(t *testing.T) {
	r := scripted(func(q *http.Request) (*http.Response, error) {
		if strings.HasSuffix(q.URL.Path, "/versions") {
			return respond(200, `{"id":258}`)
		}
		return respond(200, `{"subject":"names-value","version":4,"id":258,"schema":"\"string\""}`)
	})
	require.Equal(t, 4, must(r.Register(t.Context(), "names-value", serde.Schema{Text: `"string"`})).Version)
	names := must(avroserde.New[string](r, `"string"`))
	data := encode(t, names, "names", "a")
	require.Equal(t, "\x00\x00\x00\x01\x02\x02a", string(data))
	refused(t, "no GUID")(names.HeaderSender(nil).Send(t.Context(), producer.Record{Topic: "names", Value: data}))
}

func TestBadRecordsAreTheirOwnFault(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		orders := must(avroserde.New[Order](s.Registry, orderV2, serde.GiveUpAfter(0)))
		good := string(encode(t, orders, "orders", book))
		must(s.Register(t.Context(), "json", serde.Schema{Type: serde.JSON, Text: "{}"}))
		must(s.Register(t.Context(), "number", serde.Schema{Text: `"int"`}))
		for data, text := range map[string]string{
			"":                                   "not written with a schema registry",
			`{"item":"book"}`:                    "not written with a schema registry",
			"\x00\xff\xff\xff\xff\x00":           "not written with a schema registry",
			"\x00\x00\x00\x00\x63\x00":           "Schema 99 not found",
			"\x00\x00\x00\x00\x02{}":             "it has the type JSON, and this Serde is for AVRO",
			"\x00\x00\x00\x00\x03\x02":           "the program's schema cannot read it",
			"\x03\x00" + strings.Repeat("g", 16): "AWS Glue",
			good + "x":                           "1 bytes are left",
			"\x01" + strings.Repeat("g", 16):     "not found",
		} {
			refused(t, text)(orders.Decode("orders", nil, []byte(data)))
		}
		for n := range len(good) {
			refused(t, "schema")(orders.Decode("orders", nil, []byte(good)[:n]))
		}
		refused(t, "the header __value_schema_id has 1 bytes")(orders.Decode("orders", producer.Headers{{Key: "__value_schema_id", Value: []byte{1}}}, []byte(good)))
	})
}

func TestFailuresOfTheRegistryAreNotTheRecordsFault(t *testing.T) {
	for _, c := range []struct {
		status, requests int
		body, text       string
	}{
		{0, 4, "", "cannot reach the schema registry at http://registry: broken"},
		{500, 4, `{"error_code":50001,"message":"store"}`, "store (error_code 50001)"},
		{503, 4, "<html>", "503 Service Unavailable"},
		{429, 4, "", "429 Too Many Requests"},
		{401, 1, `{"error_code":401,"message":"Unauthorized"}`, "check the credentials"},
		{403, 1, `{"error_code":40301,"message":"denied"}`, "check the credentials"},
		{404, 1, "<html>", "check that the URL"},
		{404, 1, `{"error_code":404,"message":"HTTP 404 Not Found"}`, "check that the URL"},
		{200, 1, "<html>", "not the expected JSON"},
		{200, 1, "{}", "has no schema"},
	} {
		synctest.Test(t, func(t *testing.T) {
			requests, broken := 0, true
			orders := must(avroserde.New[int](scripted(func(*http.Request) (*http.Response, error) {
				if requests++; !broken {
					return respond(200, `{"schema":"\"int\""}`)
				} else if c.status == 0 {
					return nil, errors.New("broken")
				}
				return respond(c.status, c.body)
			}), `"int"`))
			data := []byte{0, 0, 0, 0, 1, 14}
			for range 100 {
				_, err := orders.Decode("orders", nil, data)
				require.ErrorContains(t, err, c.text)
				require.True(t, unavailable(err), "%v", err)
			}
			require.Equal(t, c.requests, requests, c.text)
			broken = false
			time.Sleep(time.Second)
			require.Equal(t, 7, decode(t, orders, "orders", data))
		})
	}
}

func TestGoroutinesShareOneRequestForEachSchema(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int64
		names := must(avroserde.New[any](scripted(func(q *http.Request) (*http.Response, error) {
			requests.Add(1)
			time.Sleep(time.Second)
			return respond(200, fmt.Sprintf(`{"schema":"{\"type\":\"enum\",\"name\":\"E\",\"symbols\":[\"%s_%s\"]}"}`,
				q.URL.Query().Get("subject")[:1], strings.TrimPrefix(q.URL.Path, "/schemas/ids/")))
		}), ""))
		var all sync.WaitGroup
		for i := range 600 {
			all.Go(func() { // these ids and topics share one slot of the fast path
				topic, id := []string{"a", "b"}[i%2], 1+256*(i%3)
				v, err := names.Decode(topic, nil, append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), 0))
				if want := fmt.Sprint(topic, "_", id); v != want {
					t.Errorf("got %v, %v; want %s", v, err, want)
				}
			})
		}
		began := time.Now()
		all.Wait()
		require.EqualValues(t, 6, requests.Load())
		require.Equal(t, time.Second, time.Since(began), "no schema waits for another")
	})
}

func TestEncoderEndsWithItsContext(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.down.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 150*time.Millisecond)
		defer cancel()
		_, err := must(avroserde.New[Order](s.Registry, orderV2)).Encoder(ctx, "orders")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "503")
	})
}
