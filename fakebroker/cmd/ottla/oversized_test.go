package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestTooManyJSONValuesAreRefusedBeforeTheyAreParsed(t *testing.T) {
	startBroker(t, fakebroker.Topic("sums", 1))
	startRegistry(t)
	line(t, `{"type":"array","items":"int"}`, "registry register - -s sums-value --type avro")
	zeros := func(n int) string { return "[0" + strings.Repeat(",0", n-1) + "]" }
	const command = "produce sums -X max.request.size=1000 "
	for flags, input := range map[string]string{
		"--value-schema latest":               zeros(5000),
		"--value-schema latest --input jsonl": `{"value":"` + zeros(5000) + `"}`,
		"--input jsonl":                       `{"headers":` + zeros(5000) + `}`,
		"--input json-values":                 `{"a":` + zeros(5000) + `}`,
	} {
		require.Regexp(t, `stdin:1: .*too many values.*max.request.size`, refused(t, input, "%s", command+flags))
	}
	line(t, zeros(900), "%s--value-schema latest", command)
}

func TestAFileOfOffsetsWithMillionsOfLinesIsRefused(t *testing.T) {
	startBroker(t, fakebroker.Topic("orders", 1))
	file := fileWith(t, "orders,0,0"+strings.Repeat("\n", 2_000_000))
	require.Contains(t, fails(t, cli.ExitUsage, "groups", "reset-offsets", "billing", "--from-file", file), "2000000 lines or more")
}
