// Package lz77 writes blocks of lz4 and of snappy. Both formats are a series of literals (bytes as they are) and
// matches (copy so many bytes from so far back), so they share one greedy match finder.
//
// Compression is most of a producer's CPU time, and these encoders need less than the libraries'. The benchmarks of
// package compress show by how much. They read and write without bounds checks; the comment at each function says why
// that is safe. With the build tag purego, the libraries do the work instead.
//
// The output depends only on the input, and is the same on every platform.
package lz77

// LZ4Bound returns how large dst must be for Encoder.LZ4 and n bytes of input.
func LZ4Bound(n int) int { return n + n/255 + 16 }

// SnappyBound returns how large dst must be for Encoder.Snappy and n bytes of input.
func SnappyBound(n int) int { return n + n/6 + 32 }
