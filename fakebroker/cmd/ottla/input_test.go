package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestNumbersInFlagsAreDecimal(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1))
	k.send(t, "orders", noon, strings.Split("abcdefghijkl", "")...)
	reset := []string{"groups", "reset-offsets", "billing", "--topic", "orders", "-o", "jsonl"}
	for typed, want := range map[string]int{"010": 10, "08": 8, "00000000000000000011": 11, " 7 ": 7, "0xb": 11} {
		require.Contains(t, succeeds(t, append(reset, "--to-offset", typed)...), fmt.Sprintf(`"new_offset":%d,`, want), typed)
	}
	require.Equal(t, "abcdefghij", succeeds(t, "consume", "orders", "-o", "Earliest", "-n", "010", "-f", "%s"))
	require.Contains(t, succeeds(t, "topics", "create", "ten", "-p", "010", "-o", "jsonl"), `"partitions":10,`)
	require.Contains(t, succeeds(t, "quotas", "set", "--user", "ann", "producer_byte_rate=1,000,000"), " 1000000\n")
	require.Contains(t, succeeds(t, "client-metrics", "set", "all", "--metrics", "*", "--interval", "PT2M"), " 2m0s ")
	require.Contains(t, fails(t, cli.ExitUsage, "topics", "create", "x", "-p", "1,5"), "only between thousands")
	require.Contains(t, fails(t, cli.ExitUsage, "consume", "orders", "-p", "3000000000"), "out of range")
}

func TestTimesInFlagsMeanWhatWasTyped(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1))
	k.send(t, "orders", noon, "a", "b", "c", "d")
	reset := []string{"groups", "reset-offsets", "billing", "--topic", "orders", "-o", "jsonl"}
	for _, at := range []string{"1700000120", "1700000120000", "1700000120000000", "20231114221520",
		"2023-11-15T00:15:20+0200", "2023-11-15T00:15:20+02", "2023-11-14T22:15Z"} {
		require.Contains(t, succeeds(t, append(reset, "--to-datetime", at)...), `"new_offset":2,`, at)
		require.Equal(t, "c\nd\n", succeeds(t, "consume", "orders", "-e", "-o", "@"+at), at)
	}
	for _, flag := range [][]string{{"--to-datetime", "20231115"}, {"--to-datetime", "-1h"}, {"--by-duration", "7d"}} {
		require.Contains(t, succeeds(t, append(reset, flag...)...), `"new_offset":4,`, flag)
	}
	require.Contains(t, fails(t, cli.ExitUsage, append(reset, "--to-datetime", "-3600")...), "add a unit")
	require.Contains(t, fails(t, cli.ExitUsage, "consume", "orders", "-o", "@3600"), "gives no year")
}
