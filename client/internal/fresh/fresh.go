//go:build !purego

package fresh

import (
	"strings"
	"unsafe"
)

// large is the size from which zeroing matters.
const large = 32 << 10

// Bytes returns a new buffer of n bytes, with no spare capacity. It may hold old data of the process, so the caller
// must fill all of it before anything reads it, or drop it.
func Bytes(n int) []byte {
	if n < large {
		return make([]byte, n)
	}
	// strings.Builder is the standard library's only way to memory that is not zeroed. No other code sees its string.
	var b strings.Builder
	b.Grow(n)
	b.WriteByte(0)
	return unsafe.Slice(unsafe.StringData(b.String()), n)
}
