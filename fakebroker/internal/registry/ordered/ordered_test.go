package ordered

import (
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
