package storage

import (
	"bytes"
	"fmt"
	"math/rand/v2"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// checkCopies has followers copy a compacted log, from one of so many offsets. Each must accept what the cleaner has written.
func (h *history) checkCopies(oneOf int) {
	defer h.withPower()()
	rnd := rand.New(rand.NewPCG(h.seed, uint64(len(h.steps)))) // the history takes the same course without this check
	for at := h.start; at < h.end; at++ {
		if rnd.IntN(oneOf) == 0 {
			h.copyInto(h.follower(rnd, at))
		}
	}
	for _, w := range h.from(h.start) {
		if rnd.IntN(oneOf) == 0 {
			h.checkReturn(rnd, w.last+1)
		}
	}
}

// checkReturn brings back a follower that left at an offset, before anything was compacted. It must end with the leader's view.
func (h *history) checkReturn(rnd *rand.Rand, left int64) {
	f := h.follower(rnd, h.base)
	for _, w := range h.batches {
		if w.last < left {
			f.takes(w.bytes)
		}
	}
	if left < h.l.Compaction().Purged { // its leader has it start over
		f = h.follower(rnd, h.start)
	}
	h.copyInto(f)
	stable := f.l.LastStableOffset()
	if stable < h.stable(0) {
		h.wrongf("a follower that left at %d has its last stable offset at %d instead of %d", left, stable, h.stable(0))
	}
	if stable != h.l.LastStableOffset() {
		return // one of them has nothing left of an open transaction
	}
	if got, want := fmt.Sprint(lastValues(f.visible())), fmt.Sprint(lastValues(h.committed(stable))); got != want {
		h.wrongf("a follower that left at %d has the last values %s instead of %s", left, got, want)
	}
}

// follower returns the history with an empty log in place of its own.
func (h *history) follower(rnd *rand.Rand, start int64) *history {
	f := *h
	l, err := OpenLog(LogOptions{FS: vfs.NewMem(), Dir: historyDir, Partition: orders, Config: h.cfg, LogStartOffset: start, codecs: h.codecs}, h.now)
	if f.l, f.rnd = l, rnd; err != nil {
		h.wrongf("follower: %v", err)
	}
	return &f
}

func (h *history) takes(batches []byte) {
	if _, err := h.l.AppendAsFollower(bytes.Clone(batches), h.now); err != nil {
		h.wrongf("a follower at offset %d refuses what its leader has: %v", h.l.LogEndOffset(), err)
	}
}

// copyInto appends to a follower all that it lacks.
func (h *history) copyInto(f *history) {
	for f.l.LogEndOffset() < h.end {
		at := f.l.LogEndOffset()
		b, _ := h.read(at, 1+f.rnd.IntN(3000), BoundLogEnd)
		if len(b) == 0 {
			h.wrongf("a follower gets nothing at offset %d", at)
		}
		if first := h.parsed(b, nil).BaseOffset; first < at { // it begins inside a batch
			if err := f.l.TruncateFullyAndStartAt(first, h.now); err != nil {
				h.wrongf("follower: %v", err)
			}
		}
		f.takes(b)
	}
	if err := f.l.RaiseLogStart(h.start); err != nil {
		h.wrongf("follower: %v", err)
	}
	f.l.SetHighWatermark(h.hw)
}
