package avro

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

// What Apache Avro for Java writes and accepts is compared in fakebroker/interop, with thousands of schemas.
func TestReaderOfOldData(t *testing.T) {
	record := func(fields string) string { return `{"type":"record","name":"R","fields":[` + fields + `]}` }
	for _, c := range []struct{ name, reader, writer, rule string }{
		{"wider number", `"double"`, `"int"`, ""},
		{"narrower number", `"int"`, `"long"`, "TYPE_MISMATCH"},
		{"bytes as text", `"string"`, `"bytes"`, ""},
		{"more kinds", `["null","string"]`, `"string"`, ""},
		{"fewer kinds", `"string"`, `["null","string"]`, "TYPE_MISMATCH"},
		{"another kind", `["null","string"]`, `"int"`, "MISSING_UNION_BRANCH"},
		{"new field", record(`{"name":"a","type":"int"}`), record(``), "READER_FIELD_MISSING_DEFAULT_VALUE"},
		{"new field with a default", record(`{"name":"a","type":"int","default":0}`), record(``), ""},
		{"renamed field", record(`{"name":"a","type":"int","aliases":["b"]}`), record(`{"name":"b","type":"int"}`), ""},
		{"renamed record", strings.Replace(record(``), `"R"`, `"S"`, 1), record(``), "NAME_MISMATCH"},
		{"missing symbol", `{"type":"enum","name":"E","symbols":["A"]}`, `{"type":"enum","name":"E","symbols":["A","B"]}`, "MISSING_ENUM_SYMBOLS"},
		{"missing symbol with a default", `{"type":"enum","name":"E","symbols":["A"],"default":"A"}`, `{"type":"enum","name":"E","symbols":["A","B"]}`, ""},
		{"another size", `{"type":"fixed","name":"F","size":2}`, `{"type":"fixed","name":"F","size":3}`, "FIXED_SIZE_MISMATCH"},
		{"recursive", record(`{"name":"a","type":["null","R"]}`), record(`{"name":"a","type":["null","R"]}`), ""},
	} {
		reader, err := Parse(c.reader, nil)
		require.NoError(t, err)
		writer, err := Parse(c.writer, nil)
		require.NoError(t, err)
		found := reader.CanRead(writer)
		if c.rule == "" {
			require.Empty(t, found, c.name)
			continue
		}
		require.Len(t, found, 1, c.name)
		require.Equal(t, c.rule, found[0].Rule, c.name)
	}
}

func FuzzParse(f *testing.F) {
	f.Add(`{"type":"record","name":"a.R","aliases":["S"],"fields":[{"name":"x","type":["null","R"],"default":null,"order":"ignore"}]}`, `{"type":"enum","name":"E","symbols":["A"],"default":"A"}`)
	f.Add(`{"type":"array","items":{"type":"fixed","name":"F","size":3,"x":[1.50,true]}}`, `{"type":"map","values":"E"}`)
	f.Fuzz(func(t *testing.T, a, b string) {
		imports := []schema.Import{{Name: "a", Text: a}}
		one, err := Parse(a, nil)
		if stored, lax := Stored(a, nil); lax == nil {
			stored.CanRead(stored)
		}
		if err != nil {
			return
		}
		again, err := Parse(one.Canonical(), nil)
		require.NoError(t, err, "the canonical text of %s", a)
		require.Equal(t, one.Canonical(), again.Canonical())
		normal, err := Parse(one.Normal(), nil)
		require.NoError(t, err)
		require.Equal(t, one.Normal(), normal.Normal())
		require.Empty(t, one.CanRead(again), a)
		if two, err := Parse(b, imports); err == nil {
			one.CanRead(two)
			two.Format("resolved")
		}
	})
}
