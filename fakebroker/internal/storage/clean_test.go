package storage

import (
	"testing"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A log is compacted, and the power is cut at each call of the disk that changes something. Whatever is left, the last value of each
// key is there, and nothing else comes back. A thousand workloads take a minute:
//
//	OTTLA_EFFORT=1000 go test ./fakebroker/internal/storage -run TestCompactionSurvives
func TestCompactionSurvivesAPowerCutAtAnyCall(t *testing.T) {
	coders, cuts := newCodecs(), 0
	seeds := wiretest.Seeds(t, wiretest.Effort(t, 2, 15))
	for _, seed := range seeds {
		h := newHistory(seed, coders)
		n, err := h.playCompaction()
		if err != nil {
			t.Fatalf("OTTLA_EFFORT=seed=%d: %v", seed, err)
		}
		cuts += n
	}
	t.Logf("%d workloads from seed %d on, %d power cuts", len(seeds), seeds[0], cuts)
}

// playCompaction returns how often the power was cut.
func (h *history) playCompaction() (cuts int, err error) {
	defer h.caught(&err)
	h.cfg.CleanupCompact, h.cfg.CleanupDelete, h.cfg.RetentionBytes, h.cfg.RetentionMs = true, false, -1, -1
	h.careful = true
	h.open(h.disk, "first start")
	for range 20 + h.rnd.IntN(40) {
		switch h.pass(); h.rnd.IntN(12) {
		case 0:
			h.flush()
		case 1:
			h.compact()
		case 2, 3:
			h.endTransaction()
		default:
			h.produce()
		}
	}
	h.hw = h.end
	h.l.SetHighWatermark(h.end)
	h.roll()
	var left []*vfs.MemFS
	h.fault = func(op vfs.Op) error {
		if op.Kind != vfs.OpRead && op.Kind != vfs.OpList && op.Kind != vfs.OpOpen {
			left = append(left, h.disk.Crash(h.rnd))
		}
		return nil
	}
	h.faults.Set(h.fault)
	h.compact()
	h.fault = nil
	h.check()
	for i, disk := range left {
		after := *h
		after.steps = append(h.steps[:len(h.steps):len(h.steps)], "")
		after.trace("call %d of the compaction", i)
		if err := after.reopen(disk); err != nil {
			return i, err
		}
	}
	return len(left), nil
}

func (h *history) reopen(disk *vfs.MemFS) (err error) {
	defer h.caught(&err)
	h.open(disk, "power cut")
	return nil
}
