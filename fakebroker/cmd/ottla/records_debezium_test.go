package main

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDebeziumsChangesAreDecoded(t *testing.T) {
	k := startBroker(t)
	for format, c := range map[string]struct {
		snapshot, insert []string // parts of the JSON
		warning          string
	}{
		"avro": {snapshot: []string{`"quantity":-32768`, `"price":12345678.90`, `"tags":["green","süß"]`},
			insert: []string{`"id":9007199254740993`, `"stock":null`}},
		"protobuf": {snapshot: []string{`"quantity":-32768`, `"price":{"value":"SZYC0g==","precision":10,"scale":2}`},
			insert: []string{`"id":"9007199254740993"`}},
		"json": {snapshot: []string{`"quantity":-32768`, `"price":"SZYC0g=="`},
			insert: []string{`"id":9007199254740993`}, warning: `offset 2: .* violates its schema: at '/after/ratio'`},
	} {
		t.Run(format, func(t *testing.T) {
			var recording struct {
				Schemas []struct{ Subject, SchemaType, Schema string }
				Records []struct{ Value []byte }
			}
			text, err := os.ReadFile("../../registry/testdata/debezium/" + format + ".json")
			require.NoError(t, err)
			require.NoError(t, json.Unmarshal(text, &recording))

			succeeds(t, "topics", "create", format+":1")
			url := startRegistry(t)
			for _, s := range recording.Schemas {
				registerSchema(t, url, format+s.Subject, s.SchemaType, s.Schema)
			}
			var stored struct{ ID byte }
			shown := succeeds(t, "registry", "schema", format+"shop.public.orders-value", "-o", "json")
			require.NoError(t, json.Unmarshal([]byte(shown), &stored))
			for _, r := range recording.Records[:4] {
				r.Value[4] = stored.ID
				k.send(t, format, noon, string(r.Value))
			}

			code, out, errs := typed(t, "", "consume", format, "-e", "--decode")
			require.Zero(t, code, errs)
			require.Regexp(t, c.warning, errs)
			require.Equal(t, c.warning == "", errs == "", errs)
			lines := strings.Split(strings.TrimSpace(out), "\n")
			require.Len(t, lines, 4)
			for i, parts := range [][]string{c.snapshot, c.insert, {`"ratio":"NaN"`, `"PAID"`}, {`"op":"d"`}} {
				for _, part := range parts {
					require.Contains(t, lines[i], part)
				}
			}
		})
	}
}
