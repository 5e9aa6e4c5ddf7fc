package format

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

func FuzzDelayedRow(f *testing.F) {
	seeds := []string{"", "\x01\x01", "\x02k\x00\x02h\x01", "\x02k\x02v\x02h", "\x03\x01", "\x08ab", "\xff\xff"}
	for _, b := range seeds {
		f.Add([]byte(b))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		var r, again consumer.Record
		if ParseDelayed(&r, b) != nil {
			require.Zero(t, r)
			return
		}
		row := AppendField(AppendField(nil, r.Key), r.Value)
		for _, h := range r.Headers {
			row = AppendField(AppendField(row, append([]byte{}, h.Key...)), h.Value)
		}
		require.NoError(t, ParseDelayed(&again, row))
		require.Equal(t, r, again)
	})
}

func FuzzMoveOfRegroup(f *testing.F) {
	seeds := []string{"", "\x00", "old\x00", "new\x01", "\x06newold\x02", "\x08new\x02", "\x01\x02", "\x02", "v\x03"}
	for _, b := range seeds {
		f.Add([]byte(b))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if old, next, err := SplitMove(b); err == nil {
			kind := b[len(b)-1]
			require.Equal(t, []bool{kind != OnlyNew, kind != OnlyOld}, []bool{old != nil, next != nil})
			require.True(t, bytes.HasSuffix(b[:len(b)-1], append(bytes.Clone(next), old...)))
		}
	})
}
