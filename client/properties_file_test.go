package client_test

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
)

func TestPropertiesFilesAreReadAsJavaReadsThem(t *testing.T) {
	for text, want := range map[string]map[string]string{
		"":                                 {},
		"# a comment\n! another\n\n \t\n":  {},
		"a=b":                              {"a": "b"},
		"  a = b ":                         {"a": "b "},
		"a:b\nc d\ne\tf\ng":                {"a": "b", "c": "d", "e": "f", "g": ""},
		"a = = b":                          {"a": "= b"},
		"a=1\r\na=2\rb=3\n":                {"a": "2", "b": "3"},
		"a=one \\\n   two \\\r\n\tthree":   {"a": "one two three"},
		"a=b\\\\\nc=d":                     {"a": `b\`, "c": "d"},
		"a=b\\":                            {"a": "b"},
		"# not continued \\\na=b":          {"a": "b"},
		"a\\=b\\:c\\ d=e":                  {"a=b:c d": "e"},
		`a=\t\n\r\f\q\"\u00e9\ud83d\ude00`: {"a": "\t\n\r\fq\"é😀"},
		`a=\ud83dx`:                        {"a": "\ufffdx"},
		"a=é":                              {"a": "é"},
		"# caf\xe9\na=pässword":            {"a": "pässword"},
		"\ufeffa=b":                        {"a": "b"},
		"=b":                               {"": "b"},
	} {
		got, err := client.ReadProperties(strings.NewReader(text))
		require.NoError(t, err, text)
		require.Equal(t, want, got, text)
	}
}

func TestBrokenPropertiesFilesSayWhere(t *testing.T) {
	_, err := client.ReadProperties(strings.NewReader("a=b\n\npassword=\\u12secret\n"))
	require.EqualError(t, err, `properties line 3: \u must be followed by four hexadecimal digits`)
	_, err = client.ReadProperties(strings.NewReader("a=b\npassword=p\xe4ssword\n"))
	require.EqualError(t, err, `properties line 2 is not UTF-8: write such characters as escapes, such as \u00e4 for ä`)
	_, err = client.ReadProperties(strings.NewReader("a\x00=\x00b\x00"))
	require.ErrorContains(t, err, "line 1 has a NUL byte")
	gone := errors.New("disk gone")
	_, err = client.ReadProperties(iotest.ErrReader(gone))
	require.ErrorIs(t, err, gone)
}

func TestPropertiesHaveALimitAndAllocateLinearly(t *testing.T) {
	cost := func(lines int) uint64 {
		file := "a=" + strings.Repeat("0123456789 \\\n", lines)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		p, err := client.ReadProperties(strings.NewReader(file))
		runtime.ReadMemStats(&after)
		require.NoError(t, err)
		require.Equal(t, 11*lines, len(p["a"]))
		return after.TotalAlloc - before.TotalAlloc
	}
	require.Less(t, cost(100_000), 15*cost(10_000))

	largest := "a=b\n" + strings.Repeat("#", 16<<20-4)
	p, err := client.ReadProperties(strings.NewReader(largest))
	require.NoError(t, err)
	require.Equal(t, map[string]string{"a": "b"}, p)
	_, err = client.ReadProperties(io.MultiReader(strings.NewReader(largest), rand.NewChaCha8([32]byte{}))) // without end
	require.ErrorContains(t, err, "larger than the limit of 16 MiB")
}

// FuzzReadProperties checks that what is read can be written with escapes and read again.
func FuzzReadProperties(f *testing.F) {
	f.Add("a=b\\\n c\\u0041:d\r!x")
	f.Add("\xff\xfea\x00 \x00b\x00")
	escape := func(s string) (out string) {
		for _, unit := range utf16.Encode([]rune(s)) {
			out += fmt.Sprintf(`\u%04x`, unit)
		}
		return out
	}
	f.Fuzz(func(t *testing.T, text string) {
		p, err := client.ReadProperties(strings.NewReader(text[:min(len(text), 500)]))
		if err != nil {
			return
		}
		var file strings.Builder
		for key, value := range p {
			fmt.Fprintf(&file, "%s=%s\n", escape(key), escape(value))
		}
		again, err := client.ReadProperties(strings.NewReader(file.String()))
		require.NoError(t, err)
		require.Equal(t, p, again)
	})
}

// A file that a Java client uses configures this one.
func ExampleReadProperties() {
	file := strings.NewReader(`
# the same file as the Java service's
bootstrap.servers = broker1:9092, \
                    broker2:9092
security.protocol = SASL_SSL
sasl.mechanism    = PLAIN
sasl.jaas.config  = org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="wonder";
`)
	properties, err := client.ReadProperties(file)
	if err != nil {
		fmt.Println(err)
		return
	}
	c, err := client.New(client.Properties(properties))
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(c.Config().Seeds, c.Config().Security)
	// Output: [broker1:9092 broker2:9092] SASL_SSL
}
