package compress

import (
	"encoding/binary"

	"github.com/pierrec/lz4/v4"

	"github.com/ottla-kafka/ottla/wire/internal/lz77"
)

// An lz4 frame, little endian:
//
//	uint32 magic · FLG · BD · [uint64 content size] · header checksum (1 byte)
//	{ uint32 size, high bit: stored as it is · block · [uint32 checksum] }*  ·  uint32 0  ·  [uint32 content checksum]
//
// FLG: bits 6-7 version 1, 5 blocks are independent, 4 block checksums, 3 content size, 2 content checksum, 0
// dictionary. BD: bits 4-6 the largest block: 4 64 KiB, 5 256 KiB, 6 1 MiB, 7 4 MiB.
//
// Kafka writes version 1 with independent blocks of 64 KiB and no options. This file builds the frame itself instead of
// using the library's Writer. A batch is in memory as a whole, so it needs no block buffers, goroutine or checksums.
const (
	lz4Magic       = 0x184d2204
	lz4Version     = 0x40
	lz4Independent = 0x20
	lz4BlockSum    = 0x10
	lz4ContentSize = 0x08
	lz4ContentSum  = 0x04
	lz4Reserved    = 0x02
	lz4Dictionary  = 0x01
	lz4Stored      = 1 << 31
	lz4HeaderLen   = 7
	lz4PackCode    = 6 // blocks of packWhole bytes
	lz4Window      = 64 << 10
	// lz4Ratio is an upper bound of a block's compression ratio: each extra byte of a match length stands for 255.
	lz4Ratio = 256
	// lz4Growth is the compression ratio that the decoder expects at first, and the factor for each further try.
	lz4Growth = 4
)

// lz4BlockSize returns the block size that a BD code (4..7) stands for.
func lz4BlockSize(code byte) int { return 1 << (8 + 2*code) }

type lz4Encoder struct {
	// block compresses src into dst, which has lz77.LZ4Bound(len(src)) bytes. It returns the size, or 0 if it fails.
	block func(dst, src []byte) int
}

// newLz4Encoder maps levels as Kafka does. The default, 9, is the fast compressor, and all others are the
// library's high-compression one. That has nine levels here, so higher ones use the ninth.
func newLz4Encoder(level int) encoder {
	if level == 9 {
		return lz4Encoder{new(lz77.Encoder).LZ4}
	}
	steps := [...]lz4.CompressionLevel{lz4.Level1, lz4.Level2, lz4.Level3, lz4.Level4, lz4.Level5, lz4.Level6,
		lz4.Level7, lz4.Level8, lz4.Level9}
	high := &lz4.CompressorHC{Level: steps[min(level, len(steps))-1]}
	return lz4Encoder{func(dst, src []byte) int {
		n, err := high.CompressBlock(src, dst)
		if err != nil {
			return 0
		}
		return n
	}}
}

// append writes one frame. A batch above 64 KiB gets larger blocks, so that matches are found across all of it. Readers
// size their buffers from the BD byte.
func (e lz4Encoder) append(dst, src []byte) []byte {
	code := byte(4)
	for code < 7 && lz4BlockSize(code) < len(src) {
		code++
	}
	dst = appendLz4Header(dst, code)
	for size := lz4BlockSize(code); len(src) > 0; {
		block := src[:min(len(src), size)]
		src = src[len(block):]
		dst = e.pack(dst, block)
	}
	return e.end(dst)
}

func appendLz4Header(dst []byte, code byte) []byte {
	dst = append(dst, 0x04, 0x22, 0x4d, 0x18, lz4Version|lz4Independent, code<<4)
	return append(dst, byte(xxh32(dst[len(dst)-2:])>>8))
}

// pack appends one block.
func (e lz4Encoder) pack(dst, block []byte) []byte {
	at, most := len(dst), lz77.LZ4Bound(len(block))
	dst = reserve(dst, 4+most+4)
	n := e.block(dst[at+4:at+4+most], block)
	head := uint32(n)
	if n <= 0 || n >= len(block) {
		n = copy(dst[at+4:at+4+len(block)], block)
		head = uint32(n) | lz4Stored
	}
	binary.LittleEndian.PutUint32(dst[at:at+4], head)
	return dst[:at+4+n]
}

// lz4Header is the parsed header of a frame.
type lz4Header struct {
	flags    byte
	maxBlock int
	size     int // of the header
}

func parseLz4Header(src []byte, legacy bool) (lz4Header, error) {
	if len(src) < lz4HeaderLen {
		return lz4Header{}, corruptf(Lz4, "%d bytes are less than a frame header", len(src))
	}
	if m := binary.LittleEndian.Uint32(src); m != lz4Magic {
		return lz4Header{}, corruptf(Lz4, "frame begins with %08x instead of %08x", m, lz4Magic)
	}
	flags, bd := src[4], src[5]
	if flags&0xc0 != lz4Version || flags&(lz4Reserved|lz4Dictionary) != 0 {
		return lz4Header{}, corruptf(Lz4, "frame flags %02x: unknown version, reserved bit or dictionary", flags)
	}
	if bd&0x8f != 0 || bd>>4 < 4 {
		return lz4Header{}, corruptf(Lz4, "frame block descriptor %02x", bd)
	}
	end := lz4HeaderLen - 1
	if flags&lz4ContentSize != 0 {
		end += 8
	}
	if end >= len(src) {
		return lz4Header{}, corruptf(Lz4, "%d bytes end inside the frame header", len(src))
	}
	if want := byte(xxh32(src[4:end]) >> 8); !legacy && src[end] != want {
		return lz4Header{}, corruptf(Lz4, "frame header checksum is %02x, frame says %02x", want, src[end])
	}
	return lz4Header{flags: flags, maxBlock: lz4BlockSize(bd >> 4), size: end + 1}, nil
}

// appendLz4 reads one frame and ignores what follows it, as Kafka does. It verifies block checksums. Like Kafka it
// skips the content checksum: the batch's CRC-32C already covers the compressed bytes, and the check would cost more
// than the decompression.
func (d *Decompressor) appendLz4(dst, src []byte, b bound, legacy bool) ([]byte, error) {
	if cap(dst) > 0 {
		return appendLz4Frame(dst, src, b, legacy)
	}
	// The size is unknown, so decompress into scratch memory and copy the result to a slice of the right size.
	scratch := d.Borrow()
	defer d.Return(scratch)
	out, err := appendLz4Frame(scratch.B, src, b, legacy)
	scratch.B = out
	if err != nil {
		return dst, err
	}
	return append([]byte{}, out...), nil // unlike make, append does not zero the memory first
}

func appendLz4Frame(dst, src []byte, b bound, legacy bool) ([]byte, error) {
	h, err := parseLz4Header(src, legacy)
	if err != nil {
		return dst, err
	}
	out := dst
	for rest := src[h.size:]; rest != nil; {
		out, rest, err = nextLz4(out, len(dst), rest, h, b)
		if err != nil {
			return dst, err
		}
	}
	return out, nil
}

// nextLz4 decodes the first block of src and appends it to dst. rest is the remainder of src, or nil after the end
// mark. start is where the frame's content begins in dst, for blocks that refer to earlier ones.
func nextLz4(dst []byte, start int, src []byte, h lz4Header, b bound) (out, rest []byte, err error) {
	if len(src) < 4 {
		return dst, nil, corruptf(Lz4, "frame of %d bytes ends without an end mark", b.by.Compressed)
	}
	head := binary.LittleEndian.Uint32(src)
	src = src[4:]
	n := int(head &^ lz4Stored)
	if n == 0 {
		if h.flags&lz4ContentSum != 0 && len(src) < 4 {
			return dst, nil, corruptf(Lz4, "frame of %d bytes ends without its content checksum", b.by.Compressed)
		}
		return dst, nil, nil
	}
	if n > h.maxBlock || n > len(src) {
		return dst, nil, corruptf(Lz4, "block of %d bytes at %d: frame allows %d, %d are left", n, b.by.Compressed-len(src), h.maxBlock, len(src))
	}
	block := src[:n]
	rest = src[n:]
	if h.flags&lz4BlockSum != 0 {
		if len(rest) < 4 || binary.LittleEndian.Uint32(rest) != xxh32(block) {
			return dst, nil, corruptf(Lz4, "checksum of the block at %d is wrong", b.by.Compressed-len(src))
		}
		rest = rest[4:]
	}
	if head&lz4Stored != 0 {
		if n > b.maxBytes-(len(dst)-start) {
			return dst, nil, b.exceeded()
		}
		return append(dst, block...), rest, nil
	}
	out, err = appendLz4Block(dst, start, block, h, b)
	if err != nil {
		return dst, nil, err
	}
	return out, rest, nil
}

// appendLz4Block decodes one block; start is where the frame's content begins in dst, for blocks that refer to earlier
// ones (Kafka refuses those, the lz4 tool writes them).
//
// A block does not state its decompressed size, and a frame may allow 4 MiB for a block of a few KiB. So this tries the
// room that dst has, and only then more. The library reports too little room and damage as the same error. So as
// with zstd, a failure counts as too large if the block could hold more than the limit.
func appendLz4Block(dst []byte, start int, block []byte, h lz4Header, b bound) ([]byte, error) {
	at := len(dst)
	possible := min(h.maxBlock, lz4Ratio*len(block))
	most := min(possible, b.maxBytes-(at-start))
	for {
		room := min(most, cap(dst)-at)
		if room >= len(block) || room == most {
			var history []byte
			if h.flags&lz4Independent == 0 {
				history = dst[max(start, at-lz4Window):]
			}
			n, err := lz4.UncompressBlockWithDict(block, dst[at:at+room], history)
			if err == nil {
				return dst[:at+n], nil
			}
			if room == most && most < possible {
				return dst, b.exceeded()
			}
			if room == most {
				return dst, corruptf(Lz4, "block of %d bytes: %v", len(block), err)
			}
		}
		if at == 0 {
			dst = nil // reserve would double the capacity, perhaps beyond keepScratch
		}
		dst = reserve(dst, min(most, lz4Growth*max(room, len(block))))
	}
}
