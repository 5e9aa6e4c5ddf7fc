package compress_test

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/golang/snappy"
	"github.com/pierrec/lz4/v4"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/internal/lz77"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// maxBlock is the largest input of a blockChecker: several times the 64 KiB at which positions wrap.
const maxBlock = 300 << 10

// blockChecker tests the encoders of package lz77. Input and output touch guard pages, so a stray access panics.
type blockChecker struct {
	used           lz77.Encoder // keeps the table of earlier inputs
	in, out, plain []byte
}

func newBlockChecker(t testing.TB) *blockChecker {
	return &blockChecker{
		in: guarded(t, maxBlock), out: guarded(t, lz77.SnappyBound(maxBlock)), plain: make([]byte, maxBlock),
	}
}

// encode compresses src at the start of the guarded memory and at its end. A used and a new encoder must agree.
func (c *blockChecker) encode(t testing.TB, src []byte, bound int, f func(*lz77.Encoder, []byte, []byte) int) []byte {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	in, out := c.in[:len(src)], c.out[:bound]
	copy(in, src)
	first := slices.Clone(out[:f(&c.used, out, in)])
	in, out = c.in[len(c.in)-len(src):], c.out[len(c.out)-bound:]
	copy(in, src)
	second := out[:f(new(lz77.Encoder), out, in)]
	require.True(t, bytes.Equal(first, second), "the output for %d bytes depends on earlier input", len(src))
	require.True(t, bytes.Equal(src, in), "the input of %d bytes was changed", len(src))
	return first
}

func (c *blockChecker) check(t testing.TB, src []byte) {
	block := c.encode(t, src, lz77.LZ4Bound(len(src)), (*lz77.Encoder).LZ4)
	n, err := lz4.UncompressBlock(block, c.plain[:len(src)])
	require.NoError(t, err, "lz4 of %d bytes", len(src))
	require.True(t, bytes.Equal(src, c.plain[:n]), "lz4 of %d bytes", len(src))
	// The library does not check the rules for the end of a block, but Java's and C's decoders rely on them.
	if from, to := lastLz4Match(block); to > 0 {
		require.LessOrEqual(t, from, len(src)-12, "start of the last match")
		require.LessOrEqual(t, to, len(src)-5, "end of the last match")
	}

	block = c.encode(t, src, lz77.SnappyBound(len(src)), (*lz77.Encoder).Snappy)
	plain, err := snappy.Decode(c.plain, block)
	require.NoError(t, err, "snappy of %d bytes", len(src))
	require.True(t, bytes.Equal(src, plain), "snappy of %d bytes", len(src))
}

// lastLz4Match returns the range of the output that the last match of a sound block covers.
func lastLz4Match(block []byte) (from, to int) {
	length := func(n int) int {
		for more := n == 15; more; block = block[1:] {
			n, more = n+int(block[0]), block[0] == 255
		}
		return n
	}
	for {
		token := int(block[0])
		block = block[1:]
		literals := length(token >> 4)
		if literals == len(block) {
			return from, to
		}
		block = block[literals+2:]
		from = to + literals
		to = from + 4 + length(token&15)
	}
}

// expand reads recipe as triples of uint16: a count of random bytes, and the distance and length of a repetition. So a
// short recipe reaches long literals, long matches and far distances.
func expand(recipe []byte) []byte {
	var out []byte
	random := rand.NewChaCha8([32]byte{2})
	for ; len(recipe) >= 6 && len(out) < maxBlock; recipe = recipe[6:] {
		word := func(i int) int { return int(binary.LittleEndian.Uint16(recipe[2*i:])) }
		out = append(out, make([]byte, word(0))...)
		random.Read(out[len(out)-word(0):])
		for n := word(2); n > 0 && word(1) < len(out); n-- {
			out = append(out, out[len(out)-1-word(1)])
		}
	}
	return out[:min(len(out), maxBlock)]
}

func recipe(words ...int) (b []byte) {
	for _, w := range words {
		b = binary.LittleEndian.AppendUint16(b, uint16(w))
	}
	return b
}

func TestBlocksOfEverySmallSize(t *testing.T) {
	c := newBlockChecker(t)
	for _, src := range [][]byte{make([]byte, 320), bytes.Repeat([]byte("abcdefg"), 46), text(320), noise(320)} {
		for n := range len(src) {
			c.check(t, src[:n])
		}
	}
}

func TestBlocksAtTheLimitsOfTheFormats(t *testing.T) {
	c := newBlockChecker(t)
	// These are the counts and lengths at which one of the formats needs another byte or another element.
	edges := []int{1, 4, 11, 12, 14, 15, 16, 17, 18, 19, 60, 61, 64, 65, 67, 68, 124, 125, 256, 257, 269, 270, 273, 274}
	for _, literals := range edges {
		for _, length := range edges {
			c.check(t, expand(recipe(40, 19, 20, literals, 39+literals, length, (literals+length)%20, 0, 0)))
		}
	}
	// The same 40 bytes twice, with zeros between them so that the table keeps the first.
	for _, distance := range []int{2047, 2048, 65534, 65535, 65536, 65537, 131072} {
		c.check(t, slices.Concat(noise(40), make([]byte, distance-40), noise(40), text(30)))
	}
	for _, literals := range []int{65535, 65536, 65537} {
		c.check(t, noise(literals))
		c.check(t, append(noise(literals), make([]byte, 5000)...))
	}
	c.check(t, text(maxBlock))
}

func TestBlocksOfRandomRecipes(t *testing.T) {
	c := newBlockChecker(t)
	rnd := rand.New(rand.NewPCG(3, 4))
	for range wiretest.Effort(t, 100, 5000) {
		var words []int
		for scale := 1 + rnd.IntN(16); len(words) < 3*rnd.IntN(2000); {
			words = append(words, rnd.IntN(1<<rnd.IntN(scale)), rnd.IntN(1<<rnd.IntN(17)), rnd.IntN(1<<rnd.IntN(scale)))
		}
		c.check(t, expand(recipe(words...)))
	}
}

func TestBlockEncodersRefuseTooLittleRoom(t *testing.T) {
	var e lz77.Encoder
	src := noise(100)
	require.Panics(t, func() { e.LZ4(make([]byte, lz77.LZ4Bound(100)-1, 200), src) })
	require.Panics(t, func() { e.Snappy(make([]byte, lz77.SnappyBound(100)-1, 200), src) })
}

// FuzzEncodeBlocks compresses its input as it is, and what expand makes of it.
func FuzzEncodeBlocks(f *testing.F) {
	f.Add(text(600))
	f.Add(bytes.Repeat([]byte{1, 0, 3, 0, 9, 0}, 50))
	f.Add(recipe(20, 0, 65500, 16, 65535, 40, 3, 65534, 300, 5, 0, 0))
	c := newBlockChecker(f)
	f.Fuzz(func(t *testing.T, data []byte) {
		c.check(t, data[:min(len(data), maxBlock)])
		c.check(t, expand(data))
	})
}
