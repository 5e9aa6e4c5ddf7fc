package protobuf

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

const (
	javaMap = `repeated .Event.LabelsEntry labels = 1;
		message LabelsEntry { option map_entry = true; string key = 1; string value = 2; }`
	created = ` message Created { int32 id = 1; } `
)

func event(t *testing.T, body string) *Schema {
	s, err := Parse(`syntax = "proto3"; message Event { `+body+` }`, nil)
	require.NoError(t, err)
	return s
}

func TestTheStoredTextKeepsTheIndexesOfItsSource(t *testing.T) {
	const byHand = "map<string, string> labels = 1;"
	for body, want := range map[string]string{
		javaMap + created: "\x04\x00\x02",
		created + javaMap: "\x04\x00\x00",
		byHand + created:  "\x04\x00\x00",
		strings.ReplaceAll(javaMap, "LabelsEntry", "labelsEntry") + created: "\x04\x00\x02", // from a dynamic message
		javaMap + "map<int32, bool> flags = 2;" + created:                   "\x04\x00\x02",
	} {
		stored, err := Parse(event(t, body).Canonical(), nil)
		require.NoError(t, err)
		require.Equal(t, event(t, body).Canonical(), stored.Canonical())
		indexes, err := stored.Indexes("Event.Created")
		require.NoError(t, err)
		require.Equal(t, want, string(indexes), body)
		require.Empty(t, stored.CanRead(event(t, byHand+created)), body)
		require.NotContains(t, stored.Normal(), "map_entry")
	}
	descriptor, err := Parse(event(t, byHand+created).Format("serialized"), nil)
	require.NoError(t, err)
	require.Equal(t, event(t, javaMap+created).Canonical(), descriptor.Canonical())
	require.Equal(t, event(t, byHand+created).Canonical(), descriptor.Former())
	require.Equal(t, event(t, byHand).Canonical(), event(t, javaMap).Canonical())
}

func TestJavasMapIsAMapInAnImport(t *testing.T) {
	s, err := Parse(`syntax = "proto3"; import "event.proto"; message Log { Event last = 1; }`,
		[]schema.Import{{Name: "event.proto", Text: `syntax = "proto3"; message Event { ` + javaMap + ` }`}})
	require.NoError(t, err)
	v, _, err := s.Values([]byte{0})
	require.NoError(t, err)
	text, err := v.JSON([]byte("\x0a\x08\x0a\x06\x0a\x01a\x12\x01b"))
	require.NoError(t, err)
	require.JSONEq(t, `{"last":{"labels":{"a":"b"}}}`, string(text))
}

func TestAnEntryThatIsNoneIsRefused(t *testing.T) {
	for _, change := range [][2]string{{"string value = 2;", ""}, {"string key", "double key"}, {"key = 1", "key = 3"},
		{"repeated ", ""}, {"repeated .Event.LabelsEntry", "string"}, {"string value", "repeated string value"},
		{"labels = 1;", "labels = 1; repeated LabelsEntry more = 2;"}} {
		_, err := Parse(`syntax = "proto3"; message Event { `+strings.Replace(javaMap, change[0], change[1], 1)+` }`, nil)
		require.Error(t, err, change)
	}
}

func TestOptionsSurviveTheStoredText(t *testing.T) {
	for value, want := range map[string]string{
		`{ labels: { key: "a" value: "b" } }`: `key: "a"`,
		`{ limit: inf }`:                      "limit: inf",
	} {
		s, err := Parse(`syntax = "proto3"; import "google/protobuf/descriptor.proto";
			message Event { `+javaMap+created+` double limit = 2; }
			extend google.protobuf.FieldOptions { Event sample = 50000; double most = 50001; float least = 50002; }
			message Log { int32 n = 1 [(sample) = `+value+`, (most) = inf, (least) = -inf]; }`, nil)
		require.NoError(t, err)
		require.Contains(t, s.Canonical(), want)
		stored, err := Parse(s.Canonical(), nil)
		require.NoError(t, err)
		require.Equal(t, s.Canonical(), stored.Canonical())
	}
}
