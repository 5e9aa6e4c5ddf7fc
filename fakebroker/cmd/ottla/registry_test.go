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
