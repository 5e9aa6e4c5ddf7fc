package record_test

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
)

// large returns records of more than 4 MiB, with null keys and headers among them.
func large() *record.Builder {
	rnd := rand.New(rand.NewPCG(1, 2))
	b := record.NewBuilder(nil)
	for i := range 200 {
		var key []byte
		if i%7 > 0 {
			key = bytes.Repeat([]byte("k"), rnd.IntN(100))
		}
		var headers []record.Header
		for range rnd.IntN(3) {
			headers = append(headers, record.Header{Key: "name", Value: make([]byte, rnd.IntN(300))})
		}
		value := make([]byte, rnd.IntN(60_000))
		for j := range len(value) / 2 {
			value[j] = byte(rnd.Uint32())
		}
		b.Append(1_700_000_000_000+int64(rnd.IntN(1000)), key, value, headers)
	}
	return b
}

func outlines(t *testing.T, batch []byte) (all []record.Outline, err error) {
	err = record.Outlines(batch, record.ReadOptions{Decompressor: compress.NewDecompressor(), Limit: compress.BrokerLimit}, func(o *record.Outline) bool {
		all = append(all, *o)
		return true
	})
	return all, err
}

// Records that pass by in pieces are seen as those that are in memory.
func TestLargeCompressedBatchesAreCheckedAsPlainOnes(t *testing.T) {
	plain := large().Seal(record.NoProducer())
	record.PatchBase(plain, 700, 3)
	require.Greater(t, len(plain), 5<<20)
	want, err := outlines(t, plain)
	require.NoError(t, err)
	require.Len(t, want, 200)
	checks := record.Checks{Keys: true, MinTimestamp: 1_700_000_000_000, MaxTimestamp: 1_700_000_000_900}
	o := record.ReadOptions{Decompressor: compress.NewDecompressor(), Limit: compress.BrokerLimit}
	found, err := record.CheckRecords(plain, o, checks)
	require.NoError(t, err)
	require.NotEmpty(t, found.Errors)
	records := large()
	for _, codec := range []compress.Codec{compress.Gzip, compress.Snappy, compress.Lz4, compress.Zstd} {
		c, err := compress.NewCompressor(codec, compress.DefaultLevel)
		require.NoError(t, err)
		batch := records.SealCompressed(nil, record.NoProducer(), c)
		record.PatchBase(batch, 700, 3)
		have, err := outlines(t, batch)
		require.NoError(t, err)
		require.Equal(t, want, have)
		again, err := record.CheckRecords(batch, o, checks)
		require.NoError(t, err)
		require.Equal(t, found, again)

		// What an Iterator refuses is refused: a count that is wrong, a record that is, bytes that are missing.
		for name, change := range map[string]func([]byte) []byte{
			"one record too many": func(b []byte) []byte { b[60]++; return b },
			"one too few":         func(b []byte) []byte { b[60]--; return b },
		} {
			damaged := patched(batch, func(b []byte) { change(b) })
			_, err := outlines(t, damaged)
			require.ErrorIs(t, err, record.ErrInvalid, "%s %s", codec, name)
		}
		cut := patched(batch[:len(batch)-3000], func(b []byte) {
			b[11], b[10], b[9], b[8] = byte(len(b)-12), byte((len(b)-12)>>8), byte((len(b)-12)>>16), 0
		})
		_, err = outlines(t, cut)
		require.ErrorIs(t, err, compress.ErrCorrupt, codec)
	}
	rnd := rand.New(rand.NewPCG(3, 4))
	c, err := compress.NewCompressor(compress.Lz4, compress.DefaultLevel)
	require.NoError(t, err)
	for i := range 12 { // a wrong byte in what is compressed, at the beginning of a record
		bytesOf := bytes.Clone(plain[record.HeaderSize:])
		at := 0
		for _, o := range want[:rnd.IntN(len(want))] {
			at += len(binary.AppendVarint(nil, int64(o.Size))) + o.Size
		}
		bytesOf[at+i] ^= 1 << rnd.IntN(8)
		packed := c.Append(bytes.Clone(plain[:record.HeaderSize]), bytesOf)
		size := len(packed) - 12
		damaged := patched(packed, func(b []byte) {
			b[8], b[9], b[10], b[11] = byte(size>>24), byte(size>>16), byte(size>>8), byte(size)
			b[22] |= byte(compress.Lz4)
		})
		it, err := record.Open(damaged, o)
		require.NoError(t, err)
		for range it.All() {
		}
		_, err = outlines(t, damaged)
		require.Equal(t, it.Err() == nil, err == nil, "%v, %v", it.Err(), err)
	}
}
