package jaas

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"
)

const sample = `// logins
KafkaServer {
  a.Plain required
  user_ann="p\"w;#}"
  /* user_old="x" */
  # user_older="x"
  // user_oldest="x"
  user_bob=word;
  a.Plain optional user_ann="second" user_cyd='ü';
};
Client { a.Digest required; };
`

func TestFilesAreReadInEveryLayout(t *testing.T) {
	var wide []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + sample)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for name, source := range map[string]string{
		"clean": sample, "a mark": "\ufeff" + sample, "UTF-16": string(wide), "CRLF": strings.ReplaceAll(sample, "\n", "\r\n"),
		"CR": strings.ReplaceAll(sample, "\n", "\r"), "blanks": strings.ReplaceAll(sample, "\n", " \t\n\n "),
		"capitals": strings.ReplaceAll(sample, "required", "REQUIRED"), "no semicolon": strings.ReplaceAll(sample, "};\n", "}\n"),
		"no-break spaces": strings.ReplaceAll(sample, " ", "\u00a0"),
		"backslashes":     strings.ReplaceAll(sample, "required\n", "required \\\n"),
	} {
		file := filepath.Join(t.TempDir(), "jaas.conf")
		require.NoError(t, os.WriteFile(file, []byte(source), 0o600))
		sections, err := ReadFile(file)
		require.NoError(t, err, name)
		require.Len(t, sections, 2, name)
		require.Len(t, sections["KafkaServer"], 1, name)
		module, options, err := Parse(sections["KafkaServer"][0])
		require.NoError(t, err, name)
		require.Equal(t, "a.Plain", module)
		require.Equal(t, map[string]string{"user_ann": `p"w;#}`, "user_bob": "word", "user_cyd": "ü"}, options, name)
	}
}

func TestErrorsOfFilesHaveALineAndNoText(t *testing.T) {
	for source, want := range map[string]string{
		`a.Plain required password="canary";`:                     "line 1: expected a section",
		"A {\n a.B required password=\"canary\"\n};":              "line 2: the entry must end with a semicolon",
		"A {\n a.B required\n password=\"canary;\n};":             "line 3: has a quote that is not closed",
		"A {\n a.B required password=canary#1;\n};":               "line 2: has a value that must be in quotes",
		"\nA { a.B required password=canary;":                     "line 2: the section has no closing }",
		"// \xfc\nA {\n a.B required password=\"canary\xe4\"; };": "line 3 is not UTF-8",
		"A { };\nA { };": "line 2: an earlier section has the same name",
	} {
		_, err := parseFile(source)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "canary")
	}
}

func TestBackslashesBetweenWordsAreSkipped(t *testing.T) {
	_, options, err := Parse(`a.B required\ a="1" \ b="\\ ";`)
	require.NoError(t, err)
	require.Equal(t, map[string]string{"a": "1", "b": `\ `}, options)
	_, _, err = Parse(`a.B required a=CORP\ann;`)
	require.ErrorContains(t, err, "must be in quotes")
}

func TestSystemProperty(t *testing.T) {
	for options, want := range map[string]string{
		"": "", "-Dab=1 -Xa=2": "", "-Da=1\n-Da=2 -Db=3": "2", `-Da="x y"`: "x y", `'-Da=C:\x y'`: `C:\x y`, "-Da==only": "only",
	} {
		require.Equal(t, want, SystemProperty(options, "a"), options)
	}
}

func TestFilesAllocateLinearly(t *testing.T) {
	cost := func(users int) uint64 {
		var source strings.Builder
		for i := range users {
			fmt.Fprintf(&source, "a.Plain required user_%d=\"password\";\n", i)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := parseFile("KafkaServer {" + source.String() + "};")
		runtime.ReadMemStats(&after)
		require.NoError(t, err)
		return after.TotalAlloc - before.TotalAlloc
	}
	require.Less(t, cost(10_000), 15*cost(1000))
}

// FuzzJAASFile checks that Parse reads every entry of a file, and loses nothing of it.
func FuzzJAASFile(f *testing.F) {
	f.Add(sample)
	f.Fuzz(func(t *testing.T, source string) {
		sections, _ := parseFile(source)
		for _, entries := range sections {
			for _, entry := range entries {
				module, options, err := Parse(entry)
				require.NoError(t, err)
				require.Equal(t, entry, format(module, options))
			}
		}
	})
}
