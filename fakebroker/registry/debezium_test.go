package registry_test

import (
	"encoding/json"
	"math"
	"math/big"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/bufbuild/protocompile"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/client/serde/jsonserde"
	"github.com/ottla-kafka/ottla/client/serde/protoserde"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

const debeziumTopic = "shop.public.orders"

// debezium is a recording of testdata/debezium. Its last schema is that of the values.
type debezium struct {
	Schemas []serde.Schema
	Records []struct{ Key, Value []byte }
}

// registerDebezium registers the schemas of a recording as the converter does.
func registerDebezium(t *testing.T, format string) (*serde.Registry, debezium) {
	var recording debezium
	text, err := os.ReadFile("testdata/debezium/" + format + ".json")
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &recording))
	server := registry.Start(t, fakebroker.Start(t, cheap))
	r, err := serde.NewRegistry(serde.URL("http://registry"), serde.Transport(server))
	require.NoError(t, err)
	for _, s := range recording.Schemas {
		for range 2 { // a connector registers them again at each start
			stored, err := r.Register(t.Context(), s.Subject, s)
			require.NoError(t, err)
			require.Equal(t, []int{s.ID, 1}, []int{stored.ID, stored.Version})
		}
	}
	return r, recording
}

func decodeChanges[T any](t *testing.T, s *serde.Serde[T], recording debezium) (changes []T) {
	for _, r := range recording.Records {
		change, err := s.Decode(debeziumTopic, nil, r.Value)
		require.NoError(t, err)
		changes = append(changes, change)
	}
	return changes
}

// debeziumRow has a decimal as a D, and a double as an F.
type debeziumRow[D, F any] struct {
	ID       int64   `avro:"id"`
	Item     string  `avro:"item"`
	Code     *string `avro:"code"`
	Flag     string  `avro:"flag"`
	Quantity int16   `avro:"quantity"`
	Stock    *int32  `avro:"stock"`
	Price    D       `avro:"price"`
	Discount D       `avro:"discount"`
	Exact    *struct {
		Scale int    `avro:"scale"`
		Value []byte `avro:"value"`
	} `avro:"exact"`
	Fee     D          `avro:"fee"`
	Weight  float32    `avro:"weight"`
	Ratio   F          `avro:"ratio"`
	Paid    bool       `avro:"paid"`
	Day     int32      `avro:"day"`
	Clock   int64      `avro:"clock"`
	Created int64      `avro:"created"`
	Shipped *time.Time `avro:"shipped"`
	Delay   int64      `avro:"delay"`
	Token   string     `avro:"token"`
	Extra   string     `avro:"extra"`
	Raw     []byte     `avro:"raw"`
	Tags    []string   `avro:"tags"`
	Sizes   []int      `avro:"sizes"`
	State   string     `avro:"state"`
	Address string     `avro:"address"`
}

type debeziumChange[D, F any] struct {
	Before *debeziumRow[D, F] `avro:"before"`
	After  *debeziumRow[D, F] `avro:"after"`
	Op     string             `avro:"op"`
}

// checkChanges compares the changes with table.sql. decimal returns the form of a number of cents.
func checkChanges[D, F any](t *testing.T, got []*debeziumChange[D, F], decimal func(int64) D, ratio F) {
	tea := debeziumRow[D, F]{ID: 7, Item: "tea", Code: new("T-1"), Flag: "de", Quantity: -32768,
		Stock: new(int32(math.MaxInt32)), Price: decimal(1234567890), Discount: decimal(-5), Exact: got[0].After.Exact,
		Fee: decimal(250), Weight: 1.5, Ratio: ratio, Paid: true, Day: 20484, Clock: 34200123456,
		Created: time.Date(2026, 1, 31, 9, 30, 0, 123456000, time.UTC).UnixMicro(),
		Shipped: new(time.Date(2026, 2, 1, 9, 0, 0, 0, time.UTC)), Delay: (26 * time.Hour).Microseconds(),
		Token: "123e4567-e89b-12d3-a456-426614174000", Extra: `{"a": [1, null]}`, Raw: []byte{0, 1, 255},
		Tags: []string{"green", "süß"}, Sizes: []int{1, 2}, State: "NEW", Address: "192.0.2.1"}
	pen := debeziumRow[D, F]{ID: 1<<53 + 1, Item: "pen", Quantity: 1, Price: decimal(99), Created: -1_000_000}
	require.Equal(t, &debeziumChange[D, F]{After: &tea, Op: "r"}, got[0])
	require.Equal(t, 5, tea.Exact.Scale)
	require.Equal(t, big.NewInt(314159).Bytes(), tea.Exact.Value)
	require.Equal(t, &debeziumChange[D, F]{After: &pen, Op: "c"}, got[1])
	require.Equal(t, &tea, got[2].Before)
	require.Equal(t, "PAID", got[2].After.State)
	require.Equal(t, &debeziumChange[D, F]{Before: &pen, Op: "d"}, got[3])
	require.Nil(t, got[4], "the tombstone")
}

func TestDebeziumsAvro(t *testing.T) {
	r, recording := registerDebezium(t, "avro")
	s, err := avroserde.New[*debeziumChange[*big.Rat, float64]](r, "")
	require.NoError(t, err)
	changes := decodeChanges(t, s, recording)
	checkChanges(t, changes, func(cents int64) *big.Rat { return big.NewRat(cents, 100) }, 0.1)
	require.True(t, math.IsNaN(changes[2].After.Ratio))

	keys, err := avroserde.New[map[string]int64](r, "", serde.ForKeys())
	require.NoError(t, err)
	key, err := keys.Decode(debeziumTopic, nil, recording.Records[4].Key)
	require.NoError(t, err)
	require.Equal(t, map[string]int64{"id": 1<<53 + 1}, key)
}

func TestDebeziumsJSON(t *testing.T) {
	r, recording := registerDebezium(t, "json")
	s, err := jsonserde.New[*debeziumChange[[]byte, any]](r, "", serde.ValidateReads(false))
	require.NoError(t, err)
	changes := decodeChanges(t, s, recording)
	decimals := map[int64]string{1234567890: "\x49\x96\x02\xd2", -5: "\xfb", 250: "\x00\xfa", 99: "\x63"}
	checkChanges(t, changes, func(cents int64) []byte { return []byte(decimals[cents]) }, any(0.1))
	require.Equal(t, "NaN", changes[2].After.Ratio)

	checking, err := jsonserde.New[any](r, "")
	require.NoError(t, err)
	_, err = checking.Decode(debeziumTopic, nil, recording.Records[2].Value)
	require.ErrorContains(t, err, "the JSON at /after/ratio is string, and the schema wants number")
}

func TestDebeziumsProtobuf(t *testing.T) {
	r, recording := registerDebezium(t, "protobuf")
	// The program's code comes from protoc, which needs the import that Connect leaves out.
	text := strings.Replace(recording.Schemas[1].Text, "import ", `import "confluent/meta.proto"; import `, 1)
	compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(protocompile.CompositeResolver{
		&protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(map[string]string{"o.proto": text})},
		&protocompile.SourceResolver{ImportPaths: []string{"../internal/registry/protobuf/include"}}})}
	files, err := compiler.Compile(t.Context(), "o.proto")
	require.NoError(t, err)
	envelope := files[0].Messages().ByName("Envelope")
	s, err := protoserde.New(r, dynamicpb.NewMessage(envelope))
	require.NoError(t, err)
	changes := decodeChanges(t, s, recording)

	const pen = `id: 9007199254740993 item: "pen" quantity: 1 price { value: "c" precision: 2 scale: 2 } created: -1000000`
	for i, c := range map[int]struct{ field, want string }{1: {"after", pen}, 3: {"before", pen}, 0: {"after", `
		id: 7 item: "tea" code: "T-1" flag: "de" quantity: -32768 stock: 2147483647
		price { value: "\x49\x96\x02\xd2" precision: 10 scale: 2 } discount { value: "\xfb" precision: 1 scale: 2 }
		exact { scale: 5 value: "\x04\xcb\x2f" } fee { value: "\x00\xfa" precision: 3 scale: 2 } weight: 1.5 ratio: 0.1
		paid: true day: 20484 clock: 34200123456 created: 1769851800123456 shipped: "2026-02-01T09:00:00.000000Z"
		delay: 93600000000 token: "123e4567-e89b-12d3-a456-426614174000" extra: '{"a": [1, null]}' raw: "\0\1\xff"
		tags: ["green", "süß"] sizes: [1, 2] state: "NEW" address: "192.0.2.1"`}} {
		field := envelope.Fields().ByName(protoreflect.Name(c.field))
		want, got := dynamicpb.NewMessage(field.Message()), changes[i].Get(field).Message().Interface()
		require.NoError(t, prototext.Unmarshal([]byte(c.want), want))
		require.True(t, proto.Equal(want, got), "record %d: %v", i, got)
	}
	require.Nil(t, changes[4], "the tombstone")
}
