package ahead

import (
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
)

const (
	// MaxBytes is the most memory that a cache holds, however many cores there are.
	MaxBytes = 32 << 20
	// LeastResponse is the least size of a response whose batches are worth offering. The responses of a consumer that
	// keeps up with its traffic are smaller.
	LeastResponse = 128 << 10
	// leastQuickBatch is the same for a batch in lz4 or snappy. At 1 KiB, passing it between cores costs as much as opening it.
	leastQuickBatch = 2 << 10
	// maxCores is the most goroutines that open batches at once. Beyond that, the reader's own work is the limit.
	maxCores = 32
	// maxWindows is how many windows of the usual length the sources may have together; see window.room.
	maxWindows = 4
)

// perCore is the usual length of a window for each core. With one batch for each, a core would idle until the reader has
// taken its result. With fewer bytes, goroutines would start and end for too little work.
var perCore = length{bytes: 1 << 20, batches: 2}

// Worth reports whether another core should open a batch with that header.
func Worth(h *record.BatchHeader) bool {
	switch h.Codec() {
	case compress.None:
		return false
	case compress.Lz4, compress.Snappy:
		return h.Size() >= leastQuickBatch
	}
	return h.Count > 0
}

// A length is a number of batches, with their reserved or decompressed bytes.
type length struct {
	bytes   int64
	batches int
}

func (l length) plus(o length) length  { return length{l.bytes + o.bytes, l.batches + o.batches} }
func (l length) minus(o length) length { return l.plus(o.times(-1)) }
func (l length) times(n int) length    { return length{l.bytes * int64(n), l.batches * n} }

// some reports whether it has bytes or batches. A window is long enough only when it lacks neither.
func (l length) some() bool { return l.bytes > 0 || l.batches > 0 }

// Limits say how far a cache may work ahead.
type Limits struct {
	Cores int
	Bytes int64 // the most that the cache may hold; at most MaxBytes counts
	Free  int64 // the most that it may add now
}

func (l Limits) bounded() Limits {
	l.Cores = min(l.Cores, maxCores)
	l.Bytes = min(l.Bytes, MaxBytes)
	return l
}

// Room is what one call of Offer may add: first for the reader's source, and then for later ones. The zero value has
// none.
type Room struct {
	largest int64 // reservation for one batch
	free    int64
	lacks   length
	later   length // lacks, for the later sources
}

// Wants reports whether the window is too short.
func (r *Room) Wants() bool { return r.free > 0 && r.lacks.some() }

// TooLarge reports whether a batch with that reservation is left to the reader, however empty the window is.
func (r *Room) TooLarge(size int64) bool { return size > r.largest }

// Reserve takes room for a batch. If it does not fit, Reserve returns false, and the room wants no more.
func (r *Room) Reserve(size int64) bool {
	if size > r.free {
		r.free = 0
		return false
	}
	r.free -= size
	r.lacks = r.lacks.minus(length{size, 1})
	r.later = r.later.minus(length{size, 1})
	return true
}

// ForLater says that the next batches are of later sources than the reader's.
func (r *Room) ForLater() { r.lacks = r.later }
