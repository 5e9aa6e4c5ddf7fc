package compress

import (
	"encoding/binary"

	"github.com/golang/snappy"
	"github.com/klauspost/compress/s2"

	"github.com/ottla-kafka/ottla/wire/internal/lz77"
)

// Java's snappy library (xerial) wraps snappy blocks in a stream of its own, and that is what Kafka writes:
//
//	82 'S' 'N' 'A' 'P' 'P' 'Y' 0   int32 version   int32 lowest compatible version
//	{ int32 length of a block, block }*
//
// librdkafka writes a bare block instead. Both must be read.
const (
	xerialMagic     = "\x82SNAPPY\x00"
	xerialHeaderLen = 16
	xerialVersion   = 1
	// snappyBlock is the most input in one block. Kafka writes 32 KiB, but readers accept any size, and larger blocks
	// compress better.
	snappyBlock = 1 << 20
	// snappyRatio is an upper bound of a block's compression ratio: a copy of 3 bytes yields at most 64.
	snappyRatio = 22
	// snappySmall is the size below which the library compresses a block. It is faster there, because it has smaller
	// tables to clear.
	snappySmall = 8 << 10
)

type snappyEncoder struct{ large lz77.Encoder }

func (e *snappyEncoder) append(dst, src []byte) []byte {
	dst = e.begin(dst)
	for len(src) > 0 {
		block := src[:min(len(src), snappyBlock)]
		src = src[len(block):]
		dst = e.pack(dst, block)
	}
	return dst
}

// pack appends one block.
func (e *snappyEncoder) pack(dst, block []byte) []byte {
	at := len(dst)
	dst = reserve(dst, 4+lz77.SnappyBound(len(block)))
	var n int
	if room := dst[at+4 : cap(dst)]; len(block) < snappySmall {
		n = len(s2.EncodeSnappy(room, block))
	} else {
		n = e.large.Snappy(room, block)
	}
	binary.BigEndian.PutUint32(dst[at:cap(dst)], uint32(n))
	return dst[:at+4+n]
}

// reserve grows the capacity of dst for n more bytes, without changing its length.
func reserve(dst []byte, n int) []byte {
	if cap(dst)-len(dst) >= n {
		return dst
	}
	bigger := make([]byte, len(dst), max(len(dst)+n, 2*cap(dst)))
	copy(bigger, dst)
	return bigger
}

// snappyBlocks iterates over the blocks of an xerial stream, or yields a single bare block.
type snappyBlocks struct {
	src  []byte
	pos  int
	bare bool // src is one block
}

func openSnappy(src []byte) (snappyBlocks, error) {
	if len(src) < xerialHeaderLen || string(src[:len(xerialMagic)]) != xerialMagic {
		return snappyBlocks{src: src, bare: true}, nil
	}
	// Like Java, ignore the "lowest compatible version" field.
	if v := int32(binary.BigEndian.Uint32(src[8:])); v < xerialVersion {
		return snappyBlocks{}, corruptf(Snappy, "version %d of the stream format, %d is the lowest there is", v, xerialVersion)
	}
	return snappyBlocks{src: src, pos: xerialHeaderLen}, nil
}

// next returns the next block; false at the end.
func (s *snappyBlocks) next() (block []byte, ok bool, err error) {
	if s.bare {
		s.bare, s.pos = false, len(s.src)
		return s.src, true, nil
	}
	rest := s.src[s.pos:]
	// Streams may follow each other; the Java reader skips the header of the next.
	for len(rest) >= xerialHeaderLen && string(rest[:len(xerialMagic)]) == xerialMagic {
		rest = rest[xerialHeaderLen:]
	}
	s.pos = len(s.src) - len(rest)
	if len(rest) == 0 {
		return nil, false, nil
	}
	if len(rest) < 4 {
		return nil, false, corruptf(Snappy, "%d bytes at %d where a block length should be", len(rest), s.pos)
	}
	n := int32(binary.BigEndian.Uint32(rest))
	if n <= 0 || int(n) > len(rest)-4 {
		return nil, false, corruptf(Snappy, "block length %d at %d, %d bytes are left", n, s.pos, len(rest)-4)
	}
	s.pos += 4 + int(n)
	return rest[4 : 4+n], true, nil
}

// size returns the decompressed size of the remaining blocks, so that the result needs one allocation. It returns 0 if
// a block is damaged or claims the impossible, or if the sum is above limit. Decoding then finds the reason.
func (s snappyBlocks) size(limit int) int {
	for sum := 0; ; {
		block, ok, err := s.next()
		if err != nil {
			return 0
		}
		if !ok {
			return sum
		}
		n, err := snappy.DecodedLen(block)
		if err != nil || n > snappyRatio*len(block) || n > limit-sum {
			return 0
		}
		sum += n
	}
}

func appendSnappy(dst, src []byte, b bound) ([]byte, error) {
	blocks, err := openSnappy(src)
	if err != nil {
		return dst, err
	}
	for out := reserveFresh(dst, blocks.size(b.maxBytes)); ; {
		block, ok, err := blocks.next()
		if err != nil {
			return dst, err
		}
		if !ok {
			return out, nil
		}
		out, err = appendSnappyBlock(out, len(dst), block, b)
		if err != nil {
			return dst, err
		}
	}
}

// appendSnappyBlock decodes one block; start is where the batch's records begin in dst.
func appendSnappyBlock(dst []byte, start int, block []byte, b bound) ([]byte, error) {
	n, err := snappy.DecodedLen(block)
	if err != nil {
		return dst, corruptf(Snappy, "block of %d bytes: %v", len(block), err)
	}
	if n > snappyRatio*len(block) {
		return dst, corruptf(Snappy, "block of %d bytes claims to hold %d", len(block), n)
	}
	at := len(dst)
	if n > b.maxBytes-(at-start) {
		return dst, b.exceeded()
	}
	dst = reserve(dst, n)
	if n == 0 && len(block) != 1 {
		return dst, corruptf(Snappy, "block of %d bytes claims to hold none", len(block))
	}
	if _, err := snappy.Decode(dst[at:at+n:at+n], block); err != nil {
		return dst[:at], corruptf(Snappy, "block of %d bytes: %v", len(block), err)
	}
	return dst[:at+n], nil
}
