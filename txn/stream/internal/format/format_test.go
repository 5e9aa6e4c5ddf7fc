package format

import (
	"encoding/hex"
	"encoding/json"
	"math"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

// hasBytes checks a value against its bytes, in both directions.
func hasBytes[T any](t *testing.T, v T, name string, want []byte) {
	t.Helper()
	s := new(Set)
	c := For[T](s, "t")
	require.Equal(t, name, c.Format.Name)
	got, err := c.Encode(new([]byte("old")), v)
	require.NoError(t, err)
	require.Equal(t, want, got)
	got, err = s.EncodeAny("t", v)
	require.NoError(t, err)
	if require.Equal(t, want, got); want != nil {
		back, err := c.Load(got)
		require.NoError(t, err)
		clear(got)
		require.Equal(t, v, back)
	}
}

func fromHex(text string) []byte {
	b, _ := hex.DecodeString(text)
	return b
}

type (
	cents int32
	name  string
	blob  []byte
	level int
)

func (l level) MarshalText() ([]byte, error)  { return []byte("***"[:l]), nil }
func (l *level) UnmarshalText(b []byte) error { *l = level(len(b)); return nil }

func TestNumbersHaveTheBytesOfJavasSerializers(t *testing.T) {
	hasBytes(t, int8(-2), "int8", fromHex("fe"))
	hasBytes(t, int16(-2), "int16", fromHex("fffe"))
	hasBytes(t, int32(math.MinInt32), "int32", fromHex("80000000"))
	hasBytes(t, int64(-53), "int64", fromHex("ffffffffffffffcb"))
	hasBytes(t, -258, "int64", fromHex("fffffffffffffefe"))
	hasBytes(t, uint(258), "int64", fromHex("0000000000000102"))
	hasBytes(t, uint16(math.MaxUint16), "int16", fromHex("ffff"))
	hasBytes(t, uint64(math.MaxUint64), "int64", fromHex("ffffffffffffffff"))
	hasBytes(t, -1.5, "float64", fromHex("bff8000000000000"))
	hasBytes(t, math.Inf(1), "float64", fromHex("7ff0000000000000"))

	c := For[int32](new(Set), "t")
	for _, data := range []string{"", "123", "12345"} {
		_, err := c.Decode(nil, []byte(data))
		require.ErrorContains(t, err, "bytes are no int32, which has 4")
	}
}

func TestNamedTypesFollowTheirKindUnlessTheyMarshal(t *testing.T) {
	hasBytes(t, cents(258), "int32", fromHex("00000102"))
	hasBytes(t, time.Microsecond, "int64", fromHex("00000000000003e8"))
	hasBytes(t, name("é\xff"), "string", []byte("é\xff"))
	hasBytes(t, blob{0, 1}, "bytes", []byte{0, 1})
	hasBytes(t, level(2), "JSON", []byte(`"**"`))
	hasBytes(t, json.RawMessage(`[1]`), "JSON", []byte(`[1]`))
	hasBytes(t, true, "JSON", []byte("true"))
	hasBytes(t, float32(1.5), "JSON", []byte("1.5"))
	hasBytes(t, new("s"), "JSON", []byte(`"s"`))
}

func TestNullAndEmptyStayApart(t *testing.T) {
	hasBytes(t, "", "string", []byte{})
	hasBytes(t, []byte{}, "bytes", []byte{})
	hasBytes(t, []byte(nil), "bytes", nil)
	hasBytes(t, []int{}, "JSON", []byte("[]"))
	hasBytes(t, []int(nil), "JSON", nil)
	hasBytes(t, (*int)(nil), "JSON", nil)

	number, list, pointer := For[int16](new(Set), "t"), For[[]int](new(Set), "t"), For[*int](new(Set), "t")
	require.Equal(t, [][]byte{{0, 0}}, number.Format.Empty())
	require.Equal(t, [][]byte{[]byte("[]")}, list.Format.Empty())
	require.Empty(t, pointer.Format.Empty())
}

func TestACodecForATopicWinsAndThenTheLaterOne(t *testing.T) {
	s := new(Set)
	add := func(text string, topics ...string) []byte {
		own := []byte(text)
		Add(s, func([]byte, int) ([]byte, bool, error) { return own, false, nil }, consumer.JSON[int], topics)
		return own
	}
	first := add("first", "a")
	add("second")
	add("third")
	for topic, want := range map[string]string{"a": "first", "b": "third"} {
		c, buf := For[int](s, topic), new([]byte)
		got, err := c.Encode(buf, 1)
		require.NoError(t, err)
		require.Equal(t, want, string(got))
		clear(*buf)
	}
	require.Equal(t, "first", string(first), "the buffer is the encoder's own memory")
	require.NotEqual(t, For[int](s, "a").Format.ID, For[int](s, "b").Format.ID)
	require.Equal(t, "int64", For[int64](s, "a").Format.ID)
}

type (
	tree struct {
		Children []*tree
		At       time.Time
		Cache    func() `json:"-"`
		_        int
	}
	inner    struct{ N int }
	promoted struct{ inner }
	indirect struct{ *inner }
	partly   struct{ Shown, hidden int }
	private  struct{ hidden int }
	oneWay   struct{ N int }
	onePlace struct{ N int }
	counter  struct{ n int }
	tagged   struct {
		N int `json:"n"`
		M int `json:"N,omitempty"`
	}
	stamped struct {
		time.Time
		N int
	}
	left     struct{ N int }
	collides struct {
		inner
		left
	}
)

func (oneWay) MarshalJSON() ([]byte, error)     { return []byte("1"), nil }
func (p onePlace) MarshalText() ([]byte, error) { return []byte("p"), nil }

func (c *counter) MarshalJSON() ([]byte, error) { return json.Marshal(c.n) }
func (c *counter) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &c.n) }

// refused checks what is said about a type as state, and about it in a topic of the user. "" is no error.
func refused(t *testing.T, v any, asState, inTopic string) {
	t.Helper()
	f, _ := new(Set).choose(reflect.TypeOf(v), "t")
	for whole, want := range map[bool]string{true: asState, false: inTopic} {
		if err := f.Check(whole); want == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, want)
		}
	}
}

func TestJSONIsRefusedWhereItWouldLoseState(t *testing.T) {
	refused(t, tree{}, "", "")
	refused(t, promoted{inner{1}}, "", "")
	refused(t, tagged{}, "", "")
	refused(t, struct{}{}, "", "")
	refused(t, map[netip.Addr][]cents{}, "", "")
	refused(t, map[uint8]level{}, "", "")
	refused(t, partly{hidden: 1}, "the field hidden of format.partly is not exported", "")
	refused(t, map[string][]partly{}, "the field hidden", "")
	refused(t, private{hidden: 1}, "the field hidden", "the field hidden")
	refused(t, indirect{&inner{}}, "the field inner", "the field inner")
	refused(t, []any{}, "would come back with another type", "")
	refused(t, oneWay{}, "none to decode it", "")
	refused(t, map[onePlace]int{}, "none to decode it", "")
	refused(t, stamped{}, "the field N of format.stamped would be lost", "")
	refused(t, collides{inner{1}, left{2}}, `two fields with the name "N"`, "")
	refused(t, map[string]counter{}, "a pointer receiver", "")
	refused(t, map[string]*counter{}, "", "")
	refused(t, map[string][]counter{}, "", "")
	refused(t, struct{ C chan int }{}, "JSON has no chan int", "JSON has no chan int")
	refused(t, complex(1, 2), "JSON has no complex128", "JSON has no complex128")
	refused(t, map[float64]int{}, "strings or integers", "strings or integers")
	refused(t, map[inner]int{}, "strings or integers", "strings or integers")
}

func TestAMethodWithAPointerReceiverEncodesTheValue(t *testing.T) {
	hasBytes(t, counter{7}, "JSON", []byte("7"))
	hasBytes(t, struct{ C counter }{counter{7}}, "JSON", []byte(`{"C":7}`))
}
