package ordered

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSyntaxErrorsPointAtTheWrongByte(t *testing.T) {
	for _, marked := range []string{ // ^ stands before the byte
		`^?`,
		`{"type":"fixed","name":"F","size":f^our}`,
		"{\n  \"type\": \"record\",\n  \"fields\": [\n    ^'a'\n  ]\n}",
		"{\n  \"a\": 1,\n  \"b\": \"x\\^q\"\n}",
		`{"a": 1 ^"b": 2}`,
		`{"a" ^1}`,
		`{"a": [1, 2,^]}`,
		`{"a": 1,^}`,
		`{"a": -^x}`,
		`{"a": [1^}}`,
		`{"a": [1, 2^`,
	} {
		before, after, _ := strings.Cut(marked, "^")
		lines := strings.Split(before, "\n")
		_, err := Parse(before + after)
		require.ErrorContains(t, err, fmt.Sprintf("line %d, column %d: ", len(lines), len(lines[len(lines)-1])+1), marked)
	}
}

func TestAStringHasOnlyTheEscapesThatJSONNeeds(t *testing.T) {
	for s, want := range map[string]string{
		"": `""`, "a <b>/\x7f": "\"a <b>/\x7f\"", `a"b\c`: `"a\"b\\c"`, "a\n\x1fb": `"a\n\u001Fb"`,
		"aé📦\t": `"aé📦\t"`, "a\xffb": "\"a\ufffdb\"",
	} {
		require.Equal(t, "x"+want, string(AppendString([]byte("x"), s)))
	}
}

func FuzzParseAgreesWithEncodingJSON(f *testing.F) {
	many := ""
	for i := range 2 * fewMembers {
		many += fmt.Sprintf(`"m%d":%d,`, i%(fewMembers+5), i)
	}
	for _, s := range []string{`{` + many + `"a":1}`, `{"a":1,"\u0061":[true,null,"\ud83d\udce6\ud83d"]}`, "\"\xff\"", `-0.10e+2`,
		``, ` `, `tru`, `[1,`, `{"a"`, `1 2`, `01`, `[]]`} {
		f.Add(s)
	}
	decode := func(text string) (value any, err error) {
		d := json.NewDecoder(strings.NewReader(text))
		d.UseNumber()
		err = d.Decode(&value)
		return value, err
	}
	f.Fuzz(func(t *testing.T, text string) {
		v, err := Parse(text)
		if err != nil {
			require.True(t, !json.Valid([]byte(text)) || strings.Contains(err.Error(), "more than"), err)
			return
		}
		require.True(t, json.Valid([]byte(text)))
		want, _ := decode(text)
		got, err := decode(v.String())
		require.NoError(t, err)
		require.Equal(t, want, got)
		if object, ok := want.(map[string]any); ok {
			require.Len(t, v.Members, len(object))
		}
	})
}

func TestLimitsAndEndsAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		strings.Repeat("[", 20_000):                "nested more than 500 levels",
		"[" + strings.Repeat("1,", 100_000) + "1]": "more than 100000 values",
		`[1e401]`:                   "more than 400 digits",
		`[1e-99999999999999999999]`: "more than 400 digits",
		`{} {}`:                     "column 4: something follows",
		`[tru`:                      "column 5: the JSON ends too early",
		`[1.`:                       "column 4: the JSON ends too early",
		`["a\`:                      "the JSON ends too early",
		``:                          "the JSON ends too early",
	} {
		_, err := Parse(text)
		require.ErrorContains(t, err, want)
	}
}
