package core

import "time"

// Apache Kafka writes a fetch response in pieces: two for each partition, since it sends the records straight from their
// file. Each piece would wake the reader, which can do nothing until the last one. On live traffic those wake-ups cost
// more than decoding the response. So the reader tells the kernel how many bytes it waits for (SO_RCVLOWAT).

// Bytes below the mark are no sign of life, and on a slow link 16 KiB can take longer than a request may. So the mark is
// only used while the pieces follow each other quickly.
const (
	maxLowWater = 16 << 10
	maxPieceGap = 10 * time.Millisecond
)

// lowWater is the low-water mark of a socket.
type lowWater struct {
	set   func(bytes int) error // nil if the connection has no such mark
	extra int                   // by how much the mark is above its default of one byte
	quick bool                  // the last piece of a response came within maxPieceGap
}

// notePiece takes the time between two reads of one response.
func (w *lowWater) notePiece(gap time.Duration) { w.quick = gap <= maxPieceGap }

// expect is called before each read, with the number of bytes that are sure to come. A mark above that would hang.
func (w *lowWater) expect(bytes int) error {
	extra := min(max(bytes, 1), maxLowWater) - 1
	if !w.quick {
		extra = 0
	}
	if w.set == nil || extra == w.extra {
		return nil
	}
	err := w.set(extra + 1)
	if err != nil && w.extra == 0 { // a sandbox may forbid it
		w.set = nil
		return nil
	}
	w.extra = extra
	return err
}
