package storage

import (
	"hash/fnv"
	"sync/atomic"
)

const (
	indexBlock      = 4096 // bytes of an index file that are read at once
	indexCacheSlots = 64
)

// indexCache is a direct-mapped cache of index file blocks: 256 KiB for all logs of a Manager. It is safe for
// concurrent use. A nil cache is always empty.
type indexCache struct {
	slots [indexCacheSlots]atomic.Pointer[cachedBlock]
}

// cachedBlock is one block of an index file. It is immutable.
type cachedBlock struct {
	of              *place
	suffix          string
	truncations, at int
	data            []byte
}

func (c *indexCache) slot(of *place, suffix string, at int) *atomic.Pointer[cachedBlock] {
	h := fnv.New32a()
	_, _ = h.Write([]byte(of.dir))
	return &c.slots[(int(h.Sum32()%indexCacheSlots)+int(of.base%indexCacheSlots)+len(suffix)*7+at)%indexCacheSlots]
}

// get returns block number at, or nil. A block that was cached before the index's last truncation is a miss.
func (c *indexCache) get(of *place, suffix string, truncations, at int) []byte {
	if c == nil {
		return nil
	}
	b := c.slot(of, suffix, at).Load()
	sameBlock := b != nil && b.of == of && b.at == at && b.suffix == suffix
	if sameBlock && b.truncations == truncations {
		return b.data
	}
	return nil
}

func (c *indexCache) put(of *place, suffix string, truncations, at int, data []byte) {
	if c != nil {
		c.slot(of, suffix, at).Store(&cachedBlock{of: of, suffix: suffix, truncations: truncations, at: at, data: data})
	}
}
