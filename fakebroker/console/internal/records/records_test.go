package records

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

func TestFilters(t *testing.T) {
	r := Source{}.Decode(t.Context(), consumer.Record{Key: []byte("customer-4711"), Headers: consumer.Headers{{Key: "source", Value: []byte("shop")}},
		Value: []byte(`{"id":9007199254740993,"total":99.5,"cents":"9950","to":"New York","gift":true,"note":null,"a.b":1,"lines":[{"item":"ink"},{"item":"nib 0.8"}]}`)})
	for want, filters := range map[bool][]string{
		true: {"", " ", "york", `"new york"`, "4711", "shop", "key:4711", "header:source", "header:source=shop", "total < 100", "total>=99.50", "cents < 10000",
			"id = 9007199254740993", "gift == true", "note = null", "lines != null", `lines.item = "nib 0.8"`, "to > M", "a.b=1", "total > 9 and key:47 ink", `"gift":true`},
		false: {"lyon", `"york new"`, "key:york", "key:shop", "header:4711", "total > 100", "total != 99.5", "id = 9007199254740992", "missing != 1", "to > 5",
			"item = ink", "total > 9 lyon", "total.x = 99.5"},
	} {
		for _, text := range filters {
			f, err := ParseFilter(text)
			require.NoError(t, err, text)
			require.Equal(t, want, f.Matches(&r), text)
		}
	}
}

// A form that nobody edits gives the same record, and no record or filter causes a panic.
func FuzzDraft(f *testing.F) {
	f.Add("", "\na\r\nb\r", "a=b", " \xff\"\n", "a>1", int64(1<<62))
	f.Add("\x00", `{"a":[1e999,"NaN"]}`, "", "", `a<Inf "`, int64(0))
	f.Add("k", "", "`a", "b`='c'", "key:", int64(-5))
	f.Fuzz(func(t *testing.T, key, value, name, header, filter string, ms int64) {
		raw := consumer.Record{Key: []byte(key), Value: []byte(value), Timestamp: time.UnixMilli(ms), Headers: consumer.Headers{{Key: name, Value: []byte(header)}, {Key: name}}}
		d, browser := Source{}.Draft(t.Context(), raw), strings.NewReplacer("\r\n", "\r\n", "\n", "\r\n", "\r", "\r\n")
		d.Key.Text, d.Value.Text, d.Headers = browser.Replace(d.Key.Text), browser.Replace(d.Value.Text), browser.Replace(d.Headers)
		again, err := Source{}.Build(t.Context(), d, raw)
		require.NoError(t, err)
		require.Equal(t, []any{raw.Key, raw.Value, raw.Headers}, []any{again.Key, again.Value, again.Headers})

		r := Source{}.Decode(t.Context(), raw)
		_, err = json.Marshal(r.Within(5))
		require.NoError(t, err)
		if parsed, err := ParseFilter(filter); err == nil {
			parsed.Matches(&r)
		}
	})
}
