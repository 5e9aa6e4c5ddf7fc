package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestIndentedJSONGetsAWarningThatNamesTheFlag(t *testing.T) {
	k := startBroker(t, fakebroker.Topic("orders", 1))
	for content, warnings := range map[string]int{"{\n  \"id\": 1\n}\n": 1, "\n[\n  {}\n]\n": 1, "{ \"id\": 1,\n \"a\": 2 }\n": 1,
		"{\"id\":1}\n[1]\n": 0, "[INFO] ready\n": 0} {
		before := len(k.stored(t, "orders", 0))
		code, _, errs := typed(t, "", "produce", "orders", fileWith(t, content))
		require.Zero(t, code, errs)
		require.Equal(t, warnings, strings.Count(errs, "--input json-values"), content)
		require.Len(t, k.stored(t, "orders", 0), before+strings.Count(content, "\n"))
	}
	for _, content := range []string{"[\n 1\n]", "[1, 2]"} {
		require.Contains(t, fails(t, cli.ExitFailed, "produce", "orders", "--value-type", "int32", fileWith(t, content)), "--input json-values")
	}
}

func TestEachJSONValueOrElementIsARecord(t *testing.T) {
	startBroker(t, fakebroker.Topic("orders", 1))
	produce := func(content string) []string {
		return []string{"produce", "orders", "--input", "json-values", fileWith(t, content)}
	}
	for content, want := range map[string]string{
		"{}\n{\n \"a\": }":     ":2: the value that begins here is not JSON",
		"[\n{},\n":             "is it complete?",
		"{\"a\": [1,":          "is it complete?",
		"{\"a\": \"b\n}":       "no closing quote on line 1",
		"{}\n]":                ":2: the value that begins here is not JSON",
		"1,5":                  "is not JSON",
		"{\"to\":\"K\xf6ln\"}": "not UTF-8",
	} {
		require.Contains(t, fails(t, cli.ExitFailed, produce(content)...), want, content)
	}
	require.Contains(t, fails(t, cli.ExitFailed, append(produce(`"`+strings.Repeat("a", 20_000)), "-X", "max.request.size=1000")...), "too long")
	require.Contains(t, fails(t, cli.ExitUsage, append(produce("{}"), "-k", ":")...), "use --key")

	succeeds(t, produce("\ufeff{\r\n  \"id\": 9007199254740993,\r\n  \"a\": \"<} \\\"\"\r\n}\r\n[\n {\"b\": [1, 2]},\n [3], 4, \"x y\"]{}[]5")...)
	require.Equal(t, `{"id":9007199254740993,"a":"<} \""} {"b":[1,2]} [3] 4 "x y" {} 5 `, succeeds(t, "consume", "orders", "-e", "-f", "%s "))
}
