package serde_test

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/jsonserde"
)

// storeJSON registers a schema, and returns a function that frames values as another language does.
func storeJSON(t *testing.T, s *site, topic, schema string) func(string) []byte {
	t.Helper()
	stored, err := s.Register(t.Context(), topic+"-value", serde.Schema{Type: serde.JSON, Text: schema})
	require.NoError(t, err, schema)
	return func(value string) []byte {
		return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(stored.ID)), value...)
	}
}

func TestStoredJSONSchemasAreReadAsJavaReadsThem(t *testing.T) {
	const (
		draft4  = `"$schema":"http://json-schema.org/draft-04/schema#",`
		draft20 = `"$schema":"https://json-schema.org/draft/2020-12/schema",`
		draft19 = `"$schema":"https://json-schema.org/draft/2019-09/schema",`
		undated = `"$schema":"http://json-schema.org/schema#",`
		isX     = `{"pattern":"^(?=x)"}`
	)
	withSite(t, func(t *testing.T, s *site) {
		for i, c := range []struct{ schema, good, bad string }{
			{draft4 + `"type":"object","required":[],"dependencies":{"a":[]}`, `{}`, `1`},
			{`"enum":["a","a",1,1.0]`, `"a"`, `"b"`},
			{`"required":["a","a"],"examples":{"a":1},"description":null`, `{"a":1}`, `{}`},
			{`"properties":{"examples":{"type":"string","examples":1}}`, `{"examples":"a"}`, `{"examples":1}`},
			{`"$ref":"#/parts/a","parts":{"a":{"required":["a","a"]}}`, `{"a":1}`, `{}`},
			{undated + `"items":[{"type":"string"}]`, `["a",1]`, `[1]`},
			{undated + `"minimum":0,"exclusiveMinimum":true`, `1`, `0`},
			{undated + `"prefixItems":[{"type":"string"}]`, `["a",1]`, `[1]`},
			{`"$schema":"https://example.com/ours","type":"string"`, `"a"`, `1`},
			{`"type":"string","format":"duration"`, `"PT0.5S"`, `1`},
			{`"type":"string","format":"uuid"`, `"abc"`, `1`},
			{`"type":"string","not":` + isX, `"a"`, `1`},
			{`"oneOf":[{"type":"string","allOf":[` + isX + `]},{"type":"string","maxLength":1}]`, `"a"`, `1`},
			{`"type":"string","if":` + isX + `,"then":{"minLength":5}`, `"a"`, `1`},
			{`"type":"object","patternProperties":{"^(?=x)":{"type":"string"}}`, `{"a":1}`, `1`},
			{draft20 + `"contains":{"type":"string","pattern":"^(?=x)"},"maxContains":1`, `["x","a"]`, `[1]`},
			{draft20 + `"type":"object","patternProperties":{"(?=x)":{}},"unevaluatedProperties":false`,
				`{"x":1}`, `1`},
			{`"properties":{"a":` + isX + `},"not":{"required":["b"]}`, `{"a":"x"}`, `{"b":1}`},
			// These references name the inner schema, but lead to the root, whose pattern is not checked.
			{draft20 + `"$dynamicAnchor":"n","pattern":"^(?=x)","items":{"$id":"inner","$dynamicAnchor":"n",` +
				`"type":"array","items":{"not":{"$dynamicRef":"#n"}}}`, `[["a"]]`, `[1]`},
			{draft19 + `"$recursiveAnchor":true,"pattern":"^(?=x)","items":{"$id":"inner","$recursiveAnchor":true,` +
				`"type":"array","items":{"not":{"$recursiveRef":"#"}}}`, `[["a"]]`, `[1]`},
			// Without a removed check, "not" stays in force.
			{draft20 + `"$dynamicAnchor":"n","type":"array","items":{"not":{"$dynamicRef":"#n"}}`, `[1]`, `[[]]`},
			{draft19 + `"$recursiveAnchor":true,"type":"array","items":{"not":{"$recursiveRef":"#"}}`, `[1]`, `[[]]`},
		} {
			topic := fmt.Sprint("t", i)
			frame := storeJSON(t, s, topic, "{"+c.schema+"}")
			values := must(jsonserde.New[json.RawMessage](s.Registry, "", serde.UseLatest(true)))
			got, err := values.Decode(topic, nil, frame(c.good))
			require.NoError(t, err, c.schema)
			require.Equal(t, frame(c.good), encode(t, values, topic, got))
			refused(t, "the JSON at")(values.Decode(topic, nil, frame(c.bad)))
		}
		_, err := jsonserde.New[any](s.Registry, `{"required":["a","a"]}`)
		require.ErrorContains(t, err, "the program's JSON schema")
		refused(t, "brackets")(s.Register(t.Context(), "x", serde.Schema{Type: serde.JSON, Text: `{"pattern":"(a"}`}))
	})
}

func TestFormatsAreCheckedOnlyForWriting(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		const schema = `{"oneOf":[{"format":"date-time"},{"format":"date"}]}`
		frame := storeJSON(t, s, "times", schema)
		times := must(jsonserde.New[string](s.Registry, schema))
		for _, text := range []string{"2026-01-31T09:00:00", "2026-01-31"} {
			require.Equal(t, text, decode(t, times, "times", frame(`"`+text+`"`)))
		}
		_, _, err := must(times.Encoder(t.Context(), "times"))(nil, "2026-01-31T09:00:00")
		require.ErrorContains(t, err, `violates the keyword "format"`)
	})
}

func TestANumberIsAFloatUnlessThatChangesIt(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		frame := storeJSON(t, s, "n", `{}`)
		values := must(jsonserde.New[any](s.Registry, ""))
		for text, want := range map[string]float64{"0": 0, "-2.50": -2.5, "9007199254740992": 1 << 53, "1e300": 1e300,
			"0.10000000000000001": 0.1, "0.30000000000000004": 0.30000000000000004, "0.0e-999": 0,
			"1000000000000000000": 1e18, "123456789012345680000": 1.2345678901234568e20} {
			require.Equal(t, any(want), decode(t, values, "n", frame(text)), text)
		}
		for _, text := range []string{"9007199254740993", "-9007199254740993", "1152921504606846976", "1e400", "1e-400",
			"1152921504606847000", "12345678901234567.89", "18446744073709551616"} {
			require.Equal(t, []any{`"`, json.Number(text), 1.0}, decode(t, values, "n", frame(`["\"",`+text+`,1]`)))
		}

		type inner struct{ A any }
		type outer struct {
			inner
			ID   int64
			Kept json.Number
			By   map[string]inner
			List []*inner
		}
		const text = `{"A":1,"ID":9007199254740993,"Kept":2,"By":{"k":{"A":3}},
			"List":[null,{"A":[4,9007199254740993]}]}`
		want := outer{inner{1.0}, 1<<53 + 1, "2", map[string]inner{"k": {3.0}},
			[]*inner{nil, {[]any{4.0, json.Number("9007199254740993")}}}}
		lax := must(jsonserde.New[outer](s.Registry, "", serde.Validate(false)))
		require.Equal(t, want, decode(t, lax, "n", frame(text)))
		refused(t, "after top-level value")(lax.Decode("n", nil, frame(text+"1")))
	})
}

// Each of these is the output of a serializer of Confluent, with the schema that it has generated.
func TestValidateReadsOffChecksOnlyWhatIsWritten(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		for i, c := range []struct{ property, value, problem string }{
			{`{"type":"array"}`, `null`, "/v is null, and the schema wants array"},
			{`{"type":"array","items":{"type":"integer"}}`, `"AAH/"`, "/v is string, and the schema wants array"},
			{`{"type":"array","items":{"type":"string"}}`, `["a",null]`, "/v/1 is null, and the schema wants string"},
			{`{"oneOf":[{"type":"null"},{"type":"number"}]}`, `"NaN"`, "/v is string, and the schema wants number"},
			{`{"type":"number"}`, `"APo="`, "/v is string, and the schema wants number"},
			{`{"oneOf":[{"type":"null"},{"required":["a"]}]}`, `{}`, `/v lacks the required properties ["a"]`},
			{`{"oneOf":[{"type":"string"},{"items":{"type":"null"}},{"type":"null"}]}`, `[1]`, "/v/0 is number"},
			{`{"oneOf":[{"items":{"type":"null"}},{"type":"string"}]}`, `[1]`, "/v/0 is number"},
		} {
			topic, schema := fmt.Sprint("t", i), `{"type":"object","properties":{"v":`+c.property+`}}`
			text := `{"v":` + c.value + `}`
			data := storeJSON(t, s, topic, schema)(text)
			_, err := must(jsonserde.New[json.RawMessage](s.Registry, schema)).Decode(topic, nil, data)
			refused(t, c.problem)(nil, err)
			require.ErrorContains(t, err, "pass serde.ValidateReads(false)")

			values := must(jsonserde.New[json.RawMessage](s.Registry, schema, serde.ValidateReads(false)))
			require.Equal(t, text, string(decode(t, values, topic, data)))
			_, _, err = must(values.Encoder(t.Context(), topic))(nil, json.RawMessage(text))
			require.ErrorContains(t, err, c.problem)
			require.NotContains(t, err.Error(), "ValidateReads")
		}
	})
}

func TestUseNumberGivesAllNumbersOneType(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		frame := storeJSON(t, s, "n", `{}`)
		for on, want := range map[bool][]any{
			true:  {json.Number("1"), json.Number("1798553432411286326")},
			false: {1.0, 1798553432411286326.0},
		} {
			values := must(jsonserde.New[[]any](s.Registry, "", serde.UseNumber(on), serde.ValidateReads(false)))
			require.Equal(t, want, decode(t, values, "n", frame(`[1,1798553432411286326]`)))
			require.Equal(t, want[:1], decode(t, values, "n", frame(`[1]`)))
			refused(t, "after top-level value")(values.Decode("n", nil, frame(`[1]1`)))
		}
	})
}
