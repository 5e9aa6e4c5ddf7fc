package format

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

func formatOf[T any]() *Format { return For[T](&Set{}, "t").Format }

func withCodec[T any]() *Format {
	var s Set
	Add(&s, producer.JSON[T], consumer.JSON[T], nil)
	return For[T](&s, "t").Format
}

type (
	money        struct{ Cents int64 }
	renamedMoney struct{ Cents int64 }
	amount       struct{ Amount int64 }
	migrating    struct{ Amount int64 }
	Chain        struct {
		*Chain
		Next  []Chain
		Cents int64
	}
	tangle struct{ A, B, C, D, E, F, G, H, I, J, K, L, M, N, O, P knot[knot[knot[knot[int]]]] }

	knot[T any] struct{ A, B, C, D, E, F, G, H, I, J, K, L, M, N, O, P T }
	box[T any]  struct{ A T }
	deep[T any] = box[box[box[box[box[box[box[T]]]]]]]
)

func (*migrating) UnmarshalJSON([]byte) error { return nil }

// Outlines are stored, so these texts must never change.
func TestOutlinesHaveTheirStoredText(t *testing.T) {
	type all struct {
		*money
		Odd     string `json:"a b/c=d;é,omitempty"`
		Quoted  int    `json:",string"`
		Skipped int    `json:"-"`
		Lines   [2]*struct{ Share float32 }
		Tags    map[string]bool
		At      time.Time
		Raw     json.RawMessage
		Data    []byte
	}
	for want, f := range map[string]*Format{
		"text": formatOf[[]byte](), "int64": formatOf[time.Duration](), "float64": formatOf[float64](),
		"?": withCodec[money](), "T": formatOf[time.Time](), "B": formatOf[bool](), "{Next:[@0];Cents:N;}": formatOf[Chain](),
		"{Cents:N;a+b%2Fc%3Dd%3B%C3%A9!:S;Quoted:Q;Lines:[{Share:G;}];Tags:<B>;At:T;Raw:*;Data:Y;}": formatOf[all](),
	} {
		require.Equal(t, want, f.KeyOutline())
		require.Equal(t, want, f.ValueOutline())
	}
	require.Equal(t, "{A:{Cents:N;};B:[@1];}", formatOf[struct {
		A money
		B []*money
	}]().ValueOutline())
	require.Less(t, len(formatOf[tangle]().ValueOutline()), 500, "it has a million paths")
}

func TestOnlyChangesThatLoseDataAreReported(t *testing.T) {
	type twoFields = struct{ A, B string }
	type fraction = struct{ Cents float64 }
	type tree struct {
		Next  []tree
		Cents int64
	}
	type split struct {
		Next  []struct{ Next []amount }
		Cents int64
	}
	for name, test := range map[string]struct {
		old, now   *Format
		key, value string
	}{
		"a renamed type":                 {old: formatOf[money](), now: formatOf[renamedMoney]()},
		"a renamed embedded type":        {old: formatOf[struct{ money }](), now: formatOf[struct{ *renamedMoney }]()},
		"a float for an integer in JSON": {old: formatOf[money](), now: formatOf[fraction]()},
		"a type is split": {old: formatOf[struct{ A, B money }](), now: formatOf[struct {
			A money
			B renamedMoney
		}]()},
		"a renamed recursive type": {old: formatOf[Chain](), now: formatOf[tree]()},
		"a pointer":                {old: formatOf[money](), now: formatOf[*money]()},
		"more bits in JSON":        {old: formatOf[struct{ Cents int32 }](), now: formatOf[money]()},
		"a named number":           {old: formatOf[int](), now: formatOf[time.Duration]()},
		"bytes for a string":       {old: formatOf[string](), now: formatOf[[]byte]()},
		"a Codec":                  {old: formatOf[int64](), now: withCodec[amount]()},
		"no Codec any more":        {old: withCodec[amount](), now: formatOf[money]()},
		"a type gains methods":     {old: formatOf[struct{ At money }](), now: formatOf[struct{ At json.RawMessage }]()},
		"a string for a time":      {old: formatOf[struct{ At time.Time }](), now: formatOf[struct{ At string }]()},
		"a pointer to a time":      {old: formatOf[struct{ At time.Time }](), now: formatOf[struct{ At *time.Time }]()},
		"a wider float":            {old: formatOf[struct{ Cents float32 }](), now: formatOf[fraction]()},
		"a tag keeps the name": {old: formatOf[money](), now: formatOf[struct {
			Amount int64 `json:"Cents"`
		}]()},
		"an optional field is added": {old: formatOf[money](), now: formatOf[struct {
			Note string `json:",omitempty"`
			money
		}]()},

		"a field is added":         {formatOf[struct{ A string }](), formatOf[twoFields](), `were ["A"], and are now ["A" "B"]`, ""},
		"a field is removed":       {formatOf[twoFields](), formatOf[struct{ A string }](), `and are now ["A"]`, ""},
		"fields are reordered":     {formatOf[twoFields](), formatOf[struct{ B, A string }](), `are now ["B" "A"]`, ""},
		"another case":             {formatOf[money](), formatOf[struct{ CENTS int64 }](), `are now ["CENTS"]`, ""},
		"a decoder of its own":     {formatOf[money](), formatOf[migrating](), `are now ["Amount"]`, ""},
		"JSON for text":            {formatOf[string](), formatOf[money](), "were strings or bytes, and are now JSON", "stream.Codec(producer.JSON[T]"},
		"a decoder for text":       {formatOf[string](), formatOf[migrating](), "and are now JSON", ""},
		"text for JSON":            {formatOf[money](), formatOf[string](), "were JSON", ""},
		"an integer for a time":    {formatOf[struct{ Cents time.Time }](), formatOf[money](), "a time has become an integer", "a time has become an integer"},
		"a time for an integer":    {formatOf[money](), formatOf[struct{ Cents time.Time }](), "has become a time", "has become a time"},
		"a narrower float":         {formatOf[fraction](), formatOf[struct{ Cents float32 }](), "has become a float32", "has become a float32"},
		"a float32 for an integer": {formatOf[money](), formatOf[struct{ Cents float32 }](), "has become a float32", "has become a float32"},
		"a map for a struct":       {formatOf[money](), formatOf[map[string]int](), "a struct has become a map", ""},

		"a field is renamed": {formatOf[money](), formatOf[amount](), `are now ["Amount"]`, "such as `json:\"Cents\"`"},
		"a nested one is renamed": {formatOf[struct{ L []money }](), formatOf[struct{ L []*amount }](),
			`are now ["L.Amount"]`, `lost the fields ["L.Cents"] and gained ["L.Amount"]`},
		"one at the eighth level is renamed": {formatOf[deep[money]](),
			formatOf[deep[amount]](), `["A.A.A.A.A.A.A.Amount"]`, `["A.A.A.A.A.A.A.Cents"]`},
		"a recursive type changes inside": {formatOf[tree](), formatOf[split](), `["Next.Next"]`, `gained ["Next.Next.Amount"]`},
		"a struct for a map":              {formatOf[map[string]int](), formatOf[money](), "a map has become a struct", "a map has become a struct"},
		"a map of another kind":           {formatOf[money](), formatOf[map[string]bool](), "has become a map", "an integer has become a bool"},
		"an integer for a float":          {formatOf[fraction](), formatOf[money](), "a float has become an", "a float has become an"},
		"a field is moved":                {formatOf[money](), formatOf[struct{ Price money }](), `["Price"]`, `lost the fields ["Cents"]`},
		"a field has another kind": {formatOf[money](), formatOf[struct{ Cents string }](),
			`an integer has become a string in the field "Cents"`, `an integer has become a string in the field "Cents"`},
		"a float for an integer": {formatOf[int64](), formatOf[float64](), "were int64, and are now float64", "were int64, and"},
		"text for an integer":    {formatOf[int64](), formatOf[string](), "are now strings", "are now strings"},
		"JSON for an integer":    {formatOf[int64](), formatOf[migrating](), "are now JSON", "are now JSON"},
	} {
		t.Run(name, func(t *testing.T) {
			for _, change := range [][2]string{
				{KeyChange(test.old.KeyOutline(), test.now.KeyOutline()), test.key},
				{ValueChange(test.old.ValueOutline(), test.now.ValueOutline()), test.value},
			} {
				require.Contains(t, change[0], change[1])
				require.Equal(t, change[1] == "", change[0] == "", change[0])
			}
		})
	}
}

func FuzzOutlines(f *testing.F) {
	f.Add("{a!:[<N>];b:*;}", "{a:[")
	f.Add("{a:@0;b:@7;}", "{a:{a:@1;b:@")
	f.Add("", "{:;:")
	f.Fuzz(func(t *testing.T, old, now string) {
		KeyChange(old, now)
		ValueChange(old, now)
		require.Empty(t, KeyChange(old, old)+ValueChange(old, old))
	})
}
