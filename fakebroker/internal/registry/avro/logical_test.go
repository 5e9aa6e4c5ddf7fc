package avro

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func valuesOf(t testing.TB, text string) schema.Values {
	s, err := Parse(text, nil)
	require.NoError(t, err, text)
	v, err := s.Values()
	require.NoError(t, err, text)
	return v
}

const price = `{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}`

func logical(kind, name string) string {
	return fmt.Sprintf(`{"type":%q,"logicalType":%q}`, kind, name)
}

// inRecord wraps a type, so that bytes have their length.
func inRecord(kind string) string {
	return `{"type":"record","name":"R","fields":[{"name":"v","type":` + kind + `}]}`
}

func TestValuesAreShownAndTypedAsPeopleWriteThem(t *testing.T) {
	fixed := func(size int, more string) string {
		return fmt.Sprintf(`{"type":"fixed","name":"F","size":%d,%s}`, size, more)
	}
	for _, c := range []struct {
		kind, bytes string
		texts       []string // the first is the one that is shown
	}{
		{price, "\x0412", []string{`125.94`, `"125.94"`, `125.940`, `1.2594e2`}},
		{price, "\x02d", []string{`1.00`, `1`, `"1"`}},
		{price, "\x04\x01\xf4", []string{`5.00`, `"5.00"`}},
		{price, "\x02\xff", []string{`-0.01`, `"-.01"`}},
		{price, "\x04\x00\x80", []string{`1.28`}},
		{price, "\x02\x80", []string{`-1.28`}},
		{fixed(3, `"logicalType":"decimal","precision":6`), "\xff\xff\xfe", []string{`-2`}},
		{`["null",` + price + `]`, "\x02\x02d", []string{`1.00`, `"1.00"`, `{"bytes":1}`, `{"bytes.decimal":1}`}},
		{`["double",` + price + `]`, "\x02\x02d", []string{`{"bytes":1.00}`, `"1"`}},
		{strings.Replace(price, ":2}", ":2.0}", 1), "\x02d", []string{`1.00`}},
		{logical("bytes", "big-decimal"), "\x06\x02\x0f\x02", []string{`1.5`}},
		{logical("bytes", "decimal"), "\x02d", []string{`"d"`}}, // invalid without a precision
		{logical("int", "date"), "\x02", []string{`"1970-01-02"`, `1`}},
		{logical("int", "date"), "\x01", []string{`"1969-12-31"`}},
		{logical("int", "date"), "\xfe\xff\xff\xff\x0f", []string{`2147483647`}},
		{logical("int", "time-millis"), "\xc0\xa9\x07", []string{`"00:01:00"`, `"00:01"`, `60000`}},
		{logical("long", "time-micros"), "\x02", []string{`"00:00:00.000001"`}},
		{logical("long", "time-micros"), "\x01", []string{`-1`}},
		{logical("long", "timestamp-millis"), "\x01", []string{`"1969-12-31T23:59:59.999Z"`, `"1970-01-01 01:59:59.999+0200"`}},
		{logical("long", "timestamp-micros"), "\x02", []string{`"1970-01-01T00:00:00.000001Z"`, `1`}},
		{logical("long", "timestamp-nanos"), "\x02", []string{`"1970-01-01T00:00:00.000000001Z"`}},
		{logical("long", "local-timestamp-millis"), "\x00", []string{`"1970-01-01T00:00:00"`, `"1970-01-01"`}},
		{`["string",` + logical("int", "date") + `]`, "\x02\x00", []string{`{"int":"1970-01-01"}`, `0`}},
		{fixed(16, `"logicalType":"uuid"`), "0123456789abcdef", []string{`"30313233-3435-3637-3839-616263646566"`}},
		{fixed(12, `"logicalType":"duration"`), "\x00\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00",
			[]string{`{"months":0,"days":2,"milliseconds":0}`, `{"days":2}`}},
		{`"float"`, "\x00\x00\x80\x7f", []string{`"Infinity"`}},
		{`"bytes"`, "\x02\xff", []string{`"ÿ"`, `"\u00ff"`}},
		{`["int",{"type":"map","values":"int"}]`, "\x02\x02\x06int\x02\x00", []string{`{"map":{"int":1}}`}},
		{`{"type":"record","name":"D","fields":[{"name":"p","type":` + price + `,"default":"d"}]}`, "\x02d", []string{`{"p":1.00}`, `{}`}},
	} {
		v := valuesOf(t, inRecord(c.kind))
		shown, err := v.JSON([]byte(c.bytes))
		require.NoError(t, err, c.kind)
		require.Equal(t, `{"v":`+c.texts[0]+`}`, string(shown), c.kind)
		for _, text := range c.texts {
			b, err := v.Payload([]byte(`{"v":` + text + `}`))
			require.NoError(t, err, "%s as %s", text, c.kind)
			require.Equal(t, c.bytes, string(b), "%s as %s", text, c.kind)
		}
	}
	raw := valuesOf(t, price)
	b, err := raw.Payload([]byte("1"))
	require.NoError(t, err)
	require.Equal(t, "d", string(b), "a schema of bytes alone has no length")
	b, err = raw.JSON(b)
	require.NoError(t, err)
	require.Equal(t, "1.00", string(b))
}

func TestAValueThatWouldChangeIsRefused(t *testing.T) {
	for _, c := range [][3]string{
		{price, `1.005`, `field "v": expected a number with at most 8 digits before the point and 2 after it, not 1.005`},
		{price, `100000000`, "8 digits"}, {price, `"5,00"`, "8 digits"}, {price, `"d"`, "8 digits"}, {price, `null`, "8 digits"},
		{price, `"1e-99999"`, "8 digits"}, {`["null",` + price + `]`, `"5 EUR"`, "8 digits"},
		{logical("int", "date"), `"31.01.2026"`, `such as "2026-01-31"`},
		{logical("int", "time-millis"), `"25:00"`, `such as "09:30:00"`},
		{logical("long", "timestamp-millis"), `"2026-01-31T09:00:00.0001Z"`, "a timestamp-millis"},
		{logical("long", "timestamp-nanos"), `"2300-01-01"`, "a timestamp-nanos"},
		{logical("long", "local-timestamp-millis"), `"2026-01-31T09:00+02:00"`, `such as "2026-01-31T09:30:00"`},
		{`"int"`, `2147483648`, "range of int"}, {`"long"`, `1.5`, "a whole number"}, {`"float"`, `1e39`, "range of float"},
		{`"bytes"`, `"€"`, "each byte"}, {`["int","string"]`, `true`, "the union [int string]"},
		{`["null","R"]`, `{"v":{"w":1}}`, `field "v.v": record 'R' has no field "w"`}, {`["null","R"]`, `{}`, "has no default"},
	} {
		_, err := valuesOf(t, inRecord(c[0])).Payload([]byte(`{"v":` + c[1] + `}`))
		require.ErrorContains(t, err, c[2], c[1])
	}
}

func TestNestedUnionsAreConvertedInLinearTime(t *testing.T) {
	v := valuesOf(t, `{"type":"record","name":"A","fields":[{"name":"v","type":["null",
		{"type":"record","name":"B","fields":[{"name":"v","type":["null","B","A"]},{"name":"b","type":"int"}]},"A"]}]}`)
	allocations := func(depth int) float64 {
		text := strings.Repeat(`{"v":`, depth) + "null" + strings.Repeat("}", depth)
		return testing.AllocsPerRun(1, func() {
			b, err := v.Payload([]byte(text))
			require.NoError(t, err)
			shown, err := v.JSON(b)
			require.NoError(t, err)
			require.Equal(t, text, string(shown))
		})
	}
	require.Less(t, allocations(200), 15*allocations(20))
}

// A type that is used twice at each of 60 levels has 2^60 places.
func TestProblemsOfASharedTypeAreLimited(t *testing.T) {
	nested := func(leaf string) *Schema {
		text := `{"type":"record","name":"R0","fields":[{"name":"a","type":"` + leaf + `"}]}`
		for i := range 60 {
			text = fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"a","type":%s},{"name":"b","type":"R%d"}]}`, i+1, text, i)
		}
		s, err := Parse(text, nil)
		require.NoError(t, err)
		return s
	}
	require.Len(t, nested("int").CanRead(nested("long")), schema.MaxProblems)
}

// The reader finds each type only by an alias, so it tries half of its branches on average.
func TestAComparisonEndsAtItsLimitOfPairs(t *testing.T) {
	if !wiretest.Effort(t, false, true) {
		t.Skip("too large for the quick run; the part full sets OTTLA_EFFORT=full")
	}
	union := func(n int, branch string) *Schema {
		branches := make([]string, n)
		for i := range branches {
			branches[i] = fmt.Sprintf(`{"type":"fixed","size":1,`+branch+`}`, i)
		}
		s, err := Parse("["+strings.Join(branches, ",")+"]", nil)
		require.NoError(t, err)
		return s
	}
	compare := func(n int) []schema.Problem {
		return union(n, `"name":"New%d","aliases":["Old%[1]d"]`).CanRead(union(n, `"name":"Old%d"`))
	}
	require.Empty(t, compare(445), "99,681 pairs")
	for _, n := range []int{446, 2000} {
		problems := compare(n)
		require.Len(t, problems, 1)
		require.Equal(t, "TOO_LARGE", problems[0].Rule)
	}
}

func TestAnotherRegistrysInvalidDefaultDoesNotHideRecords(t *testing.T) {
	s, err := Stored(`{"type":"record","name":"my-record","fields":[{"name":"v","type":"int","default":null}]}`, nil)
	require.NoError(t, err)
	v, err := s.Values()
	require.NoError(t, err)
	shown, err := v.JSON([]byte{2})
	require.NoError(t, err)
	require.Equal(t, `{"v":1}`, string(shown))
}

func TestLimitsOfARecord(t *testing.T) {
	wide := valuesOf(t, `{"type":"bytes","logicalType":"decimal","precision":1000}`)
	nines := strings.Repeat("9", maxDecimalDigits)
	b, err := wide.Payload([]byte(nines))
	require.NoError(t, err)
	shown, err := wide.JSON(b)
	require.NoError(t, err)
	require.Equal(t, nines, string(shown))
	_, err = wide.JSON([]byte(strings.Repeat("9", 1<<20)))
	require.ErrorContains(t, err, "more than 1000 digits")
	_, err = wide.Payload([]byte(`"` + strings.Repeat(nines, 100) + `"`))
	require.ErrorContains(t, err, "at most 1000 digits")

	if !wiretest.Effort(t, false, true) {
		return
	}
	list := valuesOf(t, `{"type":"array","items":"boolean"}`)
	_, err = list.Payload([]byte("[" + strings.Repeat("true,", 1_999_990) + "true]"))
	require.NoError(t, err)
	_, err = list.Payload([]byte("[" + strings.Repeat("true,", 8_000_000) + "true]"))
	require.ErrorContains(t, err, "more than 2000000 values")
}
