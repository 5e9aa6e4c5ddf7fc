package compress_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/compress"
)

func TestAPackerWritesWhatEveryoneReads(t *testing.T) {
	d := compress.NewDecompressor()
	rnd := rand.New(rand.NewPCG(1, 2))
	for _, codec := range codecs {
		c := compressor(t, codec, compress.DefaultLevel)
		for _, size := range []int{0, 1, 100_000, 1 << 20, 1<<20 + 1, 5 << 20} {
			src := bytes.Repeat([]byte("a line of a log, and "), size/21+1)[:size]
			copy(src[size/2:], noise(size/5))
			p := c.Pack([]byte("before"))
			for rest := src; len(rest) > 0; {
				n := min(len(rest), 1+rnd.IntN(3<<20))
				_, err := p.Write(rest[:n])
				require.NoError(t, err)
				rest = rest[n:]
			}
			packed, before := bytes.CutPrefix(p.Finish(), []byte("before"))
			require.True(t, before)
			if size <= 1<<20 {
				require.True(t, bytes.Equal(c.Append(nil, src), packed), "%s %d", codec, size)
			}
			got, err := d.Append(nil, codec, packed, compress.BrokerLimit)
			require.NoError(t, err, "%s %d", codec, size)
			require.True(t, bytes.Equal(src, got), "%s %d", codec, size)
		}
	}
}

func TestAPackerHoldsLittle(t *testing.T) {
	for _, codec := range codecs[1:] {
		c := compressor(t, codec, compress.DefaultLevel)
		piece := make([]byte, 64<<10)
		pack := func() {
			p := c.Pack(nil)
			for range 32 << 20 / len(piece) {
				_, _ = p.Write(piece)
			}
			p.Finish()
		}
		pack()
		const limit = uint64(12 << 20)
		allocated := limit
		for run := 0; run < 10 && allocated >= limit; run++ { // a sync.Pool may drop the Packer between two runs
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			pack()
			runtime.ReadMemStats(&after)
			allocated = after.TotalAlloc - before.TotalAlloc
		}
		require.Less(t, allocated, limit, codec)
	}
}

func ExampleCompressor_Pack() {
	c, err := compress.NewCompressor(compress.Gzip, compress.DefaultLevel)
	if err != nil {
		panic(err)
	}
	p := c.Pack(nil)
	for i := range 3 {
		fmt.Fprintf(p, "piece %d\n", i)
	}
	text, err := compress.NewDecompressor().Append(nil, compress.Gzip, p.Finish(), 0)
	fmt.Printf("%s%v\n", text, err)
	// Output:
	// piece 0
	// piece 1
	// piece 2
	// <nil>
}
