package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func registerSchema(t *testing.T, url, subject, kind, schema string) {
	t.Helper()
	body := cli.JSON(map[string]string{"schemaType": kind, "schema": schema})
	res, err := http.Post(url+"/subjects/"+subject+"/versions", "application/json", bytes.NewReader(body))
	require.NoError(t, err)
	defer res.Body.Close()
	require.Equal(t, http.StatusOK, res.StatusCode)
}

func TestRecordsGoThroughARegistry(t *testing.T) {
	k := startBroker(t)
	url := startRegistry(t)
	const order = `{"id":7,"item":"book"}`
	for i, c := range []struct{ topic, kind, schema, payload string }{
		{"avro", "AVRO",
			`{"type":"record","name":"Order","fields":[{"name":"id","type":"int"},{"name":"item","type":"string"}]}`,
			"\x0e\x08book"},
		{"proto", "PROTOBUF",
			`syntax = "proto3"; message Order { int32 id = 1; string item = 2; } message Note { string text = 1; }`,
			"\x00\x08\x07\x12\x04book"},
		{"json", "JSON", `{"type":"object","properties":{"id":{"type":"integer"}}}`, order},
	} {
		succeeds(t, "topics", "create", c.topic+":1", c.topic+"-copy:1")
		registerSchema(t, url, c.topic+"-value", c.kind, c.schema)
		succeeds(t, "produce", c.topic, "--value-schema", "latest", fileWith(t, order+"\n\n"))
		want := []string{"<nil>=\x00\x00\x00\x00" + string(rune(i+1)) + c.payload}
		require.Equal(t, want, k.stored(t, c.topic, 0))
		require.Equal(t, order+"\n", succeeds(t, "consume", c.topic, "-e", "--decode"))
		require.Equal(t, want[0][len("<nil>="):]+"\n", succeeds(t, "consume", c.topic, "-e"),
			"the variable alone decodes nothing")

		decoded := succeeds(t, "consume", c.topic, "-e", "-r", url, "-o", "json")
		require.Contains(t, decoded, `"value":`+order+`,"value_schema":"`+c.topic+"-value 1, ")
		again := []string{"produce", c.topic + "-copy", "--input", "json", fileWith(t, decoded)}
		require.Contains(t, fails(t, cli.ExitFailed, again...), "add --value-schema")
		succeeds(t, append(again, "--value-schema", c.topic+"-value:1")...)
		require.Contains(t, fails(t, cli.ExitFailed, "produce", c.topic+"-copy", "--value-schema-id", fmt.Sprint(i+1),
			fileWith(t, order+"\n"+`{"id":"seven","item":""}`)), ":2: value: ")
		require.Equal(t, want, k.stored(t, c.topic+"-copy", 0))
	}

	registerSchema(t, url, "proto-key", "AVRO", `"string"`)
	succeeds(t, "produce", "proto", "--key-schema", "1", "--value-message", "Note", "--input", "jsonl",
		fileWith(t, `{"key":"k","value":{"text":"hi"}}`+"\n"+`{"key":"k","value":null}`))
	const key = "\x00\x00\x00\x00\x04\x02k="
	require.Equal(t, []string{key + "\x00\x00\x00\x00\x02\x02\x02\x0a\x02hi", key + "<nil>"}, k.stored(t, "proto", 1))
	require.Equal(t, `"k"={"text":"hi"}`+"\n"+`"k"=`+"\n",
		succeeds(t, "consume", "proto", "-e", "-o", "1", "--decode", "-K="))
	require.Equal(t, key+`{"text":"hi"}`+"\n",
		succeeds(t, "consume", "proto", "-n", "1", "-o", "1", "--decode=value", "-K="))
	require.Contains(t, onTerminal(t, "consume", "avro", "-e"), "add --decode")

	k.send(t, "json", noon, "\x00\x00\x00\x00\x03"+`{"id": null}`)
	code, out, errs := typed(t, "", "consume", "json", "-e", "--decode")
	require.Zero(t, code)
	require.Equal(t, order+"\n"+`{"id":null}`+"\n", out)
	require.Contains(t, errs, "offset 1: the value is printed, but violates its schema: at '/id': got null")

	k.send(t, "avro", noon, "\x00\x00\x00\x00\x63?", "\x00\x00\x00\x00\x01\xff", "plain")
	code, out, errs = typed(t, "", "consume", "avro", "-e", "--decode")
	require.Equal(t, cli.ExitFailed, code)
	require.Equal(t, order+"\n\x00\x00\x00\x00\x63?\n\x00\x00\x00\x00\x01\xff\nplain\n", out, "bad records hide no others")
	require.Regexp(t, `(?s)offset 1: .*schema 99.*offset 2: .*do not fit.*2 of the keys and values`, errs)
	require.Contains(t, fails(t, cli.ExitFailed, "produce", "avro-copy", "--value-schema", "latest"), "avro-copy-value")
	require.Contains(t, refused(t, order, "produce avro -r %s", url), "--value-schema")
	require.Contains(t, fails(t, cli.ExitUsage, "produce", "avro", "--key-schema", "latest"), "lines have no key")
}

func TestAGroupCommitsNothingThatTheRegistryKeptFromBeingPrinted(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1))
	k.send(t, "orders", noon, "\x00\x00\x00\x00\x01\x0e")
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if user, password, _ := q.BasicAuth(); user != "ann" || password != "sesame" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		if strings.HasSuffix(q.URL.Path, "/ids/1") {
			io.WriteString(w, `{"schema":"\"int\""}`)
		}
	}))
	defer site.Close()
	t.Setenv("SCHEMA_REGISTRY_URL", "")
	file := fileWith(t, "schema.registry.url="+site.URL+
		"\nbasic.auth.credentials.source=USER_INFO\nbasic.auth.user.info=ann:sesame\n")
	consume := []string{"consume", "orders", "-e", "-g", "billing", "--decode", "--command-config", file}
	require.Contains(t, fails(t, cli.ExitFailed, append(consume, "-X", "basic.auth.user.info=ann:barley")...), "401")
	require.Equal(t, "7\n", succeeds(t, consume...))
}

func TestAGroupCommitsNothingThatASignalKeptFromBeingPrinted(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1))
	k.send(t, "orders", noon, "\x00\x00\x00\x00\x01\x0e")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if !strings.HasSuffix(q.URL.Path, "/ids/1") {
			return
		}
		if ctx.Err() == nil {
			interrupt()
			panic(http.ErrAbortHandler)
		}
		io.WriteString(w, `{"schema":"\"int\""}`)
	}))
	defer site.Close()
	consume := []string{"consume", "orders", "-e", "-g", "billing", "--decode", "-r", site.URL}
	silent := cli.Streams{In: strings.NewReader(""), Out: io.Discard, Err: io.Discard}
	require.Equal(t, cli.ExitInterrupted, run(ctx, consume, silent))
	require.Equal(t, "7\n", succeeds(t, consume...))
}
