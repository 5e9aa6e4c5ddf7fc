package main

import (
	"encoding/json"
	"fmt"
	"io/fs"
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

// terminal is a stream that says it is a terminal.
type terminal struct {
	said
	fs.FileInfo
}

func (s *terminal) Stat() (fs.FileInfo, error) { return s, nil }
func (*terminal) Mode() fs.FileMode            { return fs.ModeDevice | fs.ModeCharDevice }

// onTerminal runs a command line and returns all that it shows.
func onTerminal(t *testing.T, args ...string) string {
	var screen terminal
	run(t.Context(), args, cli.Streams{In: strings.NewReader(""), Out: &screen, Err: &screen})
	return screen.String()
}

func TestANameCannotControlTheTerminal(t *testing.T) {
	const group, shown = "bill\x1b[2J\u009b\u202eing", `bill\x1b[2J\u009b\u202eing`
	k := startBroker(t, fakebroker.Topic("orders", 1))
	k.send(t, "orders", noon, "\x1b[31mred")
	k.commit(t, group, "orders", 0)
	k.join(t, group, "one", "orders", 0)
	for _, args := range [][]string{
		{"groups", "list"},
		{"groups", "describe", group + "s"},
		{"groups", "delete", group, "--yes"},
		{"groups", "reset-offsets", group, "--to-earliest", "--execute"},
		{"kafka-share-groups", "--describe", "--group", group},
		{"kafka-configs", "--alter", "--user", group, "--add-config", "producer_byte_rate=1"},
		{"groups", "list", "--" + group},
	} {
		screen := onTerminal(t, args...)
		require.Contains(t, screen, shown, args)
		require.False(t, strings.ContainsAny(screen, "\x1b\u009b\u202e"), "%q: %q", args, screen)
	}
	var listed []struct{ Group string }
	require.NoError(t, json.Unmarshal([]byte(onTerminal(t, "groups", "list", "-o", "json")), &listed))
	require.Equal(t, group, listed[0].Group, "JSON loses nothing")
	require.Equal(t, "\x1b[31mred\n", onTerminal(t, "consume", "orders", "-e"), "record data is not a name")
}

func TestEscapingKeepsACharacterThatTwoWritesSplit(t *testing.T) {
	const line = "größe\t€ 😀\n"
	for i := range len(line) {
		var out strings.Builder
		w := cli.Streams{Err: &out}.Escaped().Err
		fmt.Fprint(w, line[:i])
		fmt.Fprint(w, line[i:])
		require.Equal(t, line, out.String())
	}
}
