package record_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/record"
)

// TryAppend has a path of its own for common records. This passes each of its limits.
func TestTryAppendWritesWhatAppendWrites(t *testing.T) {
	filler := bytes.Repeat([]byte{0xa5}, 9000)
	var want, got record.Builder
	wantBuf, gotBuf := make([]byte, 0, 1<<17), bytes.Repeat([]byte{0xff}, 1<<17)
	both := func(timestamp int64, key, value []byte) {
		size := want.Size() + want.SizeOf(timestamp, key, value, nil)
		want.Append(timestamp, key, value, nil)
		if got.TryAppend(size-1, timestamp, key, value, nil) || !got.TryAppend(size, timestamp, key, value, nil) {
			t.Fatalf("a key of %d and a value of %d bytes make a batch of %d", len(key), len(value), size)
		}
	}
	for _, key := range [][]byte{nil, {}, filler[:1], filler[:63], filler[:64]} {
		for _, delta := range []int64{-1, 0, 63, 64, 8191, 8192} {
			want.Reset(wantBuf)
			got.Reset(gotBuf[:0])
			both(1000, key, nil)
			for _, n := range []int{0, 1, 56, 57, 58, 59, 63, 64, 127, 128, 8118, 8119, 8191, 8192} {
				both(1000+delta, key, filler[:n])
			}
			require.True(t, bytes.Equal(want.Seal(record.NoProducer()), got.Seal(record.NoProducer())), "%q, delta %d", key, delta)
		}
	}
	want.Reset(nil)
	got.Reset([]byte("an earlier batch")) // the buffer must grow
	for range 8200 {
		both(1000, nil, filler[:1])
	}
	require.True(t, bytes.Equal(want.Seal(record.NoProducer()), got.Seal(record.NoProducer())))
}
