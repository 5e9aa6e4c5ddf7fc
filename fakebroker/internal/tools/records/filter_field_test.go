package records

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/rawjson"
)

// fieldsAt returns the values at a path of a tree from encoding/json, and whether the tree has that path.
func fieldsAt(value any, path []string) (fields []string, found bool) {
	switch v := value.(type) {
	case []any:
		for _, element := range v {
			more, has := fieldsAt(element, path)
			fields, found = append(fields, more...), found || has
		}
		return fields, found || len(path) == 0
	case map[string]any:
		for n := range path {
			if inner, ok := v[strings.Join(path[:n+1], ".")]; ok {
				return fieldsAt(inner, path[n+1:])
			}
		}
		value = "{}"
	case nil:
		value = "null"
	}
	if len(path) > 0 {
		return nil, false
	}
	_, isNumber := value.(json.Number)
	return []string{fmt.Sprint(value, " ", isNumber)}, true
}

func FuzzFieldsAgreeWithEncodingJSON(f *testing.F) {
	for _, value := range []string{`{"a":1}`, `{"a":1,"a":2}`, `{"a":2,"A":1}`, `{"\u0061":"\u0031"}`, `{"a":[]}`, `{"a":[[2],[null,1]]}`,
		`[{"a":{"b":1}},{"a":{}}]`, `{"a.b":1,"a":{"b":2}}`, `{"a":3,"a.b":1}`, `{"a.b":1,"ab":2}`, `{"a":{"":1},"":2}`, `{"a":1} x`,
		`{"a":1,"b":}`, `{"a":1`, `{"a":"x`, `"a"`, `{"a":true}`, `{"a":-1e999}`, ""} {
		for _, path := range []string{"a", "a.b", "a."} {
			f.Add(value, path)
		}
	}
	f.Fuzz(func(t *testing.T, value, path string) {
		fields, found := fieldsAt(parseJSON(value), strings.Split(path, "."))
		for _, wanted := range append(fields, "1 true", "2 true") {
			want := lacksField
			if slices.Contains(fields, wanted) {
				want = met
			} else if found {
				want = unmet
			}
			r := rawjson.NewReader(value)
			got := testAt(r, path+".", func(have string, isNumber bool) bool { return fmt.Sprint(have, " ", isNumber) == wanted })
			if r.Failed() {
				got = lacksField
			}
			require.Equal(t, want, got, wanted)
		}
	})
}

func TestAComparisonAllocatesNothingForOtherFields(t *testing.T) {
	filter, err := ParseFilter("customer > 9")
	require.NoError(t, err)
	allocs := func(items int) float64 {
		r := Record{Value: plain([]byte(`{"items":[` + strings.Repeat(`{"sku":"a\n","n":1},`, items) + `{}],"customer":10}`))}
		require.True(t, filter.Matches(&r))
		return testing.AllocsPerRun(10, func() { filter.Matches(&r) })
	}
	require.Less(t, allocs(1000), allocs(0)+5)
}
