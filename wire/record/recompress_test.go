package record_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func repack(t *testing.T, batch []byte, codec compress.Codec) []byte {
	c, err := compress.NewCompressor(codec, compress.DefaultLevel)
	require.NoError(t, err)
	o := record.ReadOptions{Decompressor: compress.NewDecompressor(), Limit: compress.BrokerLimit}
	out, err := record.Recompress(batch, o, record.Stamp{ProducerID: 7, BaseSequence: 3}, c)
	require.NoError(t, err)
	require.NoError(t, record.Validate(out))
	return out
}

// A batch in another codec is what a producer with that codec would have sent.
func TestRecompressedBatchesAreThoseOfAProducer(t *testing.T) {
	wiretest.LongTest(t)
	small := record.NewBuilder(nil)
	small.Append(2000, nil, []byte("value"), []record.Header{{Key: "a"}, {Key: "b", Value: []byte("c")}})
	small.Append(1000, []byte("key"), nil, nil)
	stamp := record.Stamp{ProducerID: 7, BaseSequence: 3}
	all := []compress.Codec{compress.None, compress.Gzip, compress.Snappy, compress.Lz4, compress.Zstd}
	for _, b := range []*record.Builder{small, large()} {
		want := b.Seal(stamp)
		sources := all
		if b != small {
			sources = wiretest.Effort(t, []compress.Codec{compress.Lz4}, all)
		}
		for _, from := range sources {
			c, err := compress.NewCompressor(from, compress.DefaultLevel)
			require.NoError(t, err)
			sent := b.SealCompressed(nil, record.NoProducer(), c)
			for _, to := range all {
				require.Equal(t, string(want), string(repack(t, repack(t, sent, to), compress.None)), "%s to %s", from, to)
			}
		}
	}
}

func TestRecompressionClosesGaps(t *testing.T) {
	b := record.NewBuilder(nil)
	for _, delta := range []int32{2, 300, 70_000} {
		b.AppendAt(delta, 0, 1000, nil, []byte("v"), nil)
	}
	h, err := record.ParseHeader(repack(t, b.Seal(record.NoProducer()), compress.Gzip))
	require.NoError(t, err)
	require.EqualValues(t, 2, h.LastOffsetDelta)
	require.EqualValues(t, 3, h.Count)
}

func ExampleRecompress() {
	b := record.NewBuilder(nil)
	b.Append(1000, nil, []byte("hello"), nil)
	c, err := compress.NewCompressor(compress.Zstd, compress.DefaultLevel)
	if err != nil {
		panic(err)
	}
	batch, err := record.Recompress(b.Seal(record.NoProducer()), record.ReadOptions{Decompressor: compress.NewDecompressor()}, record.NoProducer(), c)
	if err != nil {
		panic(err)
	}
	h, err := record.ParseHeader(batch)
	fmt.Println(h.Codec(), h.Count, err)
	// Output: zstd 1 <nil>
}
