//go:build !purego

package compress

import (
	"strings"
	"unsafe"
)

// freshFrom is the size from which zeroing matters.
const freshFrom = 8 << 10

// reserveFresh is reserve for a decoder, which writes each byte that it returns. So new memory need not be zeroed, which
// saves a consumer of zstd or snappy a twentieth of its CPU time. The spare capacity may hold old data of the process.
//
// strings.Builder is the standard library's only way to such memory; client/internal/fresh explains why that is safe.
func reserveFresh(dst []byte, n int) []byte {
	if cap(dst) > 0 || n < freshFrom {
		return reserve(dst, n)
	}
	var b strings.Builder
	b.Grow(n)
	b.WriteByte(0)
	return unsafe.Slice(unsafe.StringData(b.String()), n)[:0]
}
