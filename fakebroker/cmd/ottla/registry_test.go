package main

import (
	"context"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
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
	go func() { ended <- run(ctx, append(args, "--port", "0"), streams{nil, in, io.Discard}); in.Close() }()
	t.Cleanup(func() {
		cancel()
		require.Equal(t, exitOK, <-ended)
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
	require.Contains(t, fails(t, exitFailed, "registry", "schema", "order"), "Subject 'order' not found")

	file := filepath.Join(t.TempDir(), "orders-value.avsc")
	write := func(fields string) {
		require.NoError(t, os.WriteFile(file, []byte(`{"type":"record","name":"Order","fields":[`+fields+`]}`), 0o644))
	}
	write(`{"name":"currency","type":"string","default":"EUR"}`)
	require.Contains(t, succeeds(t, "registry", "check", file), "ok ")
	write(`{"name":"currency","type":"string"}`)
	code, out, _ := typed(t, "", "registry", "check", file)
	require.Equal(t, exitFailed, code)
	require.Contains(t, out, "accepted: add a default to 'currency'")
}

func TestNoRegistryEndsWithThreeAndSaysWhatToDo(t *testing.T) {
	require.Contains(t, fails(t, exitConnect, "registry", "subjects", "-r", "http://ann:secret@127.0.0.1:1"), "is it running?")
}
