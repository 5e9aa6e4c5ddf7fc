package serde_test

import (
	"context"
	"encoding/binary"
	"errors"
	"net/http"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const notFound = `{"error_code":40403,"message":"Schema not found"}`

// seven is a record with the Avro value 7.
func seven(id int) []byte { return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), 14) }

// uneven is a registry that serves the id 1, and responds to other requests as it is told.
func uneven(status int, body string, opts ...serde.RegistryOption) *serde.Registry {
	return scripted(func(q *http.Request) (*http.Response, error) {
		if q.URL.Path == "/schemas/ids/1" {
			return respond(200, `{"schema":"\"int\""}`)
		}
		return respond(status, body)
	}, opts...)
}

// forever is longer than every period of the blame, of which the longest has ten minutes.
func forever(t *testing.T) time.Duration { return wiretest.Effort(t, 12*time.Minute, time.Hour) }

// waitOf decodes a record once a second while it has to wait, for at most limit. It returns the last error.
func waitOf(s *serde.Serde[int], topic string, data []byte, limit time.Duration) (time.Duration, error) {
	for began := time.Now(); ; time.Sleep(time.Second) {
		_, err := s.Decode(topic, nil, data)
		if !consumer.IsUnavailable(err) || time.Since(began) >= limit {
			return time.Since(began).Truncate(time.Second), err
		}
	}
}

func TestAnIDIsBlamedOnlyBesideRecordsThatDecode(t *testing.T) {
	guid := []byte("\x01" + strings.Repeat("g", 19))
	for name, c := range map[string]struct {
		status int
		body   string
		data   []byte
	}{
		"unknown":            {404, notFound, seven(2)},
		"no route for GUIDs": {404, "404 page not found", guid},
		"another format":     {200, `{"schemaType":"JSON","schema":"{}"}`, seven(2)},
		"no schema at all":   {200, `{"schema":"{"}`, seven(2)},
		"encrypted":          {200, `{"schema":"\"int\"","ruleSet":{"domainRules":[{"type":"ENCRYPT"}]}}`, seven(2)},
	} {
		synctest.Test(t, func(t *testing.T) {
			numbers := must(avroserde.New[int](uneven(c.status, c.body), `"int"`))
			require.Equal(t, 7, decode(t, numbers, "other", seven(1)))
			waited, err := waitOf(numbers, "orders", c.data, forever(t))
			require.Equal(t, forever(t), waited, name)
			require.ErrorContains(t, err, "serde.GiveUpAfter", name)

			require.Equal(t, 7, decode(t, numbers, "orders", seven(1)))
			time.Sleep(time.Second)
			waited, err = waitOf(numbers, "orders", c.data, forever(t))
			require.Equal(t, time.Minute, waited, name)
			require.ErrorContains(t, err, "given up", name)
			time.Sleep(time.Hour)
			waited, _ = waitOf(numbers, "orders", c.data, forever(t))
			require.Zero(t, waited, "the next record with that id: %s", name)

			restarted := must(avroserde.New[int](uneven(c.status, c.body), `"int"`, serde.GiveUpAfter(5*time.Second)))
			waited, _ = waitOf(restarted, "orders", c.data, forever(t))
			require.Equal(t, 5*time.Second, waited, name)
		})
	}
}

func TestARefusalWaitsForTheOptionAndAnOutageForItsEnd(t *testing.T) {
	limit := forever(t)
	for status, withOption := range map[int]time.Duration{403: 0, 401: limit, 404: limit, 500: limit} {
		synctest.Test(t, func(t *testing.T) {
			r := uneven(status, "{}", serde.Retries(0))
			numbers := must(avroserde.New[int](r, `"int"`))
			decode(t, numbers, "orders", seven(1))
			waited, _ := waitOf(numbers, "orders", seven(2), limit)
			require.Equal(t, limit, waited, status)
			waited, _ = waitOf(must(avroserde.New[int](r, `"int"`, serde.GiveUpAfter(0))), "orders", seven(2), limit)
			require.Equal(t, withOption, waited, status)
		})
	}
	_, err := avroserde.New[int](uneven(404, ""), `"int"`, serde.GiveUpAfter(-1))
	require.ErrorContains(t, err, "must not be negative")
}

func TestGarbageWithManyIDsDoesNotTakeAMinuteEach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		numbers := must(avroserde.New[int](uneven(404, notFound), `"int"`))
		decode(t, numbers, "orders", seven(1))
		began := time.Now()
		for id := range 1200 { // more than the cache keeps
			_, err := waitOf(numbers, "orders", seven(2+id), time.Hour)
			e, _ := errors.AsType[*serde.Error](err)
			require.Equal(t, 40403, e.Code)
		}
		require.Equal(t, 5*time.Minute+1195*time.Second, time.Since(began))
	})
}

func TestAnUnknownIDIsRequestedAtTheOtherURLs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		numbers := must(avroserde.New[int](scripted(func(q *http.Request) (*http.Response, error) {
			if q.URL.Host != "leader" {
				return respond(404, notFound)
			}
			return respond(200, `{"schema":"\"int\""}`)
		}, serde.URL("http://a,http://b,http://leader")), `"int"`))
		waited, err := waitOf(numbers, "orders", seven(1), time.Hour)
		require.NoError(t, err)
		require.Zero(t, waited)
	})
}

func TestGarbageDoesNotKeepAnotherIDAtTheNodeThatLags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var registered atomic.Bool
		numbers := must(avroserde.New[int](scripted(func(q *http.Request) (*http.Response, error) {
			id := path.Base(q.URL.Path)
			switch {
			case q.URL.Host == "down":
				return respond(503, "")
			case id == "1", id == "2" && q.URL.Host == "leader" && registered.Load():
				return respond(200, `{"schema":"\"int\""}`)
			}
			return respond(404, notFound)
		}, serde.URL("http://a,http://leader,http://down")), `"int"`))
		decode(t, numbers, "orders", seven(1))
		for _, id := range []int{2, 99} {
			_, err := numbers.Decode("orders", nil, seven(id))
			require.True(t, unavailable(err))
		}
		registered.Store(true)
		time.Sleep(time.Second)
		require.Equal(t, 7, decode(t, numbers, "orders", seven(2)))
		waited, _ := waitOf(numbers, "orders", seven(99), time.Hour)
		require.LessOrEqual(t, waited, time.Minute, "the node that is down does not save the garbage")
	})
}

func TestATypedConsumerGivesUpOnlyTheRecordsThatAreAtFault(t *testing.T) {
	wiretest.LongTest(t)
	type event struct {
		Status string `avro:"status"`
	}
	schema := func(symbols, more string) string {
		return `{"type":"record","name":"Event","fields":[{"name":"status","type":` +
			`{"type":"enum","name":"Status","symbols":[` + symbols + `]}}]` + more + `}`
	}
	for _, batches := range wiretest.Effort(t, []bool{false}, []bool{false, true}) {
		withSite(t, func(t *testing.T, s *site) {
			ctx, p := t.Context(), must(producer.New(s.cl))
			send := func(value []byte) {
				must(p.Send(ctx, producer.Record{Topic: "orders", Key: []byte("k"), Value: value}))
			}
			write := func(schema string, statuses ...string) {
				events := must(avroserde.New[event](s.Registry, schema))
				for _, status := range statuses {
					send(encode(t, events, "orders", event{status}))
				}
			}
			write(schema(`"PAID"`, ""), "PAID", "PAID")
			write(schema(`"PAID"`, `,"doc":"the registry lags"`), "PAID", "PAID")
			write(schema(`"PAID"`, `,"doc":"the right is missing"`), "PAID", "PAID")
			send([]byte("\x00 garbage"))
			write(schema(`"PAID"`, ""), "PAID")
			write(schema(`"LOST","PAID"`, ""), "PAID", "LOST", "PAID")
			require.NoError(t, p.Close())

			var firstAsked [2]atomic.Pointer[time.Time] // for the ids 2 and 3
			within := func(i int, d time.Duration) bool {
				asked := firstAsked[i].Load()
				return asked != nil && time.Since(*asked) < d
			}
			karapace := scripted(func(q *http.Request) (*http.Response, error) {
				id := path.Base(q.URL.Path)
				if i := strings.Index("23", id); i >= 0 {
					firstAsked[i].CompareAndSwap(nil, new(time.Now()))
				}
				lags := id == "2" && within(0, 20*time.Second)
				if lags || within(1, 30*time.Minute) { // without the right, no schema of the subject is found
					return respond(404, notFound)
				}
				return s.server.RoundTrip(q)
			})
			c := must(consumer.New(s.cl, consumer.Group("billing"), consumer.Topics("orders"),
				consumer.From(consumer.Earliest), consumer.UntilEnd()))
			events := must(avroserde.New[event](karapace, schema(`"PAID"`, "")))
			in := consumer.NewTyped(c, consumer.String, boxed(events.Decode))
			var handled atomic.Int64
			type record = consumer.TypedRecord[string, any]
			if batches {
				require.NoError(t, in.RunBatches(ctx, func(_ context.Context, all []record) error {
					handled.Add(int64(len(all)))
					return nil
				}, consumer.DeadLetter("dead")))
			} else {
				require.NoError(t, in.Run(ctx, func(context.Context, record) error {
					handled.Add(1)
					return nil
				}, consumer.DeadLetter("dead")))
			}
			require.EqualValues(t, 9, handled.Load())
			var dead []string
			for _, r := range must(s.k.Records("dead", 0, 0)) {
				dead = append(dead, string(r.Value))
			}
			const lost = "\x00\x00\x00\x00\x04\x00" // the first symbol of schema 4
			require.Equal(t, []string{"\x00 garbage", lost}, dead)
		})
	}
}
