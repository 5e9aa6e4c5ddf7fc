package console

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/producer"
)

// withRegistry returns a site, and a function that registers a schema and returns its GUID. Ids count from 1.
func withRegistry(t *testing.T) (*site, func(subject, kind, schema string, references ...seam.Reference) string) {
	s := newSite(t)
	reg := registry.Start(t, s.k)
	return s.with(Registry(reg.URL)), func(subject, kind, schema string, references ...seam.Reference) string {
		body, err := json.Marshal(seam.Version{Type: kind, Schema: schema, References: references})
		require.NoError(t, err)
		w := httptest.NewRecorder()
		reg.ServeHTTP(w, httptest.NewRequest("POST", "/subjects/"+subject+"/versions", strings.NewReader(string(body))))
		require.Equal(t, 200, w.Code, w.Body)
		var answer struct{ GUID string }
		require.NoError(t, json.Unmarshal(w.Body.Bytes(), &answer))
		guid, err := hex.DecodeString(strings.ReplaceAll(answer.GUID, "-", ""))
		require.NoError(t, err)
		return string(guid)
	}
}

func TestValuesAreReadAndWrittenWithTheirSchemas(t *testing.T) {
	s, register := withRegistry(t)
	register("state", "AVRO", `{"type":"enum","name":"State","symbols":["NEW","PAID"]}`)
	avro := register("orders-value", "AVRO", `{"type":"record","name":"Order","fields":[{"name":"n","type":["null","int","long"]},{"name":"state","type":"State"}]}`,
		seam.Reference{Name: "State", Subject: "state", Version: 1})
	proto := register("p", "PROTOBUF", `syntax = "proto3"; message A { int32 a = 1; } message B { message C { int32 n = 1; } }`)
	register("j", "JSON", `{"type":"object","properties":{"n":{"type":"integer"}}}`)
	const id = "\x00\x00\x00\x00"
	for i, c := range []struct{ header, seven, text, eight string }{
		{"", id + "\x02\x02\x0e\x02", `{"n":7,"state":"PAID"}`, id + "\x02\x02\x10\x02"},
		{"\x01" + avro, "\x04\x0e\x00", `{"n":{"long":7},"state":"NEW"}`, "\x04\x10\x00"},
		{"", id + "\x03\x00\x08\x07", `{"a":7}`, id + "\x03\x00\x08\x08"},
		{"", id + "\x03\x08\x07", `{"a":7}`, id + "\x03\x08\x08"}, // kafkajs
		{"", id + "\x03\x04\x02\x00\x08\x07", `{"n":7}`, id + "\x03\x04\x02\x00\x08\x08"},
		{"\x01" + proto + "\x04\x02\x00", "\x08\x07", `{"n":7}`, "\x08\x08"},
		{"", id + "\x04" + `{"n":7}`, `{"n":7}`, id + "\x04" + `{"n":8}`},
	} {
		r, at := order(c.seven), recordLink("orders", 0, int64(i))
		if c.header != "" {
			r.Headers = producer.Headers{{Key: "__value_schema_id", Value: []byte(c.header)}}
		}
		s.write(r)
		value := api[records.Record](s, at).Value
		require.JSONEq(t, c.text, value.Text, value.Problem)
		s.post(303, at+"/send", "value-format", "schema", "value", strings.Replace(c.text, "7", "8", 1), "partition", "1",
			"confirm", "unchecked") // some are of other subjects
		require.Equal(t, c.eight, string(s.stored(1, int64(i)).Value))
		require.Contains(t, s.post(400, at+"/send", "value-format", "schema", "value", `{"n":"x"}`), "does not fit the schema")
	}
	s.shows("/topics/orders/records/0/1", "orders-value 1, Avro")
	require.Len(t, s.values("filter=state=PAID"), 2)
	s.shows("/topics/orders/send", "orders-value 1, Avro")
	s.post(303, "/topics/orders/send", "value-format", "schema", "value", `{"n":null,"state":"NEW"}`, "partition", "2")
	require.Equal(t, id+"\x02\x00\x00", string(s.stored(2, 0).Value))
	require.Contains(t, s.post(400, "/topics/orders/send", "value-format", "schema", "value", `{"n":1,"state":"NEW","nn":2}`), "nn")

	for i, c := range [][2]string{{"\x02\x02", "do not fit their schema (orders-value 1, Avro)"}, {"\x02\x00\x00\x00", "1 bytes are left"},
		{"\x03\x02\x08", "name no message"}, {"\x04" + `{"n":}`, "invalid character"}, {"\x63", "Schema 99 not found"}} {
		s.write(order(id + c[0]).To(2))
		s.shows(recordLink("orders", 2, int64(1+i)), c[1], fmt.Sprintf("% x", id+c[0]))
	}
	s.write(order(id + "\x04" + `{"n":"x"}`).To(2))
	s.shows(recordLink("orders", 2, 6), "j 1, JSON", "It violates its schema", "want integer")
	require.JSONEq(t, `{"n":"x"}`, api[records.Record](s, recordLink("orders", 2, 6)).Value.Text)
	s.post(303, recordLink("orders", 2, 6)+"/send", "value-format", "schema", "value", "{\n  \"n\": \"x\"\n}", "partition", "2", "confirm", "unchecked")
	require.Equal(t, s.stored(2, 6).Value, s.stored(2, 7).Value, "it can be sent again as it is")
	page := s.with(Registry("http://ann:sesame@127.0.0.1:1")).get("/topics/orders/records/0/0")
	require.Contains(t, page, "cannot reach the registry")
	require.NotContains(t, page, "sesame")
}

func TestVersionsAreComparedAndDraftsAreChecked(t *testing.T) {
	s, register := withRegistry(t)
	schema := func(more string) string {
		return `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"total","type":"double"}` + more + `]}`
	}
	register("orders-value", "AVRO", schema(""))
	register("orders-value", "AVRO", schema(`,{"name":"gift","type":"boolean","default":false}`))
	page := s.get("/schemas/orders-value")
	require.Contains(t, words(page), "Avro, 2 versions, compatibility backward, for orders")
	require.Regexp(t, `<ins[^<]*gift`, page)
	require.Equal(t, 1, strings.Count(page, "<ins")+strings.Count(page, "<del"))
	require.Regexp(t, `<del[^<]*gift`, s.get("/schemas/orders-value?version=1&against=2"))
	for draft, verdict := range map[string]string{schema(`,{"name":"currency","type":"string"}`): "add a default to 'currency'", "{": "line 1",
		schema(`,{"name":"currency","type":"string","default":"EUR"}`): "would accept it"} {
		require.Contains(t, s.post(200, "/schemas/orders-value", "schema", draft), verdict)
	}
	require.Equal(t, []seam.Version{{Subject: "orders-value", Version: 2, ID: 2, Type: "AVRO"}}, api[[]seam.Version](s, "/schemas"))
	s.do(request("GET", "/schemas/orders-value?version=3", ""), 404)
}

func TestDiffKeepsTheCommonLines(t *testing.T) {
	var got []string
	for _, row := range diff("a\nb\nc\nd\ne\nf", "a\nx\ny\nc\ne\nz\nf") {
		got = append(got, row.Left.Text+map[bool]string{true: ">", false: "="}[row.Changed]+row.Right.Text)
	}
	require.Equal(t, "a=a b>x >y c=c d> e=e >z f=f", strings.Join(got, " "))
}

func TestASchemaIsRegisteredAndUsed(t *testing.T) {
	s, _ := withRegistry(t)
	const price = `{"type":"record","name":"Price","fields":[
		{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}}]} // in euros`
	s.shows("/register", "Register a schema", "No schemas yet")
	s.post(303, "/register", "subject", "price", "type", "AVRO", "schema", price)
	s.post(303, "/register", "subject", " orders-value ", "type", "AVRO", "schema", `["null","Price"]`, "references", "\nPrice = price:1\n")
	s.post(303, "/topics/orders/send", "value-format", "schema", "value", `{"amount":"5.00"}`, "partition", "0")
	require.Equal(t, "\x00\x00\x00\x00\x02\x02\x04\x01\xf4", string(s.stored(0, 0).Value))
	require.Equal(t, []string{`{"amount":5.00}`}, s.values("filter=amount<10"))

	require.Contains(t, s.post(200, "/schemas/price", "schema", price), "has it already")
	require.Contains(t, s.post(200, "/schemas/price", "schema", `{"doc":"Net.",`+price[1:]), "Register it")
	require.NotContains(t, s.with(Registry(s.c.cfg.Registry), ReadOnly()).get("/schemas"), "/register")
	require.Contains(t, s.post(409, "/register", "subject", "price", "schema", `"int"`), "TYPE_MISMATCH")
	require.Contains(t, s.post(422, "/register", "subject", "x", "type", "PROTOBUF", "schema", price), "line 1")
	require.Contains(t, s.post(400, "/register", "subject", "x", "schema", price, "references", "price"), "NAME=SUBJECT:VERSION")
	require.Contains(t, s.post(400, "/register", "schema", price), "subject is missing")
	s.with().post(404, "/register", "subject", "x", "schema", price)
}

func TestAProtobufRecordHasItsMessageAndLosesNoField(t *testing.T) {
	s, register := withRegistry(t)
	register("orders-value", "PROTOBUF", `syntax = "proto3"; package shop; message Event { map<string, string> labels = 1;
		message Created { int32 id = 1; } message Paid { int32 id = 1; } }`)
	const created, paid = "\x00\x00\x00\x00\x01\x04\x00\x00", "\x00\x00\x00\x00\x01\x04\x00\x02"
	send := func(status int, at, message, text string) string {
		return s.post(status, at+"/send", "value-format", "schema", "value-message", message, "value", text, "partition", "1")
	}
	s.shows("/topics/orders/send", "shop.Event.Created", "shop.Event.Paid")
	send(303, "/topics/orders", "shop.Event.Paid", `{"id":7}`)
	require.Equal(t, paid+"\x08\x07", string(s.stored(1, 0).Value))
	s.shows(recordLink("orders", 1, 0), "shop.Event.Paid", "means a shop.Event.Created")
	const shown = "{\n  \"id\": 7\n}"
	send(303, recordLink("orders", 1, 0), "shop.Event.Created", shown)
	require.Equal(t, created+"\x08\x07", string(s.stored(1, 1).Value))

	s.write(order(paid + "\x08\x07\x10\x01").To(0))
	at := recordLink("orders", 0, 0)
	s.shows(at, "field 2 of shop.Event.Paid")
	require.Contains(t, send(400, at, "shop.Event.Paid", `{"id":8}`), "an edit would lose field 2")
	send(303, at, "shop.Event.Paid", shown)
	require.Equal(t, paid+"\x08\x07\x10\x01", string(s.stored(1, 2).Value))
}
