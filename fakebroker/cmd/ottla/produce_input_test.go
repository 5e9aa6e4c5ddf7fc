package main

import (
	"context"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// stored returns the records of partition 0 from an offset on, as KEY=VALUE. A null is written as <nil>.
func (b broker) stored(t *testing.T, topic string, from int64) (all []string) {
	t.Helper()
	list, err := b.Records(topic, 0, from)
	require.NoError(t, err)
	show := func(data []byte) string {
		if data == nil {
			return "<nil>"
		}
		return string(data)
	}
	for _, r := range list {
		all = append(all, show(r.Key)+"="+show(r.Value))
	}
	return all
}

// producing returns a function that produces input, a byte at a time, and returns the new records.
func producing(t *testing.T) func(input string, flags ...string) []string {
	k, end := startBroker(t, fakebroker.Topic("orders", 1)), 0
	return func(input string, flags ...string) []string {
		t.Helper()
		var errs strings.Builder
		std := cli.Streams{In: iotest.OneByteReader(strings.NewReader(input)), Out: io.Discard, Err: &errs}
		args := append([]string{"produce", "orders", "-X", "linger.ms=0"}, flags...)
		require.Zero(t, run(t.Context(), args, std), "%q: %s", input, &errs)
		added := k.stored(t, "orders", int64(end))
		end += len(added)
		return added
	}
}

func TestProduceSaysOnceThatItConvertsUTF16(t *testing.T) {
	startBroker(t, fakebroker.Topic("orders", 1))
	for form, notes := range map[string]int{"UTF-16": 1, "UTF-16, big-endian": 1, "mark": 0} {
		code, _, errs := typed(t, "", "produce", "orders", fileWith(t, savedForms("a\nb\n")[form]))
		require.Zero(t, code, errs)
		require.Equal(t, notes, strings.Count(errs, "is UTF-16: its records are written as UTF-8"), form)
	}
}

func TestProduceReadsTextAsPeopleSaveIt(t *testing.T) {
	produce, want := producing(t), []string{"k1=from Zürich 😀", "k1= two "}
	lines := savedForms("k1:from Zürich 😀\nk1: two \n")
	delete(lines, "CR") // see TestProduceNamesTheLineInAnotherEncoding
	for form, input := range lines {
		require.Equal(t, want, produce(input, "-k", ":"), form)
	}
	const first, second = `{"key":"k1","value":"from Zürich 😀"}`, `{"KEY":"k1","Value":" two "}`
	forms := savedForms(first + "\n" + second + "\n")
	delete(forms, "CR")
	forms["blank lines"] = "\n " + first + " \n\n\t\n" + second + "\n\n"
	forms["numbers"] = `{"partition":0.0,"timestamp":"1700000000000",` + first[1:] + "\n" + second
	forms["array"] = "[\n  " + first + ",\n  " + second + "\n]\n[]\n"
	forms["array on one line"] = "[" + first + "," + second + "]"
	forms["indented"] = "{\n  \"key\": \"k1\",\n  \"value\": \"from Z\\u00fcrich \\ud83d\\ude00\"\n}\n" + second
	for form, input := range forms {
		require.Equal(t, want, produce(input, "--input", "jsonl"), form)
	}
	require.Equal(t, want, produce("\nk1\tfrom Zürich 😀\n \nk1\t two \n\n", "-k", `\t`))
	require.Equal(t, want, produce("", "-K:", fileWith(t, savedForms("k1:from Zürich 😀\nk1: two \n")["UTF-16"])))
	require.Equal(t, []string{"<nil>=MSH\rPID"}, produce("MSH\rPID\r\n"), "a CR within a line is data")
	require.Equal(t, []string{"a=b"}, produce(`a\tb`, "-k", `\t`), "the data has the backslash itself")
	require.Equal(t, []string{"a=b"}, produce(`a\|b`, "-k", `\|`))
	require.Equal(t, []string{"k=a", "k="}, produce("a\n\n", "--key", "k"))
	require.Equal(t, []string{`7={"id": 1.10}`, `<nil>=["}\"\\"]`, "k=<nil>", `<nil>=\ud800`}, produce(
		`[{"key":7,"value":{"id": 1.10}},{"value":["}\"\\"]},{"key":"k"},{"value":"\\ud800"}]`, "--input", "json"))
}

func TestRawInputPassesBinaryDataUnchanged(t *testing.T) {
	produce := producing(t)
	for _, line := range []string{"Z\xfcrich", "\x00\x00\x00\x00\x07\x02a", "\xff\xfe\x01", "\xfe\xff\x00\x01\x00A",
		"\xff\xfe\x00\xd8\x00\x00", "\x00\x00\xfe\xff\x00", "a\x00\x01\x00", "a\rb", "\xff\xd8\xff\xe0"} {
		require.Equal(t, []string{"<nil>=" + line, "<nil>=\xef\xbb\xbf\xff"},
			produce(line+"\n\xef\xbb\xbf\xff\n", "--input", "raw"), "%q", line)
	}
	require.Equal(t, []string{"<nil>=\xff\xfea\x00", "<nil>=\x00\ufeffb\r"},
		produce("\xff\xfea\x00\n\x00\ufeffb\r\n", "--input", "raw"))
}

func TestProduceNamesTheLineInAnotherEncoding(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1))
	const indented = "{\"value\":\"a\"}\n{\n\"value\":\"Zürich\"\n}\n"
	wide := savedForms(indented)["UTF-16"]
	for _, input := range []string{"lines", "jsonl", "json-values"} {
		for content, want := range map[string]string{
			strings.Replace(indented, "ü", "\xfc", 1): ":3: the line is not UTF-8",
			wide[2:]: ":1: the line has a NUL byte",
			"\xff\xfe\x00\x00{\x00\x00\x00\n\x00\x00\x00":    ":1: the line has a NUL byte",
			strings.Replace(wide, "\xfc\x00", "\x00\xd8", 1): ":3: the UTF-16 has half a character",
		} {
			errs := fails(t, cli.ExitFailed, "produce", "orders", "--input", input, fileWith(t, content))
			require.Contains(t, errs, want, input)
		}
	}
	for _, content := range []string{"a\rb\r", "a\rb", strings.Repeat("a\r", 1<<20)} {
		require.Contains(t, fails(t, cli.ExitFailed, "produce", "orders", fileWith(t, content)), ":1: the lines end with CR alone")
	}
	require.Empty(t, k.stored(t, "orders", 0))
}

// typist is an input that says it is a terminal.
type typist struct{ io.Reader }

func (typist) Stat() (fs.FileInfo, error) { return &terminal{}, nil }

func TestProduceWritesAShortLineWithoutWaitingForMore(t *testing.T) {
	for _, c := range []struct{ typed, input, want string }{{"y\n", "lines", "y"}, {"\n", "lines", ""}, {"7\n", "json-values", "7"},
		{"\ufeffy\r\n", "lines", "y"}, {"\xff\xfey\x00\n\x00", "lines", "y"}} {
		for _, isTerminal := range []bool{false, true} {
			k := startBroker(t, fakebroker.Topic("orders", 1))
			pipe, typing := io.Pipe()
			var stdin io.Reader = pipe
			if isTerminal {
				stdin = typist{pipe}
			}
			require.Equal(t, isTerminal, cli.IsTerminal(stdin))
			code := make(chan int)
			go func() {
				code <- run(t.Context(), []string{"produce", "orders", "--input", c.input},
					cli.Streams{In: stdin, Out: io.Discard, Err: io.Discard})
			}()
			_, err := io.WriteString(typing, c.typed)
			require.NoError(t, err)
			require.Eventually(t, func() bool { return len(k.stored(t, "orders", 0)) > 0 }, time.Minute, time.Millisecond, "%q", c.typed)
			require.NoError(t, typing.Close())
			require.Zero(t, <-code)
			require.Equal(t, []string{"<nil>=" + c.want}, k.stored(t, "orders", 0))
		}
	}
}

func TestAFileWithAMistakeWritesNothing(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1))
	for line, want := range map[string]string{
		"{\"value\":\"Z\xfcrich\"}":           ":2: the line is not UTF-8",
		`{"value":"\ud83d!"}`:                 `:2: \ud83d is half of a character`,
		`null`:                                ":2: this line is not a JSON record: expected an object",
		`{"id":1}`:                            `:2: unknown field "id": a record has key, value`,
		`{"value":"a","headers":{"a":"b"}}`:   `:2: "headers" cannot be this object: expected a list`,
		`{"timestamp":"today"}`:               "milliseconds since 1970",
		`{"partition":1.5}`:                   `:2: "partition" cannot be this value: expected a whole number`,
		`{"offset":[]}`:                       `:2: "offset" cannot be this value: expected a whole number`,
		`{"log_append_time":1}`:               `:2: "log_append_time" cannot be this number: expected true or false`,
		`{"key_base64":1}`:                    `:2: "key_base64" cannot be this number: expected a string`,
		`{"value":"a","value_base64":"YQ=="}`: "both set",
		`{"partition":4294967296}`:            "there is no partition 4294967296",
		`{"value_base64":"a!"}`:               "value_base64: illegal base64",
		`{"value":"a"`:                        ":2: this line ends inside a JSON record",
		"[\n{\"value\":\"a\"},\n{\n":          ":4: the input ends before the closing",
		"{\n\"value\":\"a\n}":                 ":2: a string has no closing quote on line 3",
	} {
		errs := fails(t, cli.ExitFailed, "produce", "orders", "--input", "jsonl", fileWith(t, "{\"value\":\"ok\"}\n"+line))
		require.Contains(t, errs, want)
		require.Contains(t, errs, "nothing was written")
	}
	fails(t, cli.ExitFailed, "produce", "orders", fileWith(t, "a\n"), "no-such-file")
	require.Contains(t, fails(t, cli.ExitFailed, "produce", "orders",
		fileWith(t, "\xff\xfe\x00\x00a\x00\x00\x00\n\x00\x00\x00")),
		"UTF-32")
	require.Empty(t, k.stored(t, "orders", 0))
}

func TestAFileOnStdinIsCheckedFirst(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1))
	redirect := func(content string) int {
		file, err := os.Open(fileWith(t, "header\n"+content))
		require.NoError(t, err)
		defer file.Close()
		_, err = file.Seek(int64(len("header\n")), io.SeekStart) // as after the shell's read
		require.NoError(t, err)
		return run(t.Context(), []string{"produce", "orders", "-k", ":"},
			cli.Streams{In: file, Out: io.Discard, Err: io.Discard})
	}
	require.Equal(t, cli.ExitFailed, redirect("a:1\nb\n"))
	require.Equal(t, cli.ExitOK, redirect("a:1\nb:2\n"))
	require.Equal(t, []string{"a=1", "b=2"}, k.stored(t, "orders", 0))
}

// endless is an input without a line end.
type endless struct{ read int }

func (e *endless) Read(p []byte) (int, error) {
	clear(p)
	e.read += len(p)
	return len(p), nil
}

func TestProduceStopsReadingAtMaxRequestSize(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1))
	for input, most := range map[string]int{"lines": 2 << 20, "jsonl": 17 << 20} {
		var in endless
		var errs strings.Builder
		code := run(t.Context(), []string{"produce", "orders", "--input", input},
			cli.Streams{In: &in, Out: io.Discard, Err: &errs})
		require.Equal(t, cli.ExitFailed, code)
		require.Contains(t, errs.String(), "stdin:1: the line is too long: a record may have 1048576 bytes")
		require.Less(t, in.read, most)
	}
	large := strings.Repeat("x", 1<<20-200)
	succeeds(t, "produce", "orders", fileWith(t, large))
	require.True(t, slices.Equal([]string{"<nil>=" + large}, k.stored(t, "orders", 0)))
}

func TestCtrlCEndsAProduceThatWaitsForInput(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1))
	ctx, interrupt := context.WithCancel(t.Context())
	stdin, keyboard := io.Pipe()
	defer keyboard.Close()
	go func() { // ends when produce has read both parts, or with the pipe
		io.WriteString(keyboard, "first\n")
		io.WriteString(keyboard, "half a li")
		interrupt()
	}()
	code := run(ctx, []string{"produce", "orders"}, cli.Streams{In: stdin, Out: io.Discard, Err: io.Discard})
	require.Equal(t, cli.ExitInterrupted, code)
	require.Equal(t, []string{"<nil>=first"}, k.stored(t, "orders", 0))
}

func TestOnlyATerminalGetsAProgressBar(t *testing.T) {
	startBroker(t, fakebroker.Topic("orders", 1))
	t.Setenv("TERM", "xterm")
	file := fileWith(t, strings.Repeat(strings.Repeat("x", 999)+"\n", 200))
	defer func(d time.Duration) { cli.ProgressDelay = d }(cli.ProgressDelay)
	cli.ProgressDelay = time.Hour
	require.NotContains(t, onTerminal(t, "produce", "orders", file), "\r", "quick work")
	cli.ProgressDelay = 0
	require.Regexp(t, `(?s)writing +\d+% .*200 kB.*\r +\rTOPIC`, onTerminal(t, "produce", "orders", file))
	var screen terminal
	pipe := strings.NewReader(strings.Repeat(strings.Repeat("x", 999)+"\n", 200))
	require.Zero(t, run(t.Context(), []string{"produce", "orders"}, cli.Streams{In: pipe, Out: io.Discard, Err: &screen}))
	require.Contains(t, screen.String(), "writing (200 kB", "a pipe has no total")
	_, _, errs := typed(t, "", "produce", "orders", file)
	require.Empty(t, errs)
}
