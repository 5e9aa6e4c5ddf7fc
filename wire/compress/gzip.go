package compress

import (
	"bytes"
	"errors"
	"io"

	"github.com/klauspost/compress/gzip"
)

// gzipEncoder is a reusable gzip writer that appends directly to dst.
type gzipEncoder struct{ writerPacking }

type appendWriter struct{ b []byte }

func (w *appendWriter) Write(p []byte) (int, error) {
	w.b = append(w.b, p...)
	return len(p), nil
}

func newGzipEncoder(level int) encoder {
	e := new(gzipEncoder)
	w, err := gzip.NewWriterLevel(&e.out, level)
	if err != nil {
		panic(err) // checkLevel allows only 1..9 and -1
	}
	e.w = w
	return e
}

func (e *gzipEncoder) append(dst, src []byte) []byte {
	dst = e.begin(dst)
	dst = e.pack(dst, src)
	return e.end(dst)
}

type gzipDecoder struct {
	r   gzip.Reader
	src bytes.Reader
}

// openGzip reads the header of the first gzip member. Later members are ignored: Kafka writes only one, and a chain of
// them can hide a compression bomb.
func (d *Decompressor) openGzip(src []byte) (*gzipDecoder, error) {
	g, ok := d.gzip.Get().(*gzipDecoder)
	if !ok {
		g = new(gzipDecoder)
	}
	g.src.Reset(src)
	if err := g.r.Reset(&g.src); err != nil {
		g.src.Reset(nil)
		d.gzip.Put(g)
		return nil, corruptf(Gzip, "header: %v", err)
	}
	g.r.Multistream(false)
	return g, nil
}

// appendGzip reads one gzip member and verifies its checksum.
func (d *Decompressor) appendGzip(dst, src []byte, b bound) ([]byte, error) {
	g, err := d.openGzip(src)
	if err != nil {
		return dst, err
	}
	defer d.gzip.Put(g)
	defer g.src.Reset(nil)
	if cap(dst) > 0 {
		out, err := g.append(dst, b)
		if err != nil {
			return dst, err
		}
		return out, nil
	}
	// The size is unknown, so decompress into scratch memory and copy the result to a slice of the right size.
	scratch := d.Borrow()
	defer d.Return(scratch)
	scratch.B, err = g.append(scratch.B, b)
	if err != nil {
		return dst, err
	}
	return append(dst, scratch.B...), nil
}

func (g *gzipDecoder) append(dst []byte, b bound) ([]byte, error) {
	start := len(dst)
	for {
		if len(dst) == cap(dst) {
			// Grow with the data, and never trust a length field.
			dst = append(dst, 0)[:len(dst)]
		}
		n, err := g.r.Read(dst[len(dst):min(cap(dst), start+b.maxBytes+1)])
		dst = dst[:len(dst)+n]
		if len(dst)-start > b.maxBytes {
			return dst[:start], b.exceeded()
		}
		if errors.Is(err, io.EOF) {
			return dst, nil
		}
		if err != nil {
			return dst[:start], corruptf(Gzip, "after %d bytes: %v", len(dst)-start, err)
		}
	}
}
