package main

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestServeHasMetricsForPrometheus(t *testing.T) {
	s := startServe(t, "--topic", "orders:3", "--metrics", "127.0.0.1:0")
	url, ok := strings.CutPrefix(s.more, "metrics=")
	require.True(t, ok, s.more)
	resp, err := http.Get(url)
	require.NoError(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, resp.StatusCode)
	require.Contains(t, resp.Header.Get("Content-Type"), "version=0.0.4")
	require.Contains(t, string(text), "\nkafka_topic_partitions{topic=\"orders\"} 3\n")
	s.terminate(t)
	require.Contains(t, fails(t, cli.ExitUsage, "serve", "--metrics", "9404"), "expected HOST:PORT")
}
