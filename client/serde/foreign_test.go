package serde_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/client/serde/jsonserde"
	"github.com/ottla-kafka/ottla/client/serde/protoserde"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// Most tests here call only the decoder, so no sample of other records helps it.

var (
	byTopic  = serde.Subject(serde.TopicNameStrategy)
	byBoth   = serde.Subject(serde.TopicRecordNameStrategy)
	byRecord = serde.Subject(serde.RecordNameStrategy)
)

// event is a type with one field, whose name is that of the type.
type event struct {
	format          serde.Type
	namespace, name string
}

func (e event) fullName() string { return e.namespace + "." + e.name }

func (e event) schema(fieldType string) string {
	field := strings.ToLower(e.name)
	switch e.format {
	case serde.Avro:
		return avroRecord(e.fullName(), avroField(field, fmt.Sprintf("%q", fieldType)))
	case serde.JSON:
		return fmt.Sprintf(`{"title":%q,"type":"object","properties":{%q:{"type":"integer"}}}`, e.fullName(), field)
	}
	return fmt.Sprintf(`syntax = "proto3"; package %s; message %s { int64 %s = 1; }`, e.namespace, e.name, field)
}

// write registers the type, and returns a record of it.
func (e event) write(t *testing.T, r *serde.Registry, topic string, strategy serde.Option) []byte {
	fields := map[string]any{strings.ToLower(e.name): 7}
	switch e.format {
	case serde.Avro:
		return encode(t, must(avroserde.New[map[string]any](r, e.schema("long"), strategy)), topic, fields)
	case serde.JSON:
		return encode(t, must(jsonserde.New[map[string]any](r, e.schema(""), strategy)), topic, fields)
	}
	m := message(e.schema(""), e.fullName(), "")
	return encode(t, must(protoserde.New(r, m, strategy)), topic, m)
}

type placedAs[T any] struct {
	Placed T `avro:"placed" json:"placed"`
}

// reader returns a decoder for the type. With wrongField, its field cannot hold the value.
func (e event) reader(r *serde.Registry, strategy serde.Option, wrongField bool) consumer.Decoder[any] {
	switch {
	case e.format == serde.Protobuf:
		return anyDecoder(protoserde.New(r, message(e.schema(""), e.fullName(), ""), strategy))
	case e.format == serde.Avro && wrongField:
		return anyDecoder(avroserde.New[map[string]any](r, e.schema("boolean"), strategy))
	case e.format == serde.Avro:
		return anyDecoder(avroserde.New[map[string]any](r, e.schema("long"), strategy))
	case wrongField:
		return anyDecoder(jsonserde.New[placedAs[bool]](r, e.schema(""), strategy))
	}
	return anyDecoder(jsonserde.New[placedAs[int64]](r, e.schema(""), strategy))
}

func TestAReaderOfAllProtobufTypesNeedsOneThatItKnows(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		foreign := event{serde.Protobuf, "shop", "Paid"}.write(t, s.Registry, "orders", byBoth)
		all := must(protoserde.New[proto.Message](s.Registry, nil))
		waits(t, "imports no package")(all.Decode("orders", nil, foreign))

		encode(t, must(protoserde.New(s.Registry, &durationpb.Duration{}, byBoth)), "orders", durationpb.New(1))
		time.Sleep(time.Minute)
		refused(t, "imports no package")(all.Decode("orders", nil, foreign))
	})
}

// recipe returns the decoder of "Several event types", which passes the records named second to its second Serde.
func recipe(r *serde.Registry, strategy serde.Option, second string) consumer.Decoder[any] {
	placed := must(avroserde.New[map[string]any](r, event{serde.Avro, "shop", "Placed"}.schema("long"), strategy))
	cancelled := event{serde.Avro, "shop", "Cancelled"}.reader(r, strategy, false)
	return func(topic string, h consumer.Headers, data []byte) (any, error) {
		if must(placed.RecordName(topic, h, data)) == second {
			return cancelled(topic, h, data)
		}
		return placed.Decode(topic, h, data)
	}
}

func TestTheRecipeForSeveralTypesRefusesAThirdBeforeItsOwn(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		event{serde.Avro, "shop", "Cancelled"}.write(t, s.Registry, "orders", byBoth)
		third := event{serde.Avro, "shop", "Paid"}.write(t, s.another(), "orders", byBoth)

		for _, strategy := range []serde.Option{byTopic, byBoth} {
			refused(t, "record shop.Paid")(recipe(s.Registry, strategy, "shop.Cancelled")("orders", nil, third))
			onlyPlaced := event{serde.Avro, "shop", "Placed"}.reader(s.Registry, strategy, false)
			waits(t, "register its schema")(onlyPlaced("orders", nil, third))
		}
	})
}

func TestARecordThatGoesToTheWrongSerdeWaits(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		event{serde.Avro, "shop", "Placed"}.write(t, s.another(), "orders", byBoth)
		cancelled := event{serde.Avro, "shop", "Cancelled"}.write(t, s.another(), "orders", byBoth)
		waits(t, "record shop.Cancelled")(recipe(s.Registry, byBoth, "Cancelled")("orders", nil, cancelled))
	})
}

func TestARenamedTypeWaits(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		old := event{serde.Avro, "shop", "Placed"}
		for subject, strategy := range map[string]serde.Option{"orders-value": byTopic, "orders-shop.Placed": byBoth} {
			old.write(t, s.another(), "orders", strategy)
			require.NoError(t, s.Request(t.Context(), "DELETE", "/subjects/"+subject, nil, nil))
		}
		renamed := event{serde.Avro, "shop", "Ordered"}.write(t, s.another(), "orders", byTopic)
		waits(t, "record shop.Ordered")(old.reader(s.Registry, byTopic, false)("orders", nil, renamed))

		old = event{serde.JSON, "shop", "Placed"}
		old.write(t, s.another(), "sales", byTopic)
		retitled := event{serde.JSON, "sales", "Placed"}.schema("")
		retitled = strings.Replace(retitled, "sales.Placed", "Order Event", 1)
		data := encode(t, must(jsonserde.New[placedAs[int64]](s.another(), retitled)), "sales", placedAs[int64]{7})
		waits(t, "the record waits")(old.reader(s.Registry, byTopic, true)("sales", nil, data))
	})
}

// another returns the client of the registry in another program.
func (s *site) another() *serde.Registry { return scripted(s.server.RoundTrip) }

func TestTheRegistryShowsTheOwnType(t *testing.T) {
	placed, paid := event{serde.Avro, "shop", "Placed"}, event{serde.Avro, "shop", "Paid"}
	inBlue := serde.Subject(func(topic, record string, _ bool) string { return ":.blue:" + topic + "-" + record })
	onlyBlue := serde.Subject(func(topic, _ string, _ bool) string { return ":.blue:" + topic + "-value" })
	withSite(t, func(t *testing.T, s *site) {
		placed.write(t, s.Registry, "orders", byBoth)
		foreign := paid.write(t, s.Registry, "orders", byBoth)
		otherNamespace := event{serde.Avro, "mine", "Placed"}.reader(s.Registry, byTopic, false)
		before := s.requests.Load()
		for range 100 {
			refused(t, "record shop.Paid")(otherNamespace("orders", nil, foreign))
			time.Sleep(time.Second)
		}
		require.EqualValues(t, 4, s.requests.Load()-before, "the schema, two subjects, and the list")

		placed.write(t, s.Registry, "sales", inBlue)
		foreign = paid.write(t, s.Registry, "sales", inBlue)
		refused(t, "record shop.Paid")(placed.reader(s.Registry, onlyBlue, false)("sales", nil, foreign))
	})
}

// Encoder registers the program's type for the topic, whether or not that is the right one.
func TestAProgramIsNotItsOwnWitness(t *testing.T) {
	placed, wrong := event{serde.Avro, "shop", "Placed"}, event{serde.Avro, "shop", "Order"}
	for _, strategy := range []serde.Option{byTopic, byBoth} {
		withSite(t, func(t *testing.T, s *site) {
			data := placed.write(t, s.Registry, "orders", byBoth)
			orders := must(avroserde.New[map[string]any](s.another(), wrong.schema("long"), strategy))
			must(orders.Encoder(t.Context(), "orders"))
			waits(t, "record shop.Placed")(orders.Decode("orders", nil, data))
		})
	}
}

func TestTheWrongMessageOfAFileWaits(t *testing.T) {
	const file = `syntax = "proto3"; package shop; message Order {} message OrderEvent { Order order = 1; }`
	withSite(t, func(t *testing.T, s *site) {
		written := message(file, "shop.OrderEvent", "")
		data := encode(t, must(protoserde.New(s.Registry, written)), "orders", written)
		orders := must(protoserde.New(s.Registry, message(file, "shop.Order", "")))
		waits(t, "the Serde is for shop.Order")(orders.Decode("orders", nil, data))
		waits(t, "read them all with protoserde.New[proto.Message]")(orders.Decode("orders", nil, data))
	})
}

// Apicurio cuts the list of subjects short, and Confluent Platform needs a right of its own for it.
func TestTheSubjectsThatMatterAreFoundWithoutTheList(t *testing.T) {
	placed, paid := event{serde.Avro, "shop", "Placed"}, event{serde.Avro, "shop", "Paid"}
	renamed := `{"type":"record","name":"shop.Ordered","aliases":["Placed"],"fields":[{"name":"placed","type":"long"}]}`
	for status, body := range map[int]string{http.StatusOK: `["another"]`, http.StatusForbidden: `{"error_code":40301}`} {
		withSite(t, func(t *testing.T, s *site) {
			unlisted := scripted(func(q *http.Request) (*http.Response, error) {
				if q.URL.Path == "/subjects" {
					return respond(status, body)
				}
				return s.server.RoundTrip(q)
			})
			require.NoError(t, s.Request(t.Context(), "PUT", "/config", map[string]string{"compatibility": "NONE"}, nil))

			for topic, strategy := range strategies {
				placed.write(t, s.another(), topic, strategy)
				foreign := paid.write(t, s.another(), topic, strategy)
				refused(t, "record shop.Paid")(placed.reader(unlisted, strategy, false)(topic, nil, foreign))
				byAlias := anyDecoder(avroserde.New[map[string]any](unlisted, renamed, strategy))
				if topic != "record" { // there, no subject ties the alias to the topic
					refused(t, "record shop.Paid")(byAlias(topic, nil, foreign))
				}
			}

			event{serde.Avro, "shop", "Cancelled"}.write(t, s.another(), "sales", byBoth)
			third := paid.write(t, s.another(), "sales", byBoth)
			refused(t, "record shop.Paid")(recipe(unlisted, byTopic, "shop.Cancelled")("sales", nil, third))
		})
	}
}

func TestWithoutTheRightToReadSubjectsDecodedRecordsDecide(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		placed := event{serde.Avro, "shop", "Placed"}
		own := placed.write(t, s.Registry, "orders", byBoth)
		foreign := event{serde.Avro, "shop", "Paid"}.write(t, s.Registry, "orders", byBoth)
		restricted := scripted(func(q *http.Request) (*http.Response, error) {
			if strings.HasPrefix(q.URL.Path, "/subjects") {
				return respond(http.StatusForbidden, `{"error_code":40301}`)
			}
			return s.server.RoundTrip(q)
		})
		waits(t, "record shop.Paid")(placed.reader(restricted, byBoth, false)("orders", nil, foreign))
		waits(t, "403 Forbidden")(placed.reader(restricted, byBoth, false)("orders", nil, foreign))

		handled, dead := s.runForAWhile(t, placed.reader(restricted, byTopic, false), foreign, own)
		require.Equal(t, 1, handled)
		require.Equal(t, []string{string(foreign)}, dead)
	})
}

func TestForwardedRecordsShowThatAnotherTypeIsForeign(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		placed := event{serde.Avro, "shop", "Placed"}
		own := placed.write(t, s.another(), "sales", byTopic)
		foreign := event{serde.Avro, "shop", "Paid"}.write(t, s.another(), "orders", byTopic)
		p := must(producer.New(s.cl))
		for _, value := range [][]byte{foreign, own} {
			require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: "orders", Value: value}.To(0), nil))
		}
		require.NoError(t, p.Close())

		c := must(consumer.New(s.cl, consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.UntilEnd()))
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		var decoded []bool
		for _, err := range consumer.NewTyped(c, consumer.String, placed.reader(s.Registry, byTopic, false)).Records(ctx) {
			decoded = append(decoded, err == nil)
		}
		require.Equal(t, []bool{false, true}, decoded)
	})
}
