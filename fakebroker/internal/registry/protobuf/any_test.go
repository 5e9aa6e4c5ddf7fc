package protobuf

import (
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

func TestAnAnyIsShownAndTypedWithItsMessage(t *testing.T) {
	s, err := Parse(`syntax = "proto3"; import "google/protobuf/any.proto"; import "tag.proto";
		message Envelope { google.protobuf.Any body = 1; } message Note { string text = 1; }`,
		[]schema.Import{{Name: "tag.proto", Text: `syntax = "proto3"; package shop; message Tag { int32 n = 1; }`}})
	require.NoError(t, err)
	v, _, err := s.Values([]byte{0})
	require.NoError(t, err)
	field := func(tag byte, b string) string { return string([]byte{tag, byte(len(b))}) + b }
	envelope := func(url, value string) string { return field(0x0a, field(0x0a, url)+field(0x12, value)) }
	for body, bytes := range map[string]string{
		`{"@type":"type.googleapis.com/Note","text":"hi"}`:                 envelope("type.googleapis.com/Note", "\x0a\x02hi"),
		`{"@type":"x/shop.Tag","n":7}`:                                     envelope("x/shop.Tag", "\x08\x07"),
		`{"@type":"x/google.protobuf.StringValue","value":"hi"}`:           envelope("x/google.protobuf.StringValue", "\x0a\x02hi"),
		`{"@type":"x/Other","value":"CAc="}`:                               envelope("x/Other", "\x08\x07"),
		`{"@type":"x/Envelope","body":{"@type":"x/Other","value":"CAc="}}`: envelope("x/Envelope", envelope("x/Other", "\x08\x07")),
		`{}`: "\x0a\x00",
	} {
		shown, err := v.JSON([]byte(bytes))
		require.NoError(t, err, body)
		require.JSONEq(t, `{"body":`+body+`}`, string(shown))
		b, err := v.Payload(shown)
		require.NoError(t, err, body)
		require.Equal(t, bytes, string(b), body)
	}
	b, err := v.Payload([]byte(`{"body":{"@type":"Note","text":"hi"}}`))
	require.NoError(t, err)
	require.Equal(t, envelope("type.googleapis.com/Note", "\x0a\x02hi"), string(b))
	_, err = v.Payload([]byte(`{"body":{"@type":"x/Nte","text":"hi"}}`))
	require.ErrorContains(t, err, `have no message "x/Nte"`)
}

func TestTheNestingOfAValueIsLimited(t *testing.T) {
	s, err := Parse(`syntax = "proto3"; import "google/protobuf/any.proto";
		message Option { string name = 1; google.protobuf.Any value = 2; Option next = 3; }`, nil)
	require.NoError(t, err)
	v, _, err := s.Values([]byte{0})
	require.NoError(t, err)
	field := func(tag byte, b []byte) []byte { return protowire.AppendBytes([]byte{tag}, b) }
	// Google's Option has the same first two fields. The schema does not import it.
	for _, url := range []string{"x/Option", "x/google.protobuf.Option"} {
		nested := func(levels int) []byte {
			b := field(0x0a, []byte(strings.Repeat("x", 32<<10)))
			for range levels {
				b = field(0x12, append(field(0x0a, []byte(url)), field(0x12, b)...))
			}
			return b
		}
		shown, err := v.JSON(nested(maxAnyDepth))
		require.NoError(t, err, url)
		b, err := v.Payload(shown)
		require.NoError(t, err, url)
		require.Equal(t, nested(maxAnyDepth), b, url)
		for _, levels := range []int{maxAnyDepth + 1, 400} {
			deep := nested(levels)
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err = v.JSON(deep)
			runtime.ReadMemStats(&after)
			require.ErrorContains(t, err, "more than 16 levels of Any", url)
			require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(100*len(deep)), url)
			_, err = v.Payload([]byte(`{` + strings.Repeat(`"value":{"@type":"`+url+`",`, levels) + `"name":""` +
				strings.Repeat("}", levels+1)))
			require.ErrorContains(t, err, "more than 16 levels of Any", url)
		}
	}
	chain := func(levels int) (b []byte) {
		for range levels {
			b = field(0x1a, b)
		}
		return b
	}
	_, err = v.JSON(chain(maxValueDepth - 1))
	require.NoError(t, err)
	_, err = v.JSON(chain(3 * maxValueDepth))
	require.ErrorContains(t, err, "more than 1000 levels")
}
