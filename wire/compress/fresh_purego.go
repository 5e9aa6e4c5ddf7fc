//go:build purego

package compress

// reserveFresh is reserve. Without package unsafe, new memory is always zeroed.
func reserveFresh(dst []byte, n int) []byte { return reserve(dst, n) }
