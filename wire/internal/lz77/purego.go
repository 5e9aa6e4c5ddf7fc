//go:build purego

package lz77

import (
	"github.com/klauspost/compress/s2"
	"github.com/pierrec/lz4/v4"
)

// Encoder compresses blocks with the libraries. The zero value is ready. It belongs to one goroutine.
type Encoder struct{ lz4 lz4.Compressor }

// LZ4 writes src as one lz4 block to the start of dst, and returns its size. dst must have LZ4Bound(len(src)) bytes.
func (e *Encoder) LZ4(dst, src []byte) int {
	n, err := e.lz4.CompressBlock(src, dst[:LZ4Bound(len(src)):len(dst)])
	if err != nil {
		panic(err) // the only error is a dst below the bound
	}
	return n
}

// Snappy is LZ4 for a snappy block. dst must have SnappyBound(len(src)) bytes.
func (e *Encoder) Snappy(dst, src []byte) int {
	return len(s2.EncodeSnappy(dst[:SnappyBound(len(src)):len(dst)], src))
}
