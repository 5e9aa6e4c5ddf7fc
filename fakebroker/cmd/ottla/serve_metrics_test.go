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
	requireHostGuard(t, url)
	s.terminate(t)
	require.Contains(t, fails(t, cli.ExitUsage, "serve", "--metrics", "9404"), "expected HOST:PORT")
}

// requireHostGuard checks that a page of another site cannot read url, and that a container still can.
func requireHostGuard(t *testing.T, url string) {
	for agent, want := range map[string]int{"Mozilla/5.0": http.StatusForbidden, "Prometheus/3.0": http.StatusOK} {
		q, err := http.NewRequest("GET", url, nil)
		require.NoError(t, err)
		q.Host = "other.test:8081"
		q.Header.Set("User-Agent", agent)
		resp, err := http.DefaultClient.Do(q)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, want, resp.StatusCode, agent)
	}
}
