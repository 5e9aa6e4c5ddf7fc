package storage

import (
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/wire/compress"
)

// codecs holds the compressors, the index cache and the configs that the logs of one Manager share.
type codecs struct {
	indexes      *indexCache
	decompressor *compress.Decompressor
	config       atomic.Pointer[LogConfig] // the last result of shared

	mu          sync.Mutex // guards the map, not the compressors
	compressors map[codecLevel]*compress.Compressor
}

type codecLevel struct {
	codec compress.Codec
	level int
}

func newCodecs() *codecs {
	return &codecs{indexes: new(indexCache), decompressor: compress.NewDecompressor(), compressors: make(map[codecLevel]*compress.Compressor)}
}

// shared returns a copy of cfg that must not change. Equal configs in a row, as of the partitions of one topic, get
// the same copy. It then stays in the processor's cache during a request for all of them.
func (c *codecs) shared(cfg LogConfig) *LogConfig {
	last := c.config.Load()
	if last == nil || *last != cfg {
		last = new(cfg)
		c.config.Store(last)
	}
	return last
}

// compressor returns the compressor for a codec and level. It creates it on first use. compress.DefaultLevel stands for
// Kafka's default here, so that a rewritten batch is as small as on Apache Kafka.
func (c *codecs) compressor(codec compress.Codec, level int) (*compress.Compressor, error) {
	if level == compress.DefaultLevel {
		_, _, level = codec.Levels()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	key := codecLevel{codec, level}
	if have := c.compressors[key]; have != nil {
		return have, nil
	}
	made, err := compress.NewCompressor(codec, level)
	if err == nil {
		c.compressors[key] = made
	}
	return made, err
}
