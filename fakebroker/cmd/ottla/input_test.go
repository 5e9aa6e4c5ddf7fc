package main

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestNumbersInFlagsAreDecimal(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1))
	k.send(t, "orders", noon, strings.Split("abcdefghijkl", "")...)
	reset := []string{"groups", "reset-offsets", "billing", "--topic", "orders", "-o", "jsonl"}
	for typed, want := range map[string]int{"010": 10, "08": 8, "00000000000000000011": 11, " 7 ": 7, "0xb": 11} {
		require.Contains(t, succeeds(t, append(reset, "--to-offset", typed)...),
			fmt.Sprintf(`"new_offset":%d,`, want), typed)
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
	wiretest.Log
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
	require.Equal(t, `\x1b[31mred`+"\n", onTerminal(t, "consume", "orders", "-e"))
}

func TestALineEndInANameDoesNotBreakAnError(t *testing.T) {
	const name, shown = "bill\nottla: ing", `bill\nottla: ing`
	k := startBroker(t, fakebroker.Topic("orders", 1))
	k.commit(t, name, "orders", 0)
	k.join(t, name, "one", "orders", 0)
	for _, args := range [][]string{
		{"groups", "delete", name, "--yes"},
		{"groups", "reset-offsets", name, "--to-earliest", "--execute"},
		{"topics", "describe", name},
		{"users", "delete", name},
	} {
		screen := onTerminal(t, args...)
		require.Contains(t, screen, shown, args)
		require.NotContains(t, screen, name, args)
	}
	// These names come from the cluster, not from the command line.
	err := cli.JoinErrors([]error{
		&admin.Error{Op: "delete group", What: name, Code: errcode.NonEmptyGroup, Message: name},
		fmt.Errorf("member %s: %w\nottla: advice", "m", fmt.Errorf("client %s: %w", name, fs.ErrClosed))})
	require.Equal(t, "delete group "+shown+": NON_EMPTY_GROUP: "+shown+"\nottla: member m: client "+shown+
		": file already closed\nottla: advice", cli.ErrorText(err, []string{"-k", "\n"}))
}

func TestTooManyPartitionsAreRefusedWithTheNumber(t *testing.T) {
	startBroker(t, fakebroker.Topic("orders", 1))
	for _, line := range []string{"create big:10000", "create a b:1,000,000", "ensure big:20000",
		"alter orders -p 10002"} {
		errs := fails(t, cli.ExitFailed, strings.Fields("topics "+line)...)
		require.Equal(t, 1, strings.Count(errs, "at most 10,000 partitions"), errs)
	}
	succeeds(t, "topics", "create", "big:9999", "--dry-run")
	succeeds(t, "topics", "alter", "orders", "-p", "10001", "--dry-run")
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

// savedForms returns a text as editors and shells save it.
func savedForms(clean string) map[string]string {
	crlf := strings.ReplaceAll(clean, "\n", "\r\n")
	encode := func(order binary.AppendByteOrder, s string) string {
		var b []byte
		for _, unit := range utf16.Encode([]rune(s)) {
			b = order.AppendUint16(b, unit)
		}
		return string(b)
	}
	return map[string]string{
		"clean":                 clean,
		"CRLF":                  crlf,
		"CR":                    strings.ReplaceAll(clean, "\n", "\r"),
		"no last line end":      strings.TrimSuffix(clean, "\n"),
		"mark":                  "\ufeff" + crlf,
		"marks of joined files": "\ufeff" + strings.ReplaceAll(strings.TrimSuffix(clean, "\n"), "\n", "\n\ufeff"),
		"UTF-16":                encode(binary.LittleEndian, "\ufeff"+crlf),
		"UTF-16, big-endian":    encode(binary.BigEndian, "\ufeff"+clean),
	}
}

func fileWith(t *testing.T, content string) string {
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
	return file
}

func TestTheOffsetsFileIsReadAsPeopleSaveIt(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 2))
	k.send(t, "orders", noon, strings.Split("abcdefghijkl", "")...)
	reset := func(content string) []string {
		return []string{"kafka-share-groups", "--reset-offsets", "--group", "billing", "--dry-run", "--export",
			"--from-file", fileWith(t, content)}
	}
	forms := savedForms("billing,orders,0,10\nbilling,orders,1,0\n")
	maps.Copy(forms, map[string]string{
		"blanks":          " billing , orders , 0 , 10 \n\n\tbilling,orders,1,0\n \n",
		"comments":        "# from Monday\nbilling,orders,0,010\n#\nbilling,orders,1,0\n",
		"header":          "GROUP,Topic,Partition,NEW-OFFSET\nbilling,orders,0,10\nbilling,orders,1,0\n",
		"spreadsheet":     "sep=;\n\"billing\";\"orders\";0;10;;\n;;;\nbilling;orders;1;0;;\n",
		"tabs":            "billing\torders\t0\t10\nbilling\torders\t1\t0\n",
		"floats":          "orders,0.0,10.0\norders,1.0,0.0\n",
		"no group":        "orders,0,10\norders,1,0\n",
		"rpk":             "orders 0 10\norders  1 0\n",
		"other order":     "Offset;Topic;Partition\n10;orders;0\n0;orders;1\n",
		"one more column": "group,topic,partition,offset,lag\nbilling,orders,0,10,2\n,,,,\nbilling,orders,1,0,0\n",
		"empty column":    "\tTOPIC\tpartition\tOffset\n\t\t\t\n\torders\t0\t10\n\torders\t1\t0\n",
		"empty first row": ";;\norders;0;10\norders;1;0\n",
		"wide title":      "Offsets, as of Monday;by Ann;draft\n;;\ntopic;partition;offset\norders;0;10\norders;1;0\n",
		"title":           "Offsets of billing\nExported,Monday\n\ntopic,partition,offset\norders,0,10\norders,1,0\n",
		"dated title":     "\"Black Friday\" offsets\nAs of January 5, 2027\nSaved 5 January 2027\nOffsets as of Jan 5 2027\nBackup,2027\ntopic,partition,offset\norders,0,10\norders,1,0\n",
		"repeated row":    "orders,0,10\norders,1,0\norders,0,10\n",
	})
	for form, content := range forms {
		code, out, errs := typed(t, "", reset(content)...)
		require.Equal(t, []any{0, "orders,0,10\norders,1,0\n", ""}, []any{code, out, errs}, form)
	}
	_, _, errs := typed(t, "", reset("Billing,orders,1,0\nbilling,orders,0,99\n")...)
	require.Contains(t, errs, `skipped 1 row of group "Billing"`)
	require.Contains(t, errs, "it moves to 12, not to 99")
	for content, want := range map[string]string{
		"orders,0,1\n\norders,0,2\n":                            ":3: orders-0 has the offset 2 here, and 1",
		"topic,partition,offset,end-offset\norders,1,0,5\n":     `:1: the column "end-offset" is unknown: expected the header`,
		"Topic,Partition,Committed,New offset\norders,0,3,10\n": `:1: both "Committed" and "New offset" may be`,
		"Offsets\ntopic,partition,lag\norders,0,3\n":            ":2: no column has the offsets",
		"Topic,Partition,Start offset\norders,0,10\n":           `:1: the column "Start offset" is unknown`,
		"orders,0,x\ntopic,partition,offset\norders,1,0\n":      ":1: the line may hold offsets",
		"o\x00,\x000\x00":                          "line 1 has a NUL byte",
		"topic,offset,partition\norders,1,200,0\n": ":2: the row has 4 columns, and the header has 3",
		strings.Repeat(",", 100_000):               ":1: the line has 100000 bytes",
		"orders,0\norders,1,0\n":                   ":1: the row has 2 columns",
		"orders,,0,1\n":                            `:1: expected [GROUP,]TOPIC,PARTITION,OFFSET: "" is not the name of a topic`,
		"Offsets\norders,0,1\n":                    "A title needs that header below it",
		"Billing,orders,0,1\n":                     `no offsets of group "billing", but of others, such as "Billing"`,
		"orders;0;1.234\n":                         `"1.234" is not a whole number`,
		"orders,0\n":                               "the row has 2 columns",
		"z\xfcrich,orders,0,1\n":                   "not UTF-8",
		"":                                         "no offsets of group billing",
	} {
		require.Contains(t, fails(t, cli.ExitUsage, reset(content)...), want)
	}
}

func TestAPasswordIsReadAsPeopleSaveIt(t *testing.T) {
	k := startBroker(t, fakebroker.User("admin", "secret"))
	login := func(user, password string) []string {
		return []string{"-b", k.Addrs()[0], "-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=SCRAM-SHA-256",
			"-X", fmt.Sprintf(`sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required `+
				`username="%s" password="%s";`, user, password)}
	}
	forms := savedForms("open sesame\n")
	for user, form := range map[string]string{"ann": "mark", "bob": "UTF-16"} {
		code, _, errs := typed(t, forms[form], append([]string{"users", "set", user}, login("admin", "secret")...)...)
		require.Zero(t, code, errs)
		succeeds(t, append([]string{"topics", "list"}, login(user, "open sesame")...)...)
	}
	for input, want := range map[string]string{forms["UTF-16"][2:]: "line 1 has a NUL byte", "s\xe9same\n": "line 1 is not UTF-8"} {
		code, _, errs := typed(t, input, append([]string{"users", "set", "cyd"}, login("admin", "secret")...)...)
		require.Equal(t, cli.ExitUsage, code)
		require.Contains(t, errs, want)
	}
}

func TestDoctorTakesAGroupWithAComma(t *testing.T) {
	startBroker(t)
	out := succeeds(t, "doctor", "-g", "billing,eu")
	require.Equal(t, 1, strings.Count(out, "permission"), out)
	require.Contains(t, out, "billing,eu")
}

func TestEachCommandWarnsOnceOfIgnoredProperties(t *testing.T) {
	startBroker(t, fakebroker.Topic("orders", 1))
	file := fileWith(t, "spring.application.name=shop\n")
	for _, command := range []string{"topics list", "doctor", "consume orders -e", "groups config g"} {
		code, _, errs := typed(t, "", append(strings.Fields(command), "--command-config", file)...)
		require.Zero(t, code, errs)
		require.Equal(t, 1, strings.Count(errs, "spring.application.name"), "%s: %s", command, errs)
	}
}
