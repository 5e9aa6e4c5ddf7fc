package compress_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"sync"
	"testing"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// streamed puts the pieces of a Stream together.
func streamed(d *compress.Decompressor, c compress.Codec, src []byte, limit int) (all []byte, err error) {
	s := d.Stream(c, src, limit)
	defer s.Close()
	for {
		piece, err := s.Next()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return all, err
		}
		all = append(all, piece...)
	}
}

// forms returns src compressed in every way that clients know, by name.
func forms(t testing.TB, src []byte) map[string][]byte {
	all := make(map[string][]byte)
	for _, c := range codecs {
		all[c.String()] = compressor(t, c, compress.DefaultLevel).Append(nil, src)
	}
	all["snappy block"] = s2.EncodeSnappy(nil, src)
	var linked bytes.Buffer
	w := lz4.NewWriter(&linked) // blocks that refer to the one before
	require.NoError(t, w.Apply(lz4.BlockSizeOption(lz4.Block64Kb), lz4.ChecksumOption(true)))
	_, err := w.Write(src)
	require.NoError(t, errors.Join(err, w.Close()))
	all["lz4 tool"] = linked.Bytes()
	for _, window := range []int{1 << 20, 64 << 20} {
		var far bytes.Buffer
		z, err := zstd.NewWriter(&far, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(window))
		require.NoError(t, err)
		_, err = z.Write(src)
		require.NoError(t, errors.Join(err, z.Close()))
		all[fmt.Sprint("zstd stream ", window>>20)] = far.Bytes()
	}
	return all
}

func codecOf(name string) compress.Codec {
	for _, c := range codecs {
		if bytes.HasPrefix([]byte(name), []byte(c.String())) {
			return c
		}
	}
	return -1
}

// A Stream has the same bytes and the same errors as Append, whatever the size and wherever the batch is damaged.
func TestStreamsReadWhatAppendReads(t *testing.T) {
	d := compress.NewDecompressor()
	rnd := rand.New(rand.NewPCG(1, 2))
	for _, size := range []int{0, 1, 100, 70_000, 300_000, 5 << 20} {
		damages := 3
		if size > 1<<20 {
			damages = wiretest.Effort(t, 1, 3)
		}
		src := bytes.Repeat([]byte("a line of a log, and "), size/21+1)[:size]
		copy(src[size/2:], noise(size/5))
		for name, packed := range forms(t, src) {
			what := fmt.Sprint(name, " of ", size)
			c := codecOf(name)
			got, err := streamed(d, c, packed, compress.BrokerLimit)
			require.NoError(t, err, what)
			require.True(t, bytes.Equal(src, got), what)
			if size > 1 {
				_, err = streamed(d, c, packed, size-1)
				require.ErrorIs(t, err, compress.ErrTooLarge, what)
			}
			for range damages {
				bad := bytes.Clone(packed[:rnd.IntN(len(packed)+1)])
				if rnd.IntN(2) == 0 && len(bad) > 0 {
					bad = bytes.Clone(packed)
					bad[rnd.IntN(len(bad))] ^= 1 << rnd.IntN(8)
				}
				want, wantErr := d.Append(nil, c, bad, compress.BrokerLimit)
				got, err := streamed(d, c, bad, compress.BrokerLimit)
				require.Equal(t, errors.Is(wantErr, compress.ErrCorrupt), errors.Is(err, compress.ErrCorrupt), "%s: %v, %v", what, wantErr, err)
				if wantErr == nil {
					require.True(t, bytes.Equal(want, got), what)
				}
			}
		}
	}
}

// Many batches that become 32 MiB are read at the same time. Only where the codec demands it is one of them in memory.
func TestStreamsOfBombsTakeLittleMemory(t *testing.T) {
	wiretest.LongTest(t)
	const size, readers = 16 << 20, 4
	bomb := make([]byte, size)
	copy(bomb, noise(64<<10)) // zstd would be refused for its ratio
	d := compress.NewDecompressor()
	for name, packed := range forms(t, bomb) {
		isHeldWhole := name == "snappy block" || name == "zstd stream 64"
		if isHeldWhole && wiretest.Effort(t, true, false) {
			continue
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		var all sync.WaitGroup
		for range readers {
			all.Go(func() {
				s := d.Stream(codecOf(name), packed, compress.BrokerLimit)
				defer s.Close()
				n := 0
				for {
					piece, err := s.Next()
					if err != nil {
						if !errors.Is(err, io.EOF) || n != size {
							t.Errorf("%s: %v after %d bytes", name, err, n)
						}
						return
					}
					n += len(piece)
				}
			})
		}
		all.Wait()
		runtime.ReadMemStats(&after)
		if !isHeldWhole {
			require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(readers*size/2), name)
		}
	}
}

func TestEstimatesAreAboutTheSize(t *testing.T) {
	for _, size := range []int{0, 1000, 300_000} {
		for name, packed := range forms(t, text(size)) {
			n := compress.Estimate(codecOf(name), packed)
			require.GreaterOrEqual(t, n, size, name)
			require.LessOrEqual(t, n, 4*size+1<<18, name) // whole blocks
		}
	}
	for _, c := range codecs {
		for n := range 40 {
			compress.Estimate(c, noise(n)) // does not panic
		}
	}
}
