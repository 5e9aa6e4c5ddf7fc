package serde_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/protoserde"
)

const (
	moneyProto = `syntax = "proto3"; package shop; message Money { int64 minor_units = 1; }`
	taxProto   = `syntax = "proto3"; package shop; import "shop/money.proto"; message Tax { Money due = 1; }`
	orderProto = `syntax = "proto3"; package shop; import "shop/money.proto"; import "shop/tax.proto"; import "google/protobuf/timestamp.proto";
		message Payment { Tax tax = 1; google.protobuf.Timestamp at = 2; }
		message Order { map<string, string> tags = 3; message Line { string item = 1; Money price = 2; } repeated Line lines = 1; }`
)

// message compiles a file, and returns one of its messages with some content.
func message(file, name, content string) *dynamicpb.Message {
	sources := map[string]string{"shop/order.proto": file, "shop/money.proto": moneyProto, "shop/tax.proto": taxProto}
	return messageIn(sources, "shop/order.proto", name, content)
}

func messageIn(sources map[string]string, path, name, content string) *dynamicpb.Message {
	c := protocompile.Compiler{Resolver: protocompile.WithStandardImports(&protocompile.SourceResolver{
		Accessor: protocompile.SourceAccessorFromMap(sources)})}
	files := must(c.Compile(context.Background(), path))
	m := dynamicpb.NewMessage(files[0].FindDescriptorByName(protoreflect.FullName(name)).(protoreflect.MessageDescriptor))
	return must(m, prototext.Unmarshal([]byte(content), m))
}

func TestProtobufRegistersImportsAndWritesIndexes(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		line := message(orderProto, "shop.Order.Line", `item: "pen" price { minor_units: 50 }`)
		lines := must(protoserde.New(s.Registry, line))
		data := encode(t, lines, "orders", line)
		require.Equal(t, "\x00\x00\x00\x00\x03\x04\x02\x02", string(data[:8]), "the map's entry has index 0")
		require.True(t, proto.Equal(line, decode(t, lines, "orders", data)))
		require.Equal(t, []string{"orders-value", "shop/money.proto", "shop/tax.proto"}, must(s.Subjects(t.Context())))

		payment := message(orderProto, "shop.Payment", "")
		payments := must(protoserde.New(s.Registry, payment, serde.AutoRegister(false)))
		empty := encode(t, payments, "orders", payment)
		require.Equal(t, "\x00\x00\x00\x00\x03\x00", string(empty))
		require.NotNil(t, decode(t, payments, "orders", empty))
		require.Equal(t, "shop.Order.Line", must(payments.RecordName("orders", nil, data)))
		refused(t, "the data is a shop.Order.Line, and the Serde is for shop.Payment")(payments.Decode("orders", nil, data))
		_, _, err := must(payments.Encoder(t.Context(), "orders"))(nil, line)
		require.ErrorContains(t, err, "it is a shop.Order.Line")
	})
}

func TestProtobufFindsWhatWasRegisteredAsText(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		money := serde.Reference{Name: "shop/money.proto", Subject: "money", Version: 1}
		must(s.Register(t.Context(), "money", serde.Schema{Type: serde.Protobuf, Text: moneyProto}))
		must(s.Register(t.Context(), "taxes-value", serde.Schema{Type: serde.Protobuf, Text: taxProto, References: []serde.Reference{money}}))
		tax := message(taxProto, "shop.Tax", "")
		taxes := must(protoserde.New(s.Registry, tax, serde.AutoRegister(false), serde.Normalize(true), serde.References(money)))
		require.Equal(t, "\x00\x00\x00\x00\x02\x00", string(encode(t, taxes, "taxes", tax)))
	})
}

func TestProtobufKeepsTheVersionThatAnOlderLibraryRegistered(t *testing.T) {
	const file = `name: "a.proto" syntax: "proto3" dependency: "google/protobuf/descriptor.proto"
		message_type { name: "A" }
		extension { name: "secret" number: 50000 label: LABEL_OPTIONAL type: TYPE_BOOL
			extendee: ".google.protobuf.FieldOptions" proto3_optional: true }`
	// The descriptor of that file from google.golang.org/protobuf 1.34.2.
	const older = "CgdhLnByb3RvGiBnb29nbGUvcHJvdG9idWYvZGVzY3JpcHRvci5wcm90byIDCgFBOi8KBnNlY3JldBId" +
		"Lmdvb2dsZS5wcm90b2J1Zi5GaWVsZE9wdGlvbnMY0IYDIAEoCGIGcHJvdG8z"
	var d descriptorpb.FileDescriptorProto
	require.NoError(t, prototext.Unmarshal([]byte(file), &d))
	m := dynamicpb.NewMessage(must(protodesc.NewFile(&d, protoregistry.GlobalFiles)).Messages().Get(0))
	withSite(t, func(t *testing.T, s *site) {
		must(s.Register(t.Context(), "old-value", serde.Schema{Type: serde.Protobuf, Text: older}))
		for _, register := range []bool{true, false} {
			data := encode(t, must(protoserde.New(s.Registry, m, serde.AutoRegister(register))), "old", m)
			require.Equal(t, "\x00\x00\x00\x00\x01\x00", string(data))
		}
		throttled := scripted(func(q *http.Request) (*http.Response, error) {
			if strings.HasSuffix(q.URL.Path, "/old-value") {
				return respond(http.StatusTooManyRequests, "")
			}
			return s.server.RoundTrip(q)
		})
		_, err := must(protoserde.New(throttled, m)).Encoder(t.Context(), "old")
		require.True(t, unavailable(err), "%v", err)
		require.Equal(t, 1, must(s.Version(t.Context(), "old-value", serde.Latest)).Version)

		encode(t, must(protoserde.New(s.Registry, m)), "new", m)
		require.Contains(t, must(s.Version(t.Context(), "new-value", serde.Latest)).Text, "optional bool secret")
	})
}

func TestProtobufReadsAVersionWhoseMessagesHaveMoved(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		old := message(orderProto, "shop.Order.Line", `item: "pen"`)
		lines := must(protoserde.New(s.Registry, old))
		encode(t, lines, "orders", old)
		moved := strings.NewReplacer("message Payment", "message Refund {} message Payment", "price = 2;", "price = 2; bool gift = 3;").Replace(orderProto)
		newer := message(moved, "shop.Order.Line", `item: "pen" gift: true`)
		data := encode(t, must(protoserde.New(s.Registry, newer)), "orders", newer)
		got := decode(t, lines, "orders", data)
		require.Equal(t, "\x18\x01", string(got.GetUnknown()))
		got.SetUnknown(nil)
		require.True(t, proto.Equal(old, got))
		require.Equal(t, data[:8], encode(t, must(protoserde.New(s.Registry, old, serde.UseLatest(true))), "orders", old)[:8])
	})
}

func TestProtobufOfAnyGeneratedType(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		all := must(protoserde.New[proto.Message](s.Registry, nil))
		for _, m := range []proto.Message{wrapperspb.String("pen"), wrapperspb.Int64(7)} {
			require.True(t, proto.Equal(m, decode(t, all, "events", encode(t, must(protoserde.New(s.Registry, m)), "events", m))))
		}
		money := message(moneyProto, "shop.Money", "minor_units: 5")
		monies := must(protoserde.New(s.Registry, money))
		data := encode(t, monies, "money", money)
		waits(t, "imports no package with that message")(all.Decode("money", nil, data))
		refused(t, "imports no package with that message")(all.Decode("events", nil, data))
		require.True(t, proto.Equal(money, decode(t, monies, "money", append(data[:5:5], data[6:]...))), "kafkajs writes no indexes")
	})
}
