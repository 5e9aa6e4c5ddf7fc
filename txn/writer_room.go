package txn

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer"
)

// writerRoom bounds the bytes of the calls that a Writer has copied. Calls get room in the order of their arrival, so
// small ones cannot starve a large one. A call above the limit gets the room for itself.
type writerRoom struct {
	limit int64
	meter *clientseam.Meter

	mu      sync.Mutex
	used    int64
	waiting []*roomRequest // each belongs to a blocked caller, whose records are not copied yet
}

type roomRequest struct {
	bytes   int64
	granted chan struct{}
}

// tryTake takes room, unless that needs a wait.
func (r *writerRoom) tryTake(bytes int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	ok := len(r.waiting) == 0 && r.fits(bytes)
	if ok {
		r.add(bytes)
	}
	return ok
}

// take waits for room.
func (r *writerRoom) take(ctx context.Context, bytes int64) error {
	began := time.Now()
	defer func() { r.meter.BlockedNanos.Add(int64(time.Since(began))) }()
	req := &roomRequest{bytes: bytes, granted: make(chan struct{})}
	r.mu.Lock()
	r.waiting = append(r.waiting, req)
	r.grant()
	r.mu.Unlock()
	select {
	case <-req.granted:
		return nil
	case <-ctx.Done():
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.Index(r.waiting, req)
	if i < 0 { // granted meanwhile
		return nil
	}
	r.waiting = slices.Delete(r.waiting, i, i+1)
	r.grant()
	return fmt.Errorf("%w: calls that wait for their commit take %d of %d bytes (producer.BufferMemory, buffer.memory), "+
		"and this one needs %d more: %w", producer.ErrBufferFull, r.used, r.limit, bytes, context.Cause(ctx))
}

func (r *writerRoom) release(bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.add(-bytes)
	r.grant()
}

// grant serves the oldest requests. r.mu is held, as for fits and add.
func (r *writerRoom) grant() {
	for len(r.waiting) > 0 && r.fits(r.waiting[0].bytes) {
		r.add(r.waiting[0].bytes)
		close(r.waiting[0].granted)
		r.waiting = r.waiting[1:]
	}
}

func (r *writerRoom) fits(bytes int64) bool { return r.used == 0 || r.used+bytes <= r.limit }

func (r *writerRoom) add(bytes int64) {
	r.used += bytes
	r.meter.Buffered.Add(bytes)
}
