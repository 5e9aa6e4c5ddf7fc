package compress_test

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/pierrec/lz4/v4"

	"github.com/ottla-kafka/ottla/wire/compress"
)

// eachInput runs f for each codec, payload and size of a batch. It gets 2 MiB of different batches, because a processor
// learns the branches of a single one.
func eachInput(b *testing.B, f func(b *testing.B, c compress.Codec, batches [][]byte)) {
	random := payload{"noise", func(rnd *rand.Rand, _ int) []byte {
		value := make([]byte, 4<<10)
		for i := range value {
			value[i] = byte(rnd.Uint32())
		}
		return value
	}}
	for _, c := range codecs[1:] {
		for _, p := range append([]payload{random}, payloads...) {
			for _, size := range []int{256, 16 << 10, 128 << 10, 1_000_000} {
				b.Run(fmt.Sprintf("%s/%s/%d", c, p.name, size), func(b *testing.B) { f(b, c, p.batches(size, 2<<20)) })
			}
		}
	}
}

// measure calls f with the inputs in turn. Each stands for size bytes of records.
func measure(b *testing.B, size int, inputs [][]byte, f func([]byte)) {
	f(inputs[0])
	b.ReportAllocs()
	b.SetBytes(int64(size))
	for i := 0; b.Loop(); i++ {
		f(inputs[i%len(inputs)])
	}
}

// BenchmarkCompress compares DefaultLevel with franz-go's way, and for zstd with Kafka's default level. "stored" is
// the share of the bytes that is left. With the tag purego, "ottla" is the libraries' block encoders in our frames.
func BenchmarkCompress(b *testing.B) {
	eachInput(b, func(b *testing.B, c compress.Codec, batches [][]byte) {
		e, size := compressor(b, c, compress.DefaultLevel), len(batches[0])
		dst := make([]byte, 0, e.Bound(size))
		run := func(name string, f func(dst, src []byte) []byte) {
			b.Run(name, func(b *testing.B) {
				stored := 0
				for _, src := range batches {
					stored += len(f(dst, src))
				}
				measure(b, size, batches, func(src []byte) { f(dst, src) })
				b.ReportMetric(float64(stored)/float64(size*len(batches)), "stored")
			})
		}
		run("franz", franz(b, c))
		run("ottla", e.Append)
		if c == compress.Zstd {
			run("level3", compressor(b, c, 3).Append)
		}
	})
}

// BenchmarkDecompress decodes what franz-go writes, into fresh memory and into a buffer that is used again.
func BenchmarkDecompress(b *testing.B) {
	eachInput(b, func(b *testing.B, c compress.Codec, batches [][]byte) {
		d, peer, size := compress.NewDecompressor(), franz(b, c), len(batches[0])
		for i, src := range batches {
			batches[i] = peer(nil, src)
		}
		run := func(name string, f func(src []byte) ([]byte, error)) {
			b.Run(name, func(b *testing.B) {
				measure(b, size, batches, func(src []byte) {
					if out, err := f(src); err != nil || len(out) != size {
						b.Fatal(len(out), err)
					}
				})
			})
		}
		switch c {
		case compress.Snappy:
			run("franz", func(src []byte) ([]byte, error) { return s2.Decode(nil, src) })
		case compress.Lz4:
			r, out := lz4.NewReader(nil), new(bytes.Buffer)
			run("franz", func(src []byte) ([]byte, error) {
				r.Reset(bytes.NewReader(src))
				out.Reset()
				_, err := out.ReadFrom(io.LimitReader(r, compress.ClientLimit))
				return bytes.Clone(out.Bytes()), err
			})
		}
		run("fresh", func(src []byte) ([]byte, error) { return d.Append(nil, c, src, 0) })
		dst := make([]byte, 0, size+64)
		run("reused", func(src []byte) ([]byte, error) { return d.Append(dst, c, src, 0) })
	})
}
