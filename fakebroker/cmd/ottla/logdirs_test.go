package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestLogDirsAreShownAndPartitionsMoved(t *testing.T) {
	startBroker(t, fakebroker.AddLogDir("/disk2"), fakebroker.Topic("orders", 3))
	out := succeeds(t, "log-dirs", "describe", "-o", "jsonl")
	require.Contains(t, out, `{"broker":1,"log_dir":"/disk2","usable_bytes":null,"total_bytes":null,"topic":"orders","partition":1,"bytes":0,"moving":false,"offset_lag":0}`)
	require.Contains(t, out, `"log_dir":"/kafka-logs"`)
	_, _, errs := command(t, "log-dirs", "move", "orders:0,2", "--to", "/disk2", "--broker-id", "1")
	require.Contains(t, errs, "nothing was moved: add --execute")
	require.Equal(t, "TOPIC   PARTITION  LOG-DIR\norders  0          /disk2\norders  2          /disk2\n",
		succeeds(t, "log-dirs", "move", "orders:0,2", "--to", "/disk2", "--broker-id", "1", "--execute"))
	for _, c := range []struct {
		args []string
		code int
		say  string
	}{
		{[]string{"move", "orders", "--to", "/disk2", "--broker-id", "1"}, cli.ExitUsage, "expected NAME:P,P..., such as orders:0"},
		{[]string{"move", "orders:1", "--to", "/x", "--broker-id", "1", "--execute"}, cli.ExitFailed, "broker 1 has no log dir /x"},
		{[]string{"describe", "--broker-id", "7"}, cli.ExitFailed, "7"},
	} {
		code, _, errs := command(t, append([]string{"log-dirs"}, c.args...)...)
		require.Equal(t, c.code, code, errs)
		require.Contains(t, errs, c.say)
	}
}
