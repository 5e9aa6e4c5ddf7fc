package compress

import (
	"io"
	"sync"
)

// Decompressor decompresses all codecs, within limits. Many goroutines may use it at the same time. It reuses its decoders and
// buffers and starts no goroutine.
type Decompressor struct {
	gzip    sync.Pool // *gzipDecoder
	zstd    sync.Pool // *zstd.Decoder
	scratch sync.Pool // *Buffer

	zstdStreams sync.Pool     // *zstdStream
	large       chan struct{} // semaphore of capacity 1 for large blocks; see Stream
}

// NewDecompressor returns a Decompressor.
func NewDecompressor() *Decompressor { return &Decompressor{large: make(chan struct{}, 1)} }

// Append decompresses src and appends the result to dst. The error is ErrTooLarge if the result would exceed limit
// bytes (0 means ClientLimit); that memory is not allocated. It is ErrCorrupt for damaged input. After an
// error, Append returns dst unchanged.
func (d *Decompressor) Append(dst []byte, codec Codec, src []byte, limit int) ([]byte, error) {
	return d.append(dst, codec, src, limit, false)
}

// AppendLegacyLz4 is Append for lz4 in messages of magic 0. Their frame header has a wrong checksum, because Kafka before 0.10
// included the magic number of the frame. AppendLegacyLz4 ignores the checksum (KIP-57).
func (d *Decompressor) AppendLegacyLz4(dst, src []byte, limit int) ([]byte, error) {
	return d.append(dst, Lz4, src, limit, true)
}

func (d *Decompressor) append(dst []byte, codec Codec, src []byte, limit int, legacy bool) ([]byte, error) {
	b := newBound(codec, src, limit)
	if !legacy && looksTooLarge(codec, src, b.maxBytes) {
		if err := d.measure(codec, src, b.maxBytes); err != nil {
			return dst, err
		}
	}
	switch codec {
	case None:
		if len(src) > b.maxBytes {
			return dst, b.exceeded()
		}
		return append(dst, src...), nil
	case Gzip:
		return d.appendGzip(dst, src, b)
	case Snappy:
		return appendSnappy(dst, src, b)
	case Lz4:
		return d.appendLz4(dst, src, b, legacy)
	case Zstd:
		return d.appendZstd(dst, src, b)
	default:
		return dst, corruptf(codec, "unknown codec")
	}
}

// bestRatio is that of the best codec: zstd stores a block of equal bytes in four.
const bestRatio = zstdMaxBlock / 4

// looksTooLarge reports whether the headers of src suggest that it exceeds a limit of more than a few MiB.
func looksTooLarge(codec Codec, src []byte, limit int) bool {
	return limit > keepScratch && len(src) >= limit/bestRatio && Estimate(codec, src) > limit
}

// measure decompresses src in pieces that it drops, and returns the error. A few KiB that exceed the limit would otherwise
// take that much memory before they are refused.
func (d *Decompressor) measure(codec Codec, src []byte, limit int) error {
	s := d.Stream(codec, src, limit)
	defer s.Close()
	for {
		switch _, err := s.Next(); err {
		case nil:
		case io.EOF:
			return nil
		default:
			return err
		}
	}
}

// Buffer is scratch memory of a Decompressor, see Borrow.
type Buffer struct{ B []byte }

// keepScratch is the capacity up to which a scratch buffer is kept for the next user.
const keepScratch = 4 << 20

// Borrow returns an empty buffer for temporary data. Give it back with Return.
func (d *Decompressor) Borrow() *Buffer {
	if b, ok := d.scratch.Get().(*Buffer); ok {
		b.B = b.B[:0]
		return b
	}
	return &Buffer{B: make([]byte, 0, 144<<10)}
}

// Return gives a borrowed buffer back. Do not use its bytes after that.
func (d *Decompressor) Return(b *Buffer) {
	if cap(b.B) <= keepScratch {
		d.scratch.Put(b)
	}
}
