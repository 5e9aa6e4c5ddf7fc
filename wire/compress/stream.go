package compress

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"

	"github.com/golang/snappy"
	"github.com/klauspost/compress/zstd"
)

const (
	// streamPiece is how much a Stream of gzip or zstd returns at a time.
	streamPiece = 64 << 10
	// zstdStreamWindow is the largest window for which a Stream decodes zstd in pieces. Only levels above 19 ask for more.
	zstdStreamWindow = 8 << 20
)

// Stream decompresses a batch in pieces, so that not all of it is in memory at once. It belongs to one goroutine.
//
// A piece is as small as the codec allows: 64 KiB for gzip and zstd, a block for snappy and lz4. A snappy block or a
// zstd window can be as large as the batch. Only one Stream of a Decompressor at a time may hold more than a few MiB;
// others wait.
type Stream struct {
	d     *Decompressor
	codec Codec
	b     bound
	given int // bytes returned so far
	buf   *Buffer
	large bool // d.large is held
	err   error

	src    []byte // remaining input, unless one of the decoders below holds it
	snappy snappyBlocks
	lz4    lz4Header
	gzip   *gzipDecoder
	zstd   *zstdStream
}

// zstdStream is a decoder that keeps a window.
type zstdStream struct {
	r   *zstd.Decoder
	src bytes.Reader
}

// Stream begins to decompress src. limit is that of Append. Close must be called.
func (d *Decompressor) Stream(codec Codec, src []byte, limit int) *Stream {
	s := &Stream{d: d, codec: codec, b: newBound(codec, src, limit), src: src, buf: d.Borrow()}
	switch codec {
	case None:
	case Gzip:
		s.gzip, s.err = d.openGzip(src)
	case Snappy:
		s.snappy, s.err = openSnappy(src)
	case Lz4:
		s.lz4, s.err = parseLz4Header(src, false)
		if s.err == nil {
			s.src = src[s.lz4.size:]
		}
	case Zstd:
		s.err = s.openZstd()
	default:
		s.err = corruptf(codec, "unknown codec")
	}
	return s
}

// Next returns the next piece, which is never empty and is valid until the next call. The error is io.EOF at the end,
// or one of those of Append.
func (s *Stream) Next() ([]byte, error) {
	for s.err == nil {
		var piece []byte
		piece, s.err = s.next()
		if len(piece) > 0 {
			s.given += len(piece)
			if s.given > s.b.maxBytes {
				s.err = s.b.exceeded()
				break
			}
			return piece, nil
		}
	}
	return nil, s.err
}

// next decodes one step. It may return an empty piece and no error.
func (s *Stream) next() (piece []byte, err error) {
	switch {
	case s.gzip != nil:
		return s.read(&s.gzip.r)
	case s.zstd != nil:
		return s.read(s.zstd.r)
	case s.codec == Snappy:
		return s.snappyBlock()
	case s.src == nil:
		return nil, io.EOF
	case s.codec == Lz4:
		return s.lz4Block()
	case s.codec == Zstd:
		s.buf.B, err = s.d.appendZstd(s.buf.B[:0], s.src, s.b)
		s.src = nil
		return s.buf.B, err
	}
	piece, s.src = s.src, nil
	return piece, nil // not compressed
}

func (s *Stream) read(r io.Reader) ([]byte, error) {
	n, err := r.Read(s.buf.B[:streamPiece])
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, corruptf(s.codec, "after %d bytes: %v", s.given, err)
	}
	return s.buf.B[:n], err
}

func (s *Stream) snappyBlock() (piece []byte, err error) {
	block, ok, err := s.snappy.next()
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, io.EOF
	}
	if snappyRatio*len(block) > keepScratch {
		s.takeLarge()
	}
	b := s.b
	b.maxBytes -= s.given
	s.buf.B, err = appendSnappyBlock(s.buf.B[:0], 0, block, b)
	return s.buf.B, err
}

// lz4Block decodes one block. It keeps the previous 64 KiB of output in front, because the block may refer to them.
func (s *Stream) lz4Block() (piece []byte, err error) {
	history := s.buf.B
	if s.lz4.flags&lz4Independent != 0 {
		history = history[:0]
	} else if n := len(history); n > lz4Window {
		history = history[:copy(history, history[n-lz4Window:])]
	}
	b := s.b
	b.maxBytes += len(history) - s.given
	s.buf.B, s.src, err = nextLz4(history, 0, s.src, s.lz4, b)
	return s.buf.B[len(history):], err
}

func (s *Stream) openZstd() error {
	x, err := zstdMeasure(s.src)
	if err != nil || x.most <= keepScratch {
		return err
	}
	if x.content > s.b.maxBytes {
		return s.b.exceeded()
	}
	if x.window > zstdStreamWindow {
		s.takeLarge()
		return nil
	}
	z, ok := s.d.zstdStreams.Get().(*zstdStream)
	if !ok {
		z = new(zstdStream)
		z.r, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(zstdStreamWindow))
		if err != nil {
			panic(err) // options are constants
		}
	}
	z.src.Reset(s.src)
	s.zstd = z
	if err := z.r.Reset(&z.src); err != nil {
		return corruptf(Zstd, "%v", err)
	}
	return nil
}

// takeLarge waits until no other Stream holds more than a few MiB.
func (s *Stream) takeLarge() {
	if !s.large && s.d.large != nil {
		s.d.large <- struct{}{}
		s.large = true
	}
}

// Close releases the Stream's memory. Its pieces are invalid afterwards.
func (s *Stream) Close() {
	if s.gzip != nil {
		s.gzip.src.Reset(nil)
		s.d.gzip.Put(s.gzip)
	}
	if s.zstd != nil {
		_ = s.zstd.r.Reset(nil) // drops the reference to the source
		s.zstd.src.Reset(nil)
		s.d.zstdStreams.Put(s.zstd)
	}
	s.d.Return(s.buf)
	if s.large {
		<-s.d.large
	}
	*s = Stream{err: io.ErrClosedPipe}
}

// Estimate returns the approximate decompressed size of src, from its headers. The result is not reliable for damaged
// or hostile input.
func Estimate(codec Codec, src []byte) int {
	n := 0
	switch codec {
	case Gzip: // the last word of a member is its size
		if len(src) >= 4 {
			n = int(binary.LittleEndian.Uint32(src[len(src)-4:]))
		}
	case Snappy:
		blocks, err := openSnappy(src)
		for err == nil {
			var block []byte
			var more bool
			block, more, err = blocks.next()
			if !more {
				break
			}
			size, _ := snappy.DecodedLen(block)
			n += size
		}
	case Lz4:
		h, err := parseLz4Header(src, false)
		if err != nil {
			break
		}
		for src = src[h.size:]; len(src) >= 4; {
			size := int(binary.LittleEndian.Uint32(src) &^ lz4Stored)
			if size == 0 || size > len(src)-4 {
				break
			}
			n += min(h.maxBlock, lz4Ratio*size)
			src = src[4+size:]
			if h.flags&lz4BlockSum != 0 {
				src = src[min(4, len(src)):]
			}
		}
	case Zstd:
		if x, err := zstdMeasure(src); err == nil {
			n = x.most
			if x.content >= 0 {
				n = x.content
			}
		}
	default:
		n = len(src)
	}
	return n
}
