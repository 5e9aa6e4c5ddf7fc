package text

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

func inUTF16(s string, order binary.AppendByteOrder) (out []byte) {
	for _, unit := range utf16.Encode([]rune(s)) {
		out = order.AppendUint16(out, unit)
	}
	return out
}

func encodings(s string) map[string][]byte {
	return map[string][]byte{
		"UTF-8": []byte(s), "UTF-8 with a mark": []byte("\ufeff" + s),
		"UTF-16LE with a mark": inUTF16("\ufeff"+s, binary.LittleEndian),
		"UTF-16BE with a mark": inUTF16("\ufeff"+s, binary.BigEndian),
	}
}

func TestEveryEncodingAndLineEndGivesTheSameText(t *testing.T) {
	for _, want := range []string{"", "a", "k=v\n", "\ufffd🙂\ufffd", "\n\nname=Jürgen 🙂\n\n# 設定\nlast"} {
		for _, end := range []string{"\n", "\r\n", "\r"} {
			for name, data := range encodings(strings.ReplaceAll(want, "\n", end)) {
				before := string(data)
				got, err := Decode(data)
				require.NoError(t, err, "%s, %q", name, end)
				require.Equal(t, want, string(got), "%s, %q", name, end)
				require.Equal(t, before, string(data))
			}
		}
	}
}

func TestDecodeKeepsLatin1AndDropsTheMarksOfJoinedFiles(t *testing.T) {
	got, err := Decode([]byte("\ufeffa=\xfc\n\ufeffb=\ufeff\n"))
	require.NoError(t, err)
	require.Equal(t, "a=\xfc\nb=\ufeff\n", string(got))
}

func TestDecodeNamesWhatItCannotRead(t *testing.T) {
	for data, want := range map[string]string{
		"\xff\xfe\x00\x00a\x00\x00\x00":             "UTF-32",
		"\x00\x00\xfe\xff\x00\x00\x00a":             "UTF-32",
		"a\x00\n\x00":                               "UTF-16 without a byte order mark",
		"\xff\xfea\x00b":                            "line 1: the UTF-16 has half a character",
		"\xfe\xff\xff\xfd\x00\n\xdc\x00\x00\n\x00a": "line 2: the UTF-16 has half a character",
		"\xff\xfea\x00\x00\xd8b\x00":                "line 1: the UTF-16 has half a character",
		"\xfe\xed\xfe\xed\x00\x00\x00\x02":          "line 1 has a NUL byte",
		"first=line\nsecond=line\nx\x00\n":          "line 3 has a NUL byte",
	} {
		_, err := Decode([]byte(data))
		require.ErrorContains(t, err, want, "%q", data)
	}
}

func TestAValueMustBeUTF8(t *testing.T) {
	name := filepath.Join(t.TempDir(), "password")
	require.NoError(t, os.WriteFile(name, inUTF16("\ufeff pässword\r\n", binary.LittleEndian), 0o600))
	value, err := ReadValue(name)
	require.NoError(t, err)
	require.Equal(t, "pässword", value)
	require.NoError(t, os.WriteFile(name, []byte("\np\xe4ssword\n"), 0o600))
	_, err = ReadValue(name)
	require.EqualError(t, err, "read "+name+": line 2 is not UTF-8: save the file as UTF-8")
}

func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

type endless struct{ read int }

func (e *endless) Read(p []byte) (int, error) { e.read += len(p); return len(p), nil }

func TestSizeLimit(t *testing.T) {
	got, err := Read(bytes.NewReader(bytes.Repeat([]byte("a"), maxSize)))
	require.NoError(t, err)
	require.Equal(t, maxSize, len(got))

	source := &endless{}
	_, err = Read(source)
	require.ErrorContains(t, err, "limit of 16 MiB")
	require.Equal(t, maxSize+1, source.read)

	name := filepath.Join(t.TempDir(), "large")
	_, err = ReadFile(name)
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.NoError(t, os.WriteFile(name, nil, 0o600))
	require.NoError(t, os.Truncate(name, 4*maxSize))
	require.Less(t, allocated(func() { _, err = ReadFile(name) }), uint64(1<<20), "the size alone refuses it")
	require.ErrorContains(t, err, name+": the text is larger than the limit of 16 MiB")
}

func TestDecodeAllocatesLinearly(t *testing.T) {
	cost := func(lines int) uint64 {
		data := inUTF16(mark+strings.Repeat("key=value\r\n", lines), binary.LittleEndian)
		return allocated(func() { _, _ = Decode(data) })
	}
	require.Less(t, cost(50_000), 15*cost(5_000))
}

func TestStreamsAreDecodedHoweverTheyArrive(t *testing.T) {
	for _, want := range []string{"a\n", "a:1\r\nü:🙂\r\n", strings.Repeat("a long line 🙂", 1000)} {
		for name, data := range encodings(want) {
			for _, source := range []io.Reader{bytes.NewReader(data), iotest.OneByteReader(bytes.NewReader(data)),
				iotest.DataErrReader(bytes.NewReader(data))} {
				require.NoError(t, iotest.TestReader(NewReader(source), []byte(want)), name)
			}
		}
	}
}

func TestOtherStreamsPassUnchanged(t *testing.T) {
	for _, want := range []string{"", "\xef\xbb", "\xff", "\xfc\r\n", "\x00\x00\x00\x00\x01a\n", "a\x00b\n",
		"a\n\ufeffb", "\xff\ufffd"} {
		got, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(want))))
		require.NoError(t, err)
		require.Equal(t, want, string(got))
	}
}

func TestAStreamReturnsALineWithoutWaitingForTheNext(t *testing.T) {
	for sent, want := range map[string]string{"\n": "\n", "a\n": "a\n", "ab": "ab", "\ufeffa": "a", "\xff\xfea\x00": "a",
		"\xff\xfea\x00\n\x00": "a\n"} {
		var waited waitDetector
		got := make([]byte, len(want))
		_, err := io.ReadFull(NewReader(io.MultiReader(iotest.OneByteReader(strings.NewReader(sent)), &waited)), got)
		require.NoError(t, err)
		require.Equal(t, want, string(got))
		require.False(t, bool(waited), "%q", sent)
	}
}

type waitDetector bool

func (w *waitDetector) Read([]byte) (int, error) { *w = true; return 0, errors.New("would wait") }

func TestEscape(t *testing.T) {
	for name, want := range map[string]string{
		"orders.ü 設定 👩\u200d💻 CORP\\alice \ufffd": "orders.ü 設定 👩\u200d💻 CORP\\alice \ufffd",
		"\x1b[2Ja\r\nb\t\x7f":                     `\x1b[2Ja\r\nb\t\x7f`,
		"a\u009b\u0085b":                          `a\u009b\u0085b`,
		"a\u202e\u2066\u200f\u061c\u2028b":        `a\u202e\u2066\u200f\u061c\u2028b`,
		"\ufeffa\u200b":                           `\ufeffa\u200b`,
		"a\x9b\xffb":                              `a\x9b\xffb`,
	} {
		require.Equal(t, want, Escape(name))
	}
}

func FuzzText(f *testing.F) {
	for _, data := range encodings("a=ü\r\n🙂\x1b\r") {
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if decoded, err := Decode(data); err == nil {
			require.False(t, bytes.ContainsAny(decoded, "\r\x00") || bytes.HasPrefix(decoded, []byte(mark)))
		}
		whole, wholeErr := io.ReadAll(NewReader(bytes.NewReader(data)))
		single, singleErr := io.ReadAll(NewReader(iotest.OneByteReader(bytes.NewReader(data))))
		require.Equal(t, whole, single)
		require.Equal(t, wholeErr, singleErr)

		escaped := Escape(string(data))
		require.True(t, utf8.ValidString(escaped) && !strings.ContainsFunc(escaped, needsEscape))
		require.Equal(t, escaped, Escape(escaped))
	})
}
