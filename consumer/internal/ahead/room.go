package ahead

const (
	// MaxBytes is the most memory that a cache holds, however many cores there are.
	MaxBytes = 32 << 20
	// LeastResponse is the least size of a response whose batches are worth offering. The responses of a consumer that
	// keeps up with its traffic are smaller.
	LeastResponse = 128 << 10
	// maxCores is the most goroutines that open batches at once. Beyond that, the reader's own work is the limit.
	maxCores = 32

	// A window is long enough when it has both of these for each core. With one batch for each, a core would idle
	// until the reader has taken its result. With fewer bytes, goroutines would start and end for too little work.
	batchesPerCore = 2
	bytesPerCore   = 1 << 20
)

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

// Room is what one call of Offer may add. The zero value has none.
type Room struct {
	largest     int64 // reservation for one batch
	free        int64
	wantBytes   int64
	wantBatches int
}

// Wants reports whether the window is too short.
func (r *Room) Wants() bool { return r.free > 0 && (r.wantBytes > 0 || r.wantBatches > 0) }

// TooLarge reports whether a batch with that reservation is left to the reader, however empty the window is.
func (r *Room) TooLarge(size int64) bool { return size > r.largest }

// Reserve takes room for a batch. If it does not fit, Reserve returns false, and the room wants no more.
func (r *Room) Reserve(size int64) bool {
	if size > r.free {
		r.free = 0
		return false
	}
	r.free -= size
	r.wantBytes -= size
	r.wantBatches--
	return true
}
