package serde_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/client/serde/jsonserde"
)

func TestAvroReadsOlderAndNewerVersions(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		old := must(avroserde.New[map[string]any](s.Registry, orderV1))
		pen := encode(t, old, "orders", map[string]any{"item": "pen", "cents": 50, "note": "blue"})
		orders := must(avroserde.New[Order](s.Registry, orderV2))
		require.Equal(t, Order{"pen", 50, "EUR"}, decode(t, orders, "orders", pen))
		require.Equal(t, Order{"pen", 50, ""}, decode(t, must(avroserde.New[Order](s.Registry, "")), "orders", pen))
		require.Equal(t, "shop.Order", must(orders.RecordName("orders", nil, pen)))

		newer := must(avroserde.New[any](s.Registry, strings.Replace(orderV2, `]}`, `,{"name":"gift","type":"boolean","default":false}]}`, 1)))
		gift := encode[any](t, newer, "orders", map[string]any{"item": "book", "cents": 1999, "currency": "USD", "gift": true})
		require.Equal(t, book, decode(t, orders, "orders", gift))
		_, _, err := must(newer.Encoder(t.Context(), "orders"))(nil, map[string]any{"item": 7})
		require.ErrorContains(t, err, "does not fit the schema of orders-value")
	})
}

func TestAStructThatLacksAFieldIsTheProgramsFault(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		type misspelt struct {
			Item  string `avro:"item"`
			Cents int64  `avro:"cnets"`
		}
		_, err := avroserde.New[misspelt](s.Registry, orderV2)
		require.ErrorContains(t, err, "missing field cents")

		list := `{"type":"array","items":` + orderV2 + `}`
		data := encode(t, must(avroserde.New[[]Order](s.Registry, list)), "lists", []Order{book})
		_, err = must(avroserde.New[[]misspelt](s.Registry, list)).Decode("lists", nil, data)
		require.True(t, unavailable(err), "%v", err)

		_, err = avroserde.New[any](s.Registry, `{"type":"record","name":"List","fields":[{"name":"next","type":["List","null"]}]}`)
		require.NoError(t, err, "zeros are no value of this schema")
	})
}

func TestAvroBytesHaveNoLength(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		blobs := must(avroserde.New[[]byte](s.Registry, `"bytes"`))
		data := encode(t, blobs, "blobs", []byte("abc"))
		require.Equal(t, "\x00\x00\x00\x00\x01abc", string(data))
		require.Equal(t, "abc", string(decode(t, blobs, "blobs", data)))
	})
}

func TestAvroReferences(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		ctx, order := t.Context(), serde.Reference{Name: "shop.Order", Subject: "order", Version: 1}
		must(s.Register(ctx, "order", serde.Schema{Text: orderV2}))
		must(s.Register(ctx, "gift", serde.Schema{Text: `{"type":"record","name":"Gift","fields":[{"name":"of","type":"shop.Order"}]}`,
			References: []serde.Reference{order}}))
		const schema = `{"type":"record","name":"Bill","fields":[{"name":"order","type":"shop.Order"},{"name":"gift","type":["null","Gift"]}]}`
		type bill struct {
			Order Order `avro:"order"`
			Gift  any   `avro:"gift"`
		}
		refs := serde.References(serde.Reference{Name: "Gift", Subject: "gift", Version: serde.Latest}, order)
		bills := must(avroserde.New[bill](s.Registry, schema, refs))
		data := encode(t, bills, "bills", bill{Order: book})
		require.Equal(t, book, decode(t, bills, "bills", data).Order)
		require.Equal(t, book, decode(t, must(avroserde.New[bill](s.Registry, "")), "bills", data).Order)

		_, err := avroserde.New[bill](s.Registry, schema)
		require.ErrorContains(t, err, "unknown type")
		_, err = avroserde.New[bill](s.Registry, schema, serde.References(serde.Reference{Name: "Gift", Subject: "gift"}))
		require.ErrorContains(t, err, "a Version from 1")
		misspelt := must(avroserde.New[bill](s.Registry, schema, serde.References(serde.Reference{Name: "Gift", Subject: "gfit", Version: 1})))
		_, err = misspelt.Decode("bills", nil, data)
		require.ErrorContains(t, err, "Subject 'gfit' not found")
		require.True(t, unavailable(err), "the program's mistake makes no dead letter")
	})
}

func TestJSONIsValidatedOnBothSides(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		orders := must(jsonserde.New[Order](s.Registry, orderJSON))
		data := encode(t, orders, "orders", book)
		require.Equal(t, "\x00\x00\x00\x00\x01"+`{"item":"book","cents":1999,"currency":"USD"}`, string(data))
		require.Equal(t, book, decode(t, orders, "orders", data))
		require.Equal(t, "Order", must(orders.RecordName("orders", nil, data)))

		private := Order{Item: "Ann's medicine"}
		_, _, err := must(orders.Encoder(t.Context(), "orders"))(nil, private)
		require.EqualError(t, err, `the value does not fit the schema of orders-value: the JSON at /item violates the keyword "pattern"`)
		lax := must(jsonserde.New[Order](s.Registry, orderJSON, serde.Validate(false)))
		bad := encode(t, lax, "orders", private)
		require.Equal(t, private, decode(t, lax, "orders", bad))
		refused(t, `/item violates the keyword "pattern"`)(orders.Decode("orders", nil, bad))
		for text, problem := range map[string]string{`{}`: `required properties ["item"]`, `{"item":"a","x":1}`: `additional properties ["x"]`,
			`{"item":1}`: "is number, and the schema wants string", `{`: "EOF"} {
			refused(t, problem)(orders.Decode("orders", nil, append(data[:5:5], text...)))
		}
	})
}

func TestJSONReferencesAndVersions(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		must(s.Register(t.Context(), "order", serde.Schema{Type: serde.JSON, Text: orderJSON}))
		const first = `{"type":"object","properties":{"order":{"$ref":"order.json"}},"additionalProperties":false}`
		second := strings.Replace(first, `{"order"`, `{"code":{"type":"string","pattern":"^(?!x)"},"order"`, 1)
		ref := serde.References(serde.Reference{Name: "order.json", Subject: "order", Version: 1})
		type bill struct {
			Order Order `json:"order"`
		}
		bills := must(jsonserde.New[bill](s.Registry, first, ref))
		_, _, err := must(bills.Encoder(t.Context(), "bills"))(nil, bill{Order{Item: "pen", Cents: -1}})
		require.ErrorContains(t, err, `/order/cents violates the keyword "minimum"`)
		newer := encode[any](t, must(jsonserde.New[any](s.Registry, second, ref)), "bills", map[string]any{"order": book, "code": "a"})
		require.Equal(t, bill{book}, decode(t, bills, "bills", newer))
		latest := must(jsonserde.New[bill](s.Registry, "", serde.UseLatest(true)))
		require.Equal(t, newer[:5], encode(t, latest, "bills", bill{book})[:5])

		_, err = jsonserde.New[bill](s.Registry, first)
		require.ErrorContains(t, err, `no reference has the name "order.json"`)
	})
}

func TestSchemasAreReadAsJavaReadsThem(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		const sale = "\ufeff// Written by the till.\r\n" + `{"type":"record","name":"Sale","doc":"see http://x/*","fields":[
			{"name":"größe","type":"long","order":"IGNORE","aliases":["raw"]}, /* never reused */
			{"name":"raw","type":{"type":"bytes","logicalType":"decimal"}}]} // end`
		value := map[string]any{"größe": int64(7), "raw": []byte("d")}
		own := must(avroserde.New[map[string]any](s.Registry, sale))
		data := encode(t, own, "sales", value)
		require.Equal(t, value, decode(t, own, "sales", data))
		require.Equal(t, value, decode(t, must(avroserde.New[map[string]any](s.Registry, "")), "sales", data))
		require.Equal(t, "Sale", must(own.RecordName("sales", nil, data)))
		require.Contains(t, must(s.Version(t.Context(), "sales-value", 1)).Text, `"doc":"see http://x/*"`)

		counts := must(jsonserde.New[int](s.Registry, "\ufeff"+`{"type":"integer"}`))
		require.Equal(t, 7, decode(t, counts, "counts", encode(t, counts, "counts", 7)))
	})
}
