package producer

import (
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/wire/compress"
)

// Codec is how batches are compressed (compression.type).
type Codec string

// The compression codecs. LZ4 takes the least CPU, and Zstd makes the smallest batches.
const (
	None   Codec = "none"
	Gzip   Codec = "gzip"
	Snappy Codec = "snappy"
	LZ4    Codec = "lz4"
	Zstd   Codec = "zstd"
)

var codecs = []Codec{None, Gzip, Snappy, LZ4, Zstd}

// wire returns the codec's number in a batch header. An invalid codec, which Validate rejects, maps to None.
func (c Codec) wire() compress.Codec { return compress.Codec(max(0, slices.Index(codecs, c))) }

// checkLevel returns an error if the codec does not support the level.
func (c Codec) checkLevel(level int) error {
	lo, hi, _ := c.wire().Levels()
	switch {
	case c == Gzip && (level < lo || level == 0 || level > hi):
		return fmt.Errorf("must be between 1 and %d, or %d", hi, lo)
	case lo <= hi && (level < lo || level > hi): // lo > hi for a codec without levels
		return fmt.Errorf("must be between %d and %d", lo, hi)
	}
	return nil
}

// compressor returns a compressor for the codec. Level zero is the codec's default.
func (c Codec) compressor(level int) (*compress.Compressor, error) {
	if level == 0 {
		level = compress.DefaultLevel
	}
	return compress.NewCompressor(c.wire(), level)
}
