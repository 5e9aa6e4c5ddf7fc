package compress

import (
	"encoding/binary"
	"io"
)

// packWhole is the size up to which a Packer buffers a batch and compresses it in one piece.
const packWhole = 1 << 20

// Packer compresses a batch that is written in pieces, so that not all of it has to be in memory. Up to 1 MiB its
// output equals that of Append. A larger batch is compressed incrementally. A Packer belongs to one goroutine.
type Packer struct {
	c    *Compressor
	dst  []byte
	held []byte // not compressed yet
	e    packing
}

// packing compresses pieces of at most packWhole bytes into one frame.
type packing interface {
	begin(dst []byte) []byte
	pack(dst, piece []byte) []byte
	end(dst []byte) []byte
}

// Pack starts a batch whose compressed form is appended to dst. The caller must call Finish.
func (c *Compressor) Pack(dst []byte) *Packer {
	p, _ := c.packers.Get().(*Packer)
	if p == nil {
		p = &Packer{c: c}
	}
	p.dst = dst
	return p
}

// Write adds bytes to the batch. It never fails.
func (p *Packer) Write(piece []byte) (int, error) {
	n := len(piece)
	if p.c.codec == None {
		p.dst = append(p.dst, piece...)
		return n, nil
	}
	for len(p.held)+len(piece) > packWhole {
		if p.e == nil {
			p.e = p.c.pool.Get().(packing)
			p.dst = p.e.begin(p.dst)
		}
		k := packWhole - len(p.held)
		p.held = append(p.held, piece[:k]...)
		p.dst = p.e.pack(p.dst, p.held)
		p.held, piece = p.held[:0], piece[k:]
	}
	p.held = append(p.held, piece...)
	return n, nil
}

// Finish returns dst with the compressed batch appended. Do not use the Packer afterwards.
func (p *Packer) Finish() []byte {
	dst := p.dst
	if p.e == nil {
		dst = p.c.Append(dst, p.held)
	} else {
		if len(p.held) > 0 {
			dst = p.e.pack(dst, p.held)
		}
		dst = p.e.end(dst)
		p.c.pool.Put(p.e)
	}
	p.dst = nil
	p.held = p.held[:0]
	p.e = nil
	p.c.packers.Put(p)
	return dst
}

// writerPacking is the packing of gzip and zstd, whose libraries have a writer. It appends directly to dst.
type writerPacking struct {
	w interface {
		io.WriteCloser
		Reset(io.Writer)
	}
	out appendWriter
}

func (p *writerPacking) begin(dst []byte) []byte {
	p.w.Reset(&p.out)
	return dst
}

func (p *writerPacking) pack(dst, piece []byte) []byte {
	p.out.b = dst
	_, _ = p.w.Write(piece) // it cannot fail: appendWriter does not
	dst, p.out.b = p.out.b, nil
	return dst
}

func (p *writerPacking) end(dst []byte) []byte {
	p.out.b = dst
	_ = p.w.Close()
	dst, p.out.b = p.out.b, nil
	return dst
}

func (*snappyEncoder) begin(dst []byte) []byte {
	dst = append(dst, xerialMagic...)
	dst = binary.BigEndian.AppendUint32(dst, xerialVersion)
	return binary.BigEndian.AppendUint32(dst, xerialVersion)
}

func (*snappyEncoder) end(dst []byte) []byte { return dst }

func (e lz4Encoder) begin(dst []byte) []byte { return appendLz4Header(dst, lz4PackCode) }

func (e lz4Encoder) end(dst []byte) []byte { return append(dst, 0, 0, 0, 0) }
