package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

func TestARecordCannotControlTheTerminal(t *testing.T) {
	const data, shown = "a\x1b[2J\u009b\u202e\rb", `a\x1b[2J\u009b\u202e\rb`
	k := startBroker(t, fakebroker.Topic("orders", 1), fakebroker.Topic("notes", 1))
	registerSchema(t, startRegistry(t), "notes-value", "AVRO", `"string"`)
	succeeds(t, "produce", "orders", "--input", "raw", "--key", data, "-H", data+"="+data, fileWith(t, data+"\n"))
	succeeds(t, "produce", "notes", "--value-schema", "latest", fileWith(t, `"\u009b\u202e"`))
	k.send(t, "notes", noon, "\x00\x00\x00\x00\x01\xff\x1b[2J")
	for _, group := range []string{"ours", "theirs"} {
		succeeds(t, "groups", "config", group, "share.auto.offset.reset=earliest")
	}
	for line, want := range map[string]string{
		`consume orders -e -f %k|%h|%s`:          shown + "|" + shown + "=" + shown + "|" + shown,
		"consume orders -e -o jsonl":             `"value":"a\u001b[2J\u009b\u202e\rb"`,
		"consume orders --share-group ours -n 1": shown + "\n",
		"consume notes -e --decode":              `"\u009b\u202e"` + "\n" + `\x00\x00\x00\x00\x01\xff\x1b[2J`,
		"consume notes -e --decode -o json":      `"value":"\u009b\u202e"`,
		"kafka-console-share-consumer --topic orders --group theirs --max-messages 1 " +
			"--property print.key=true --property print.headers=true": shown + ":" + shown + "\t" + shown + "\t" + shown,
	} {
		screen := onTerminal(t, strings.Fields(line)...)
		require.Contains(t, screen, want, line)
		require.False(t, strings.ContainsAny(screen, "\x1b\u009b\u202e\r"), "%s: %q", line, screen)
	}
	require.Equal(t, "\x1b[1m"+shown, onTerminal(t, "consume", "orders", "-e", "-f", `\x1b[1m%s`), "the user's own colours")
	require.Equal(t, data+"\n", succeeds(t, "consume", "orders", "-e"), "a pipe gets the bytes")
}

func TestAnExportedGroupIsNoFormulaAndReadsBack(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1))
	k.send(t, "orders", noon, "a", "b")
	reset := []string{"kafka-share-groups", "--reset-offsets", "--export",
		"--group", "=1+1", "--group", "'=1+1", "--group", "a;@b", "--group", "# c"}
	file := succeeds(t, append(reset, "--topic", "orders", "--to-latest")...)
	require.ElementsMatch(t, []string{"'=1+1,orders,0,2", "''=1+1,orders,0,2", `"a;@b",orders,0,2`, `"# c",orders,0,2`},
		strings.Split(strings.TrimSpace(file), "\n"))
	require.Equal(t, file, succeeds(t, append(reset, "--from-file", fileWith(t, file))...))
}
