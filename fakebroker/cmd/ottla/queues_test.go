package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// TestAQueueFromTheShell goes through the life of a share group. fakebroker/interop holds Apache Kafka's names against its tools.
func TestAQueueFromTheShell(t *testing.T) {
	startBroker(t)
	file := filepath.Join(t.TempDir(), "file")
	words := func(line string) []string { return strings.Fields(strings.ReplaceAll(line, "FILE", file)) }
	says := func(line, want string) { t.Helper(); require.Regexp(t, want, succeeds(t, words(line)...), line) }
	require.NoError(t, os.WriteFile(file, []byte("a\nb\nc\nd\n"), 0o644))
	says("topics create jobs", "jobs")
	says("produce jobs FILE", "jobs +0 +4")
	says("groups config q share.delivery.count.limit=3", "limit +3")
	says("groups config q", "share.auto.offset.reset +latest\n.*share.delivery.count.limit +3")
	says("kafka-share-groups --reset-offsets --group q --topic jobs --to-earliest --execute --export", "^jobs,0,0\n$")
	says("consume jobs --share-group q -n 1 --ack release", "^a\n$")
	says("kafka-console-share-consumer --topic jobs --group q --max-messages 2 --property print.delivery=true", "^Delivery:2\ta\nDelivery:1\tb\n$")
	says("kafka-console-share-consumer --topic jobs --group q --max-messages 1 --reject --property print.delivery=true", "^Delivery:1\tc\n$")
	says("groups describe", `q +Share +Empty +simple +\d+ +0 +1 +1 `)
	says("groups reset-offsets q --to-earliest --execute", "0 +4 +true")
	require.NoError(t, os.WriteFile(file, []byte("q,jobs,0,3\nother,jobs,0,1\n"), 0o644))
	says("kafka-share-groups --reset-offsets --all-groups --from-file FILE --execute", "q +jobs +0 +3\n")
	says("kafka-share-groups --describe --group q", "q +jobs +0 +3 +1\n")
	says("kafka-share-groups --state --list", "q +Empty\n")
	says("kafka-share-groups --list --state stable", "STATE\n$")
	require.Contains(t, fails(t, cli.ExitFailed, words("kafka-streams-groups --delete --group q")...), "is of type Share")
	says("groups delete q --yes", "q +Empty +0 +1 +true")
	for line, want := range map[string]string{
		"consume jobs --ack reject":                               "needs --share-group",
		"consume jobs --share-group q -o start":                   "share.auto.offset.reset=earliest",
		"consume jobs --share-group q -e":                         "a queue has no end",
		"kafka-share-groups --describe":                           "--group or --all-groups",
		"kafka-share-groups --group q":                            "--list",
		"kafka-streams-groups --delete-offsets --group q":         "name the topics",
		"kafka-console-share-consumer --topic jobs --formatter X": "Java class",
	} {
		require.Contains(t, fails(t, cli.ExitUsage, words(line)...), want)
	}
}

func TestConsumeSetsOnlyTheConfigsOfANewShareGroup(t *testing.T) {
	startBroker(t)
	file := filepath.Join(t.TempDir(), "file")
	run := func(line string) string {
		t.Helper()
		return succeeds(t, strings.Fields(strings.ReplaceAll(line, "FILE", file))...)
	}
	require.NoError(t, os.WriteFile(file, []byte("a\nb\n"), 0o644))
	run("topics create jobs")
	run("produce jobs FILE")
	run("kafka-share-groups --reset-offsets --group old --topic jobs --to-earliest --execute")
	before := run("groups config old")
	require.Regexp(t, "share.isolation.level +read_uncommitted", before)
	run("consume jobs --share-group old -n 1")
	run("kafka-console-share-consumer --topic jobs --group old --max-messages 1")
	require.Equal(t, before, run("groups config old"))

	run("consume jobs --share-group new -n 1")
	require.Regexp(t, "(?s)share.auto.offset.reset +earliest.*share.isolation.level +read_committed", run("groups config new"))
}
