package ahead

// Expansion predicts the decompressed size of a batch from earlier ones of the same origin. A batch's header does not
// have that size, and neither do lz4 or the zstd frames of Java's producer. The zero value knows no batch yet.
type Expansion struct{ ratio float64 }

// Known reports whether Note was called.
func (e Expansion) Known() bool { return e.ratio > 0 }

// Note learns from a batch that was opened. The ratio rises at once and falls slowly: a reservation that is too small
// wastes the work on its batch, while one that is too large only makes the window shorter.
func (e *Expansion) Note(compressed, decompressed int) {
	ratio := float64(decompressed) / float64(compressed)
	e.ratio = max(ratio, e.ratio+(ratio-e.ratio)/16)
}

// Reserve returns how many bytes to reserve for a batch of that size. The ratio of small batches varies most.
func (e Expansion) Reserve(compressed int) int64 {
	return int64(1.5*e.ratio*float64(compressed)) + 512
}

// limitOf returns how far a batch may expand in a reservation. Go's allocator rounds up by as much as an eighth.
func limitOf(reserved int64) int { return int(reserved - reserved/8) }

// expectedOf returns the likely size of a batch with that reservation.
func expectedOf(reserved int64) int64 { return reserved * 2 / 3 }
