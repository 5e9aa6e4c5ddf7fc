package records_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	. "github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
)

func parse(t *testing.T, text string) Filter {
	f, err := ParseFilter(text)
	require.NoError(t, err, text)
	return f
}

func TestAFilterSearchesBinaryDataAsBytesAndAsHex(t *testing.T) {
	for _, data := range []string{"\x08\x01\x12\x05ERROR", "\x1b[31mERROR\x1b[0m", "ERROR in K\xf6ln", string(make([]byte, 2<<20)) + "ERROR\x00"} {
		for prefix, raw := range map[string]consumer.Record{"": {Value: []byte(data)}, "key:": {Key: []byte(data)},
			"header:": {Headers: consumer.Headers{{Key: "h", Value: []byte(data)}}}} {
			r := Source{}.Decode(t.Context(), raw)
			require.True(t, parse(t, prefix+"error").Matches(&r), "%s%.20q", prefix, data)
			require.Equal(t, len(data) < 100, parse(t, prefix+`"45 52 52"`).Matches(&r), "%s%.20q", prefix, data)
			require.False(t, parse(t, prefix+"warn").Matches(&r))
		}
	}
}

func TestAFilterSearchesTheBytesOfDecodedDataOnlyForOmittedFields(t *testing.T) {
	raw := consumer.Record{Value: []byte("\n\x08order-202\x04Lyon")}
	whole := ForFilter(raw, seam.Reading{}, seam.Reading{JSON: []byte(`{"id":"order-20","to":"Lyon"}`)})
	require.False(t, parse(t, "order-202").Matches(whole))
	partial := ForFilter(raw, seam.Reading{}, seam.Reading{JSON: []byte(`{"id":"order-20"}`), Omitted: "field 6"})
	require.True(t, parse(t, "lyon").Matches(partial))
}

func TestASearchWithoutAMatchNamesTheConditionsThatNoRecordMet(t *testing.T) {
	search := func(text string, values ...string) *Search {
		s := NewSearch(parse(t, text))
		for _, value := range values {
			s.Matches(new(Source{}.Decode(t.Context(), consumer.Record{Key: []byte("cust-42"), Value: []byte(value)})))
		}
		return s
	}
	for text, want := range map[string][]string{
		"id = 42":                nil,
		"value.id == 42":         {`no record of 2 has a field "value.id" in its value`},
		"key = cust-42":          {`no record of 2 has a field "key" in its value`},
		"txid = a id = 7":        {`no record of 2 has a field "txid" in its value`, "no record of 2 has id = 7"},
		"tags = new":             {"no record of 2 has tags = new"},
		"lines[0].item pen":      {`no record of 2 has the text "lines[0].item"`},
		"key:43 header:a":        {`no record of 2 has the text "43" in its key`, `no record of 2 has the text "a" in a header`},
		"id = 42 lines.item=ink": {"no record of 2 meets all conditions, although each is met by some record"},
	} {
		s := search(text, `{"id":42,"txId":"a","tags":[],"lines":[{"item":"pen"}]}`, `{"id":43,"lines":[{"item":"ink"}]}`)
		require.Equal(t, want, s.Unmet(), text)
		require.Empty(t, s.Blind())
	}
	require.Empty(t, search("lyon").Unmet())
	require.Contains(t, search("id = 42", `{"id":42}`, "\x08\x2a").Blind(), "cannot see the fields of 1 binary value")
	require.Empty(t, search("42", `{"id":42}`, "\x08\x2a").Blind())
}

func TestWithKeyTakesOnlyThatKey(t *testing.T) {
	for _, c := range []struct {
		raw, json string
		yes, no   []string
	}{
		{"cust-4", "", []string{"cust-4"}, []string{"cust", "CUST-4", "cust-42", `"cust-4"`}},
		{"\x00*", "", []string{"\x00*", "00 2a"}, []string{"*", "2a"}},
		{"\x00", `"ann"`, []string{"ann", `"ann"`}, []string{"an", "null"}},
		{"\x00", `9007199254740993`, []string{"9007199254740993"}, []string{"9007199254740992", "900"}},
		{"\x00", `{"id":"7","tags":["a"]}`, []string{`{ "tags": ["a"], "id": 7 }`}, []string{`{"id":7}`, "7", `{"id":7,"tags":"a"}`}},
	} {
		var key seam.Reading
		if c.json != "" {
			key.JSON = []byte(c.json)
		}
		r := ForFilter(consumer.Record{Key: []byte(c.raw)}, key, seam.Reading{})
		for want, keys := range map[bool][]string{true: c.yes, false: c.no} {
			for _, typed := range keys {
				require.Equal(t, want, Filter{}.WithKey(typed).Matches(r), "%q for %q %s", typed, c.raw, c.json)
			}
		}
	}
}
