package interop

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/compress"
)

// TestJavaDecodesEdgeCasesOfOurEncoders gives Kafka's own readers what our lz4 and snappy encoders write.
func TestJavaDecodesEdgeCasesOfOurEncoders(t *testing.T) {
	t.Parallel()
	var said []byte
	var want, names []string
	cases := encoderEdgeCases()
	for _, codec := range []compress.Codec{compress.Lz4, compress.Snappy} {
		c, err := compress.NewCompressor(codec, compress.DefaultLevel)
		require.NoError(t, err)
		for i, src := range cases {
			if codec == compress.Snappy {
				src = append(make([]byte, 8<<10), src...) // a library compresses smaller blocks
			}
			packed := c.Append(nil, src)
			said = append(binary.BigEndian.AppendUint16(said, uint16(len(codec.String()))), codec.String()...)
			said = append(binary.BigEndian.AppendUint32(said, uint32(len(packed))), packed...)
			want = append(want, fmt.Sprint(len(src), crc32.ChecksumIEEE(src)))
			names = append(names, fmt.Sprintf("%s, case %d", codec, i))
		}
	}
	r := run(t, peerCommand(t, "Decompress"), string(said)+"\x00\x00")
	require.Zero(t, r.code, r.stderr)
	got := strings.Split(strings.TrimSpace(r.stdout), "\n")
	require.Len(t, got, len(want))
	for i := range want {
		require.Equal(t, want[i], got[i], names[i])
	}
	t.Logf("%d batches", len(want))
}

// encoderEdgeCases returns inputs whose literals, matches, distances and ends are at the limits of the two formats.
func encoderEdgeCases() (cases [][]byte) {
	random := rand.NewChaCha8([32]byte{1})
	rnd := rand.New(random)
	noise := func(n int) []byte {
		b := make([]byte, n)
		random.Read(b)
		return b
	}
	repeat := func(b []byte, distance, length int) []byte {
		for range length {
			b = append(b, b[len(b)-distance])
		}
		return b
	}
	for _, period := range []int{1, 2, 3, 7, 8, 9} { // a match runs into the end
		for n := range 80 {
			cases = append(cases, repeat(noise(period), period, n)[1:])
		}
	}
	edges := []int{1, 4, 11, 12, 14, 15, 16, 17, 18, 19, 60, 61, 64, 65, 67, 68, 124, 125, 256, 257, 269, 270, 273, 274}
	for _, literals := range edges {
		for _, length := range edges {
			b := append(repeat(noise(20), 20, 40), noise(literals)...)
			b = repeat(b, len(b), length)
			cases = append(cases, b, slices.Concat(b, noise(rnd.IntN(20))))
		}
	}
	for _, n := range []int{2047, 2048, 65535, 65536, 65537, 256 << 10, 1 << 20, 1<<20 + 1} {
		twice := noise(40)
		cases = append(cases, slices.Concat(twice, make([]byte, n-40), twice, noise(20)), make([]byte, n),
			append(noise(n), make([]byte, n/4)...))
	}
	for range 500 {
		b := noise(1)
		for range rnd.IntN(200) {
			b = append(b, noise(rnd.IntN(1<<rnd.IntN(11)))...)
			b = repeat(b, 1+rnd.IntN(min(len(b), 1<<rnd.IntN(17))), rnd.IntN(1<<rnd.IntN(13)))
		}
		cases = append(cases, b)
	}
	return cases
}
