package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// startRegistry runs 'ottla registry serve' in this process, for the commands of a test.
func startRegistry(t *testing.T) (url string) {
	url = startSite(t, "registry", "serve")
	t.Setenv("SCHEMA_REGISTRY_URL", url)
	return url
}

// startSite runs a command that serves HTTP, and returns the address that it prints.
func startSite(t *testing.T, args ...string) (url string) {
	ctx, cancel := context.WithCancel(t.Context())
	out, in := io.Pipe()
	ended := make(chan int, 1)
	go func() {
		ended <- run(ctx, append(args, "--port", "0"), cli.Streams{In: nil, Out: in, Err: io.Discard})
		in.Close()
	}()
	t.Cleanup(func() {
		cancel()
		require.Equal(t, cli.ExitOK, <-ended)
	})
	line := make([]byte, 100)
	n, err := out.Read(line)
	require.NoError(t, err)
	url, ok := strings.CutPrefix(strings.TrimSpace(string(line[:n])), "ready "+args[0]+"=")
	require.True(t, ok, string(line[:n]))
	return url
}

func TestRegistryChecksSchemas(t *testing.T) {
	startBroker(t)
	url := startRegistry(t)
	res, err := http.Post(url+"/subjects/orders-value/versions", "application/json", strings.NewReader(`{"schema":"{\"type\":\"record\",\"name\":\"Order\",\"fields\":[]}"}`))
	require.NoError(t, err)
	res.Body.Close()
	require.Equal(t, "SUBJECT       VERSION  ID  TYPE\norders-value  1        1   AVRO\n", succeeds(t, "registry", "subjects"))
	require.Contains(t, succeeds(t, "registry", "schema", "orders-value"), "\n  \"name\": \"Order\",\n")
	require.Contains(t, fails(t, cli.ExitFailed, "registry", "schema", "order"), "Subject 'order' not found")

	file := filepath.Join(t.TempDir(), "orders-value.avsc")
	write := func(fields string) {
		require.NoError(t, os.WriteFile(file, []byte(`{"type":"record","name":"Order","fields":[`+fields+`]}`), 0o644))
	}
	write(`{"name":"currency","type":"string","default":"EUR"}`)
	require.Contains(t, succeeds(t, "registry", "check", file), "ok ")
	write(`{"name":"currency","type":"string"}`)
	code, out, _ := typed(t, "", "registry", "check", file)
	require.Equal(t, cli.ExitFailed, code)
	require.Contains(t, out, "accepted: add a default to 'currency'")
}

func TestNoRegistryEndsWithThreeAndSaysWhatToDo(t *testing.T) {
	require.Contains(t, fails(t, cli.ExitConnect, "registry", "subjects", "-r", "http://ann:secret@127.0.0.1:1"), "is it running?")
}

// One file, as Confluent Cloud hands it out, serves the commands for the cluster and those for the registry.
func TestRegistryCommandsReadTheProperties(t *testing.T) {
	startBroker(t)
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if user, password, _ := q.BasicAuth(); user != "ann" || password != "sesame" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		io.WriteString(w, `[{"subject":"orders-value","version":2,"id":7,"schema":"\"int\""}]`)
	}))
	defer site.Close()
	t.Setenv("SCHEMA_REGISTRY_URL", "")
	file := filepath.Join(t.TempDir(), "cloud.properties")
	require.NoError(t, os.WriteFile(file, []byte("session.timeout.ms=45000\nschema.registry.url="+site.URL+
		"\nbasic.auth.credentials.source=USER_INFO\nbasic.auth.user.info=ann:sesame\n"), 0o600))
	succeeds(t, "topics", "list", "--command-config", file)
	require.Contains(t, succeeds(t, "registry", "subjects", "--command-config", file), "orders-value  2        7   AVRO")
	refused := fails(t, cli.ExitFailed, "registry", "subjects", "--command-config", file, "-X", "basic.auth.user.info=ann:barley")
	require.Contains(t, refused, "401 Unauthorized; check the credentials")
	require.NotContains(t, refused, "barley")
	require.Contains(t, fails(t, cli.ExitUsage, "registry", "subjects", "-r", "nowhere"), `--registry "nowhere" is no URL`)
}

func TestSchemasAreRegisteredAndDeleted(t *testing.T) {
	startBroker(t)
	url := startRegistry(t)
	t.Chdir(t.TempDir())
	save := func(name, content string) string {
		require.NoError(t, os.WriteFile(name, []byte(content), 0o644))
		return name
	}
	const sale = "// Für die Kasse\r\n" + `{"type":"record","name":"Sale","doc":"ü","fields":[]}` + "\r\n"
	utf16 := "\xff\xfe"
	for _, r := range sale {
		utf16 += string([]byte{byte(r), 0})
	}
	for name, content := range map[string]string{"sales.avsc": sale, "sales.AVSC": "\ufeff" + sale, "sales.avro": utf16,
		"sales.json": sale[strings.Index(sale, "{"):]} {
		require.Contains(t, succeeds(t, "registry", "register", save(name, content), "-o", "jsonl"), `"subject":"sales","version":1,"id":1,"type":"AVRO"`)
	}
	require.Contains(t, succeeds(t, "registry", "schema", "sales"), `"ü"`)
	for content, want := range map[string]string{strings.ReplaceAll(sale, "ü", "\xfc"): "line 1 is not UTF-8", " \n": "is empty",
		"Obj\x01\x04\x16avro.schema\x00": "Avro data file", `"int"`: "TYPE_MISMATCH"} {
		require.Contains(t, fails(t, cli.ExitFailed, "registry", "register", save("sales.avro", content)), want)
	}

	succeeds(t, "registry", "register", save("orders-value.json", `{"type":"integer"}`))
	code, out, _ := typed(t, "", "registry", "check", save("orders-value.schema.json", `{"type":"string"}`))
	require.Equal(t, cli.ExitFailed, code)
	require.Contains(t, out, "REFUSED orders-value.schema.json: orders-value\n")
	require.Contains(t, succeeds(t, "registry", "check", save("order-value.json", `{"type":"string"}`)), "nothing was compared")
	code, _, _ = typed(t, "", "registry", "check", "--existing", "order-value.json")
	require.Equal(t, cli.ExitFailed, code)
	code, out, _ = typed(t, `{"type":"number"}`, "registry", "register", "-", "-s", "orders-value", "--type", "JSON", "-o", "jsonl")
	require.Equal(t, cli.ExitOK, code)
	require.Contains(t, out, `"version":2`)

	r, err := serde.NewRegistry(serde.URL(url))
	require.NoError(t, err)
	defer r.Close()
	require.NoError(t, r.Request(t.Context(), "PUT", "/config/short", map[string]string{"alias": "orders-value"}, nil))
	require.Contains(t, fails(t, cli.ExitFailed, "registry", "delete", "short", "--permanent", "--yes"),
		`would delete the schemas of "orders-value"`)

	_, out, hint := typed(t, "", "registry", "delete", "orders-value")
	require.Equal(t, 3, strings.Count(out, "\n"))
	require.Contains(t, hint, "add --yes")
	fails(t, cli.ExitUsage, "registry", "delete", "orders-value", "", "--yes")
	require.Contains(t, fails(t, cli.ExitFailed, "registry", "delete", "orders-value", "3", "--yes"), "it has [1 2]")
	require.Contains(t, succeeds(t, "registry", "delete", "orders-value", "latest", "--yes", "-o", "jsonl"), `"version":2,`)
	require.Contains(t, succeeds(t, "registry", "schema", "orders-value"), "integer")
	require.Contains(t, succeeds(t, "registry", "delete", "orders-value", "2", "--permanent", "--yes", "-o", "jsonl"), `"version":2,`)
	succeeds(t, "registry", "delete", "orders-value", "--permanent", "--yes")
	require.Contains(t, fails(t, cli.ExitFailed, "registry", "delete", "orders-value", "--permanent"), "not found")
}
