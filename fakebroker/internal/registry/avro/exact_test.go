package avro

import (
	"encoding/binary"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAUnionTakesTheFirstBranchThatHoldsAValueExactly(t *testing.T) {
	for _, c := range []struct {
		union, text string
		branch      byte
	}{
		{`["null","float","long"]`, `20260131`, 2}, {`["float","long"]`, `7`, 0}, {`["float","long"]`, `123456790`, 1},
		{`["double","long"]`, `9007199254740993`, 1}, {`["float","double"]`, `0.123456789012`, 1},
		{`["float","double"]`, `1e-50`, 1}, {`["float","double"]`, `0.1`, 0}, {`["float","string"]`, `"NaN"`, 1},
		{`[` + logical("long", "timestamp-millis") + `,"string"]`, `"4711471147"`, 1},
		{`[` + logical("long", "timestamp-millis") + `,"string"]`, `"2026-01-31T09:00:00Z"`, 0},
	} {
		b, err := valuesOf(t, c.union).Payload([]byte(c.text))
		require.NoError(t, err, c)
		require.Equal(t, 2*c.branch, b[0], c)
	}
	for _, text := range []string{`20260131`, `1e-50`} {
		_, err := valuesOf(t, `"float"`).Payload([]byte(text))
		require.ErrorContains(t, err, "a float cannot hold "+text)
	}
}

func TestAStringInLatin1IsNotChanged(t *testing.T) {
	_, err := valuesOf(t, inRecord(`"string"`)).JSON([]byte("\x08k\xf6ln"))
	require.EqualError(t, err, `field "v": the string "k\xf6ln" is not UTF-8`)
}

func TestATypeWrittenDirectlyIntoAFieldIsRefused(t *testing.T) {
	for _, flat := range []string{`"array","items":"int"`, `"map","values":"int"`, `"enum","symbols":["A"]`,
		`"record","fields":[]`, `"fixed","size":1`} {
		_, err := Parse(inRecord(flat), nil)
		require.ErrorContains(t, err, `needs an object of its own: write {"name":"v","type":{"type":`)
		stored, err := Stored(inRecord(flat), nil)
		require.NoError(t, err)
		require.Empty(t, stored.CanRead(stored))
	}
}

func TestATypeMayBeUsedBeforeItsDefinition(t *testing.T) {
	v := valuesOf(t, `{"type":"record","name":"A","fields":[{"name":"a","type":"R"},{"name":"b","type":`+inRecord(`"int"`)+`}]}`)
	shown, err := v.JSON([]byte{2, 4})
	require.NoError(t, err)
	require.Equal(t, `{"a":{"v":1},"b":{"v":2}}`, string(shown))
}

func TestNineMillionValuesAreRefusedBeforeTheyAreDecoded(t *testing.T) {
	v := valuesOf(t, `{"type":"array","items":"int"}`)
	payload := append(binary.AppendVarint(nil, 9_000_000), strings.Repeat("\x02", 9_000_000)+"\x00"...)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := v.JSON(payload)
	runtime.ReadMemStats(&after)
	require.ErrorContains(t, err, "more than 2000000 values")
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(8<<20))
}

func TestChangedLogicalTypesAreDescribed(t *testing.T) {
	changes := func(before, after string) []string {
		old, err := Parse(inRecord(before), nil)
		require.NoError(t, err)
		s, err := Parse(inRecord(after), nil)
		require.NoError(t, err)
		found, err := s.ChangedMeanings(old)
		require.NoError(t, err)
		return found
	}
	require.Equal(t, []string{`the field "v" of R changes from timestamp-millis to timestamp-micros`},
		changes(logical("long", "timestamp-millis"), `["null",`+logical("long", "timestamp-micros")+`]`))
	require.Equal(t, []string{`the field "v" of R changes from string to decimal(10,2)`}, changes(`"string"`, price))
	require.Empty(t, changes(price, strings.Replace(price, "10", "12", 1)))
}
