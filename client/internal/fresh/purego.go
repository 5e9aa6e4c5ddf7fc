//go:build purego

package fresh

// Bytes returns a new buffer of n bytes, with no spare capacity.
func Bytes(n int) []byte { return make([]byte, n) }
