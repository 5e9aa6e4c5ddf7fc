package registry

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/producer"
)

// languages are those of Confluent's clients. The program for JavaScript has the client of kafkajs, too.
var languages = []string{"python", "javascript", "golang"}

// peer runs one of the programs in peers.
func peer(t *testing.T, stdin string, args ...string) string {
	t.Helper()
	script := "peers/schemas.py"
	if args[2] == "evolved" {
		script = "peers/evolved.py"
	}
	cmd := exec.Command(os.Getenv("OTTLA_PYTHON"), append([]string{script}, args[1:]...)...)
	switch args[0] {
	case "golang":
		cmd = exec.Command("go", append([]string{"run", "-C", "peers/confluent", "."}, args[1:]...)...)
		cmd.Env = append(cmd.Environ(), "CGO_ENABLED=1") // only this client is C
	case "javascript":
		cmd = exec.Command("node", append([]string{"peers/schemas.mjs"}, args[1:]...)...)
	}
	var errs strings.Builder
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), &errs
	out, err := cmd.Output()
	require.NoError(t, err, "%v: %s", args, &errs)
	return string(out)
}

func TestEveryCallOfConfluentsClients(t *testing.T) {
	r := registry.Start(t, fakebroker.Start(t))
	for _, language := range languages {
		t.Log(peer(t, "", language, r.URL, "calls"))
	}
}

const (
	idHeader   = "__value_schema_id"
	orderAvro  = `{"type":"record","name":"Order","fields":[{"name":"id","type":"string"},{"name":"cents","type":"long"}]}`
	orderJSON  = `{"title":"Order","type":"object","properties":{"id":{"type":"string"},"cents":{"type":"integer"}},"additionalProperties":false}`
	orderProto = `syntax = "proto3"; package shop; message Order { string id = 1; int64 cents = 2; }`
)

// record is a line that the programs write and read.
type record struct {
	Topic   string            `json:"topic"`
	Value   []byte            `json:"value"`
	Headers map[string][]byte `json:"headers"`
}

// goWrites encodes a record in each format, with franz-go's client.
func goWrites(t *testing.T, cl *sr.Client) (out []record) {
	schema := avro.MustParse(orderAvro)
	inAvro, err := schema.Encode(map[string]any{"id": "from go", "cents": int64(1999)})
	require.NoError(t, err)
	inProto := inProtobuf("from go")
	for _, c := range []struct {
		kind  string
		as    sr.SchemaType
		text  string
		value []byte
		index []int
	}{{"avro", sr.TypeAvro, orderAvro, inAvro, nil}, {"json", sr.TypeJSON, orderJSON, []byte(`{"id":"from go","cents":1999}`), nil}, {"protobuf", sr.TypeProtobuf, orderProto, inProto, []int{0}}} {
		topic := "go-" + c.kind + "-payload"
		s, err := cl.CreateSchema(t.Context(), topic+"-value", sr.Schema{Schema: c.text, Type: c.as})
		require.NoError(t, err)
		head, err := new(sr.ConfluentHeader).AppendEncode(nil, s.ID, c.index)
		require.NoError(t, err)
		out = append(out, record{topic, append(head, c.value...), map[string][]byte{}})
		s, err = cl.LookupSchema(t.Context(), s.Subject, s.Schema)
		require.NoError(t, err)
		head, err = new(sr.ConfluentHeader).AppendEncodeGUID(nil, s.GUID, c.index)
		require.NoError(t, err)
		out = append(out, record{"go-" + c.kind + "-header", c.value, map[string][]byte{idHeader: head}})
	}
	return out
}

// Records that each client writes go through a topic, and every client reads those of all.
func TestClientsReadEachOthersRecords(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
	r := registry.Start(t, k)
	franz, err := sr.NewClient(sr.URLs(r.URL))
	require.NoError(t, err)
	all := goWrites(t, franz)
	for _, language := range languages {
		for line := range strings.Lines(peer(t, "", language, r.URL, "write", language)) {
			var one record
			require.NoError(t, json.Unmarshal([]byte(line), &one))
			all = append(all, one)
		}
	}
	require.Len(t, all, 4*6+2, "three formats in two ways from four clients; see schemas.mjs for kafkajs")

	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	for _, one := range all {
		var headers producer.Headers
		for name, value := range one.Headers {
			headers = append(headers, producer.Header{Key: name, Value: value})
		}
		_, err := p.Send(t.Context(), producer.Record{Topic: "orders", Key: []byte(one.Topic), Value: one.Value, Headers: headers})
		require.NoError(t, err)
	}
	c, err := consumer.New(cl, consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.UntilEnd())
	require.NoError(t, err)
	var read strings.Builder
	var want []string
	for got, err := range c.Records(t.Context()) {
		require.NoError(t, err)
		one := record{string(got.Key), got.Value, map[string][]byte{}}
		for _, h := range got.Headers {
			one.Headers[h.Key] = h.Value
		}
		line, err := json.Marshal(one)
		require.NoError(t, err)
		read.Write(append(line, '\n'))
		writer, _, _ := strings.Cut(one.Topic, "-")
		want = append(want, fmt.Sprintf("%s from %s 1999", one.Topic, writer))
		goReads(t, franz, one, writer)
	}
	require.Len(t, want, len(all))
	for _, language := range languages {
		require.Equal(t, want, strings.Split(strings.TrimSpace(peer(t, read.String(), language, r.URL, "read")), "\n"), language)
	}
}

// goReads decodes a record with the schema that it names.
func goReads(t *testing.T, cl *sr.Client, one record, writer string) {
	var header sr.ConfluentHeader
	id, guid, rest, err := header.DecodeIDOrGUID(slices.Concat(one.Headers[idHeader], one.Value))
	require.NoError(t, err)
	var s sr.SubjectSchema
	if guid != "" {
		s, err = cl.SchemaByGUID(t.Context(), guid)
	} else {
		s.Schema, err = cl.SchemaByID(t.Context(), id)
	}
	require.NoError(t, err)
	require.Contains(t, one.Topic, "-"+strings.ToLower(s.Type.String())+"-")
	switch s.Type {
	case sr.TypeAvro:
		var order map[string]any
		_, err = avro.MustParse(s.Schema.Schema).Decode(rest, &order)
		require.NoError(t, err)
		require.Equal(t, map[string]any{"id": "from " + writer, "cents": int64(1999)}, order)
	case sr.TypeJSON:
		require.JSONEq(t, `{"id":"from `+writer+`","cents":1999}`, string(rest))
	case sr.TypeProtobuf:
		index, rest, err := header.DecodeIndex(rest, 1)
		require.NoError(t, err)
		require.Equal(t, []int{0}, index)
		require.Contains(t, s.Schema.Schema, "int64 cents = 2;")
		// Protobuf allows any order of fields, and Go writes those of a dynamic message in a random one.
		want := inProtobuf("from " + writer)
		cents := 2 + len("from "+writer) // after the tag, length and text of the id
		require.Contains(t, [][]byte{want, slices.Concat(want[cents:], want[:cents])}, rest)
	}
}

func inProtobuf(id string) []byte {
	return binary.AppendUvarint(slices.Concat([]byte{1<<3 | 2, byte(len(id))}, []byte(id), []byte{2 << 3}), 1999)
}

func TestEveryCallOfFranzGo(t *testing.T) {
	r := registry.Start(t, fakebroker.Start(t))
	cl, err := sr.NewClient(sr.URLs(r.URL))
	require.NoError(t, err)
	ctx, first := t.Context(), sr.Schema{Schema: orderAvro}
	ok := func(err error) {
		t.Helper()
		require.NoError(t, err)
	}
	refused := func(code int, err error) {
		t.Helper()
		var answer *sr.ResponseError
		require.ErrorAs(t, err, &answer)
		require.Equal(t, code, answer.ErrorCode)
	}
	types, err := cl.SupportedTypes(ctx)
	ok(err)
	require.ElementsMatch(t, []sr.SchemaType{sr.TypeAvro, sr.TypeJSON, sr.TypeProtobuf}, types)
	s, err := cl.CreateSchema(ctx, "s", first)
	ok(err)
	id, err := cl.RegisterSchema(ctx, "s", first, -1, -1)
	ok(err)
	require.Equal(t, s.ID, id)
	text, err := cl.SchemaTextByID(ctx, id)
	ok(err)
	require.Equal(t, orderAvro, text)
	text, err = cl.SchemaTextByVersion(ctx, "s", 1)
	ok(err)
	require.Equal(t, orderAvro, text)
	found, err := cl.LookupSchema(ctx, "s", first)
	ok(err)
	require.Equal(t, 1, found.Version)
	names, err := cl.SubjectsByID(ctx, id)
	ok(err)
	require.Equal(t, []string{"s"}, names)
	_, err = cl.SchemaUsagesByID(ctx, id)
	ok(err)
	versions, err := cl.SubjectVersions(ctx, "s")
	ok(err)
	require.Equal(t, []int{1}, versions)
	list, err := cl.Schemas(ctx, "s")
	ok(err)
	require.Len(t, list, 1)
	all, err := cl.AllSchemas(ctx)
	ok(err)
	require.Len(t, all, 1)
	other, err := cl.CreateSchema(ctx, "bill", sr.Schema{Schema: `{"type":"record","name":"Bill","fields":[{"name":"o","type":"Order"}]}`,
		References: []sr.SchemaReference{{Name: "Order", Subject: "s", Version: 1}}})
	ok(err)
	by, err := cl.SchemaReferences(ctx, "s", 1)
	ok(err)
	require.Len(t, by, 1)
	require.Equal(t, other.ID, by[0].ID)

	wrong := sr.Schema{Schema: strings.Replace(orderAvro, `"long"`, `"string"`, 1)}
	check, err := cl.CheckCompatibility(ctx, "s", -1, wrong)
	ok(err)
	require.False(t, check.Is)
	_, err = cl.CreateSchema(ctx, "s", wrong)
	refused(40901, err)
	for _, set := range cl.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatFull}, "s") {
		ok(set.Err)
	}
	for _, now := range cl.Compatibility(ctx, "s", sr.GlobalSubject) {
		ok(now.Err)
		require.Contains(t, []sr.CompatibilityLevel{sr.CompatFull, sr.CompatBackward}, now.Level)
	}
	for _, reset := range cl.ResetCompatibility(ctx, "s") {
		ok(reset.Err)
	}
	for _, set := range cl.SetMode(ctx, sr.ModeReadOnly, "s") {
		ok(set.Err)
	}
	require.Equal(t, sr.ModeReadOnly, cl.Mode(ctx, "s")[0].Mode)
	for _, reset := range cl.ResetMode(ctx, "s") {
		ok(reset.Err)
	}
	refused(42206, cl.DeleteSchema(ctx, "s", 1, sr.SoftDelete))
	gone, err := cl.DeleteSubject(ctx, "bill", sr.SoftDelete)
	ok(err)
	require.Equal(t, []int{1}, gone)
	_, err = cl.DeleteSubject(ctx, "bill", sr.HardDelete)
	ok(err)
	ok(cl.DeleteSchema(ctx, "s", 1, sr.SoftDelete))
	names, err = cl.Subjects(sr.WithParams(ctx, sr.ShowDeleted))
	ok(err)
	require.True(t, slices.Contains(names, "s"))

	const blue = ":.blue:s"
	ok(cl.SetMode(ctx, sr.ModeImport, blue)[0].Err)
	_, err = cl.RegisterSchema(ctx, blue, wrong, 70, 7)
	ok(err)
	s, err = cl.SchemaByVersion(ctx, blue, 7)
	ok(err)
	ids, err := cl.SchemaIDsByGUID(ctx, s.GUID)
	ok(err)
	require.Equal(t, []sr.ContextID{{Context: ".blue", ID: 70}}, ids)
	names, err = cl.Contexts(ctx)
	ok(err)
	require.Equal(t, []string{".", ".blue"}, names)
	refused(42211, cl.DeleteContext(ctx, ".blue"))
	ok(cl.SetMode(ctx, sr.ModeImport, "moved")[0].Err)
	_, err = cl.CreateSchemaWithIDAndVersion(ctx, "moved", wrong, 80, 8)
	ok(err)
	places, err := cl.SchemaVersionsByID(ctx, 80)
	ok(err)
	require.Equal(t, []sr.SubjectVersion{{Subject: "moved", Version: 8}}, places)
}
