package rawjson_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/rawjson"
	"github.com/ottla-kafka/ottla/wire/text"
)

var samples = []string{"", " ", "\x00", "1\x00", "\ufeff{}", "{}\r\n", "[ ]", "[,]", "[1,]", "[1 2]", "[}", "{]", `{"a":1,}`, `{"a" 1}`,
	`{"a":}`, `{1:1}`, `{"a"`, "tru", "true", "truex", "nul", "false ", "-", "-0", "01", "1.", ".1", "1.5e", "1E+999", "1e-0", "+1", "1e+-1",
	`"`, `"\`, `"\u12"`, `"\u+123"`, `"\u1_23"`, `"\x"`, "\"\t\"", "\"\x7f\u0085\u2028\u202e\u200d<&>é😀\ufffd\"", "\"\xff\xe2\x80\"",
	`"\"\\\/\b\f\n\r\t\u0000\u00E9"`, `"\ud83d\ude00\ud83d\ud83d\ude00\ude00\ud83dx\ud83d\n\ufffd"`,
	` { "a" : [ 1 , { "\u0061" : null } , [ ] ] , "a" : { } , "" : "x" } `, "{} {}"}

// tree builds the next value as encoding/json does.
func tree(r *rawjson.Reader[string]) any {
	switch r.Peek() {
	case '{':
		members := map[string]any{}
		for name := range r.Members() {
			members[name] = tree(r)
		}
		return members
	case '[':
		elements := []any{}
		for range r.Elements() {
			elements = append(elements, tree(r))
		}
		return elements
	}
	switch value := r.Value(); {
	case value == "" || value == "null":
		return nil
	case value == "true" || value == "false":
		return value == "true"
	case value[0] == '"':
		return rawjson.Unquote(value)
	default:
		return json.Number(value)
	}
}

func FuzzReaderAgreesWithEncodingJSON(f *testing.F) {
	f.Add(` { "a \\" : [ "\" b\\\" " , "" ] } `)
	for _, s := range samples {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		require.Equal(t, json.Valid([]byte(s)), rawjson.Valid(s))
		require.Equal(t, json.Valid([]byte(s)), rawjson.Valid([]byte(s)))
		var compact bytes.Buffer
		if json.Compact(&compact, []byte(s)) == nil {
			require.Equal(t, compact.String(), string(rawjson.Compact([]byte(s))))
		}

		var want any
		d := json.NewDecoder(strings.NewReader(s))
		d.UseNumber()
		err := d.Decode(&want)
		r := rawjson.NewReader(s)
		got := tree(r)
		require.Equal(t, err != nil, r.Failed(), err)
		if err == nil {
			require.Equal(t, want, got)
		}
	})
}

func TestNestingHasTheLimitOfEncodingJSON(t *testing.T) {
	for _, depth := range []int{10_000, 10_001, 1_000_000} {
		for _, s := range []string{strings.Repeat("[", depth) + strings.Repeat("]", depth),
			strings.Repeat(`{"a":`, depth) + "1" + strings.Repeat("}", depth)} {
			require.Equal(t, json.Valid([]byte(s)), rawjson.Valid(s), depth)
		}
	}
}

func visible(json string) string {
	var b strings.Builder
	for _, r := range json {
		if text.Escape(string(r)) == string(r) {
			b.WriteRune(r)
		} else {
			fmt.Fprintf(&b, `\u%04x`, r)
		}
	}
	return b.String()
}

func FuzzStringsAgreeWithEncodingJSON(f *testing.F) {
	for _, s := range samples {
		f.Add(s)
	}
	var first []rune // all control characters, and all others that are hidden
	for r := range rune(0x2100) {
		first = append(first, r)
	}
	f.Add(string(first))
	f.Fuzz(func(t *testing.T, s string) {
		require.Equal(t, visible(s), string(rawjson.AppendVisible(nil, s)))

		var want bytes.Buffer
		e := json.NewEncoder(&want)
		e.SetEscapeHTML(false)
		require.NoError(t, e.Encode(s))
		got := rawjson.AppendString(nil, []byte(s))
		require.Equal(t, string([]rune(s)), string(rawjson.Unquote(got)))
		if utf8.ValidString(s) { // versions of Go differ in how they write U+FFFD for other bytes
			require.Equal(t, visible(strings.TrimSuffix(want.String(), "\n")), string(got))
		}
	})
}
