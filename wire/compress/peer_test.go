package compress_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// franz returns a function that calls a codec's library as franz-go 1.22 does by default. It overwrites dst.
func franz(t testing.TB, c compress.Codec) func(dst, src []byte) []byte {
	var w interface {
		io.WriteCloser
		Reset(io.Writer)
	}
	switch c {
	case compress.Snappy:
		return s2.EncodeSnappy
	case compress.Zstd:
		z, err := zstd.NewWriter(nil, zstd.WithWindowSize(64<<10), zstd.WithEncoderConcurrency(1))
		require.NoError(t, err)
		return func(dst, src []byte) []byte { return z.EncodeAll(src, dst[:0]) }
	case compress.Lz4:
		w = lz4.NewWriter(nil)
	default:
		w = gzip.NewWriter(nil)
	}
	return func(dst, src []byte) []byte {
		out := bytes.NewBuffer(dst[:0])
		w.Reset(out)
		_, _ = w.Write(src) // a bytes.Buffer does not fail
		_ = w.Close()
		return out.Bytes()
	}
}

// payload makes the values of records.
type payload struct {
	name  string
	value func(rnd *rand.Rand, i int) []byte
}

var payloads = []payload{{"text100", sentence(100)}, {"text1024", sentence(1024)}, {"events", event}}

// sentence makes JSON of so many bytes, most of them from a vocabulary of 400 words.
func sentence(size int) func(*rand.Rand, int) []byte {
	rnd := rand.New(rand.NewPCG(5, uint64(size)))
	words := make([][]byte, 400)
	for i := range words {
		for range 3 + rnd.IntN(8) {
			words[i] = append(words[i], byte('a'+rnd.IntN(26)))
		}
	}
	return func(rnd *rand.Rand, _ int) []byte {
		b := fmt.Appendf(nil, `{"id":%d,"user":"u-%x","amount":%.4f,"text":"`,
			rnd.Int64N(1e12), rnd.IntN(1e6), 1000*rnd.Float64())
		for len(b) < size {
			b = append(append(b, words[rnd.IntN(len(words))]...), ' ')
		}
		return append(b[:size-2], `"}`...)
	}
}

func event(rnd *rand.Rand, i int) []byte {
	pick := func(of ...string) string { return of[rnd.IntN(len(of))] }
	return fmt.Appendf(nil, `{"event_id":"%08x-%04x-4%03x-a%03x-%012x","type":"order.%s",`+
		`"occurred_at":"2026-12-25T10:00:%02d.%03dZ","customer":{"id":%d,"country":"%s","tier":"%s"},`+
		`"items":[{"sku":"SKU-%05d","quantity":%d,"price_cents":%d}],"source":"checkout-service","schema_version":3}`,
		rnd.Uint32(), rnd.IntN(1<<16), rnd.IntN(1<<12), rnd.IntN(1<<12), rnd.Int64N(1<<48),
		pick("created", "paid", "shipped"), i/1000%60, i%1000, rnd.IntN(1e6), pick("DE", "US", "FR", "JP"),
		pick("gold", "free"), rnd.IntN(3000), 1+rnd.IntN(4), rnd.IntN(20000))
}

// batches returns different batches of size bytes, with total bytes in all. A batch is records without keys, in
// Kafka's format; the last one is cut.
func (p payload) batches(size, total int) [][]byte {
	rnd := rand.New(rand.NewPCG(6, 7))
	all := make([][]byte, max(1, total/size))
	for i := range all {
		var b []byte
		for n := 0; len(b) < size; n++ {
			value := p.value(rnd, n)
			head := binary.AppendVarint([]byte{0, 0}, int64(n))
			head = binary.AppendVarint(append(head, 1), int64(len(value)))
			b = binary.AppendVarint(b, int64(len(head)+len(value)+1))
			b = append(append(append(b, head...), value...), 0)
		}
		all[i] = b[:size]
	}
	return all
}

func TestBatchesAreAboutAsSmallAsFranzGos(t *testing.T) {
	sizes := []int{16 << 10, 32 << 10, 128 << 10}
	if wiretest.Effort(t, false, true) {
		sizes = append(sizes, 1<<10, 4<<10, 8<<10, 64<<10, 512<<10, 1_000_000)
	}
	for _, c := range codecs[1:] {
		e, peer := compressor(t, c, compress.DefaultLevel), franz(t, c)
		for _, p := range payloads {
			for _, size := range sizes {
				ours, theirs := 0, 0
				for _, src := range p.batches(size, 128<<10) {
					ours, theirs = ours+len(e.Append(nil, src)), theirs+len(peer(nil, src))
				}
				assert.LessOrEqual(t, float64(ours)/float64(theirs), 1.05, "%s of %s, %d bytes", c, p.name, size)
			}
		}
	}
}

func TestZstdUsesTheLevelThatIsSet(t *testing.T) {
	at := func(level int, src []byte) []byte { return compressor(t, compress.Zstd, level).Append(nil, src) }
	small, large := payloads[1].batches(2<<10, 0)[0], payloads[1].batches(32<<10, 0)[0]
	for _, src := range [][]byte{small, large} {
		require.Less(t, len(at(3, src)), len(at(1, src)))
		require.Equal(t, at(3, src), at(0, src))
	}
	require.Equal(t, at(3, small), at(compress.DefaultLevel, small))
	require.Equal(t, at(1, large), at(compress.DefaultLevel, large))
}

// franz-go's frames allow blocks of 4 MiB, whatever their size is.
func TestLz4IsDecodedInTheRoomThatIsThere(t *testing.T) {
	d := compress.NewDecompressor()
	for _, src := range [][]byte{text(100_000), make([]byte, 100_000)} {
		frame := franz(t, compress.Lz4)(nil, src)
		for _, room := range []int{1, len(frame), len(src) - 1, len(src), len(src) + 1} {
			for _, head := range []string{"", "head"} {
				dst := append(make([]byte, 0, len(head)+room), head...)
				out, err := d.Append(dst, compress.Lz4, frame, 0)
				require.NoError(t, err)
				require.True(t, head+string(src) == string(out), "room for %d", room)
				require.Equal(t, room >= len(src), &out[0] == &dst[:1][0], "room for %d", room)
				require.Less(t, cap(out), 5*len(src))
			}
		}
	}
}

// fewestAllocations returns the lowest count of some runs. A sync.Pool may drop an item at any time, and under the race
// detector it drops one in four.
func fewestAllocations(f func()) float64 {
	fewest := testing.AllocsPerRun(1, f)
	for i := 0; i < 30 && fewest > 0; i++ {
		fewest = min(fewest, testing.AllocsPerRun(1, f))
	}
	return fewest
}

func TestABatchAllocatesOnlyItsResult(t *testing.T) {
	d := compress.NewDecompressor()
	src := text(20_000)
	for _, c := range codecs[2:] { // the library's gzip decoder allocates its tables
		e := compressor(t, c, compress.DefaultLevel)
		packed, plain := make([]byte, 0, e.Bound(len(src))), make([]byte, 0, len(src)+64)
		require.Zero(t, fewestAllocations(func() { packed = e.Append(packed[:0], src) }), c)
		require.Zero(t, fewestAllocations(func() { plain, _ = d.Append(plain[:0], c, packed, 0) }), c)
		require.Equal(t, src, plain)
		require.EqualValues(t, 1, fewestAllocations(func() { plain, _ = d.Append(nil, c, packed, 0) }), c)
		require.Less(t, cap(plain), len(src)*9/8, c)
	}
	// Java writes snappy in many blocks.
	e := compressor(t, compress.Snappy, compress.DefaultLevel)
	blocks := bytes.Repeat(e.Append(nil, src[:1000]), 20)
	require.EqualValues(t, 1, fewestAllocations(func() { _, _ = d.Append(nil, compress.Snappy, blocks, 0) }))
}
