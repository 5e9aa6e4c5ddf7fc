package storage

import (
	"cmp"
	"flag"
	"testing"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

var (
	compactSeeds = flag.Int("compact-seeds", 0, "workloads of TestCompactionSurvivesAPowerCutAtAnyCall; 0: by OTTLA_EFFORT")
	compactSeed  = flag.Uint64("compact-seed", 0, "the first of them")
)

// A log is compacted, and the power is cut at each call of the disk that changes something. Whatever is left, the last value of each
// key is there, and nothing else comes back. A thousand workloads take a minute:
//
//	go test ./fakebroker/internal/storage -run TestCompactionSurvives -compact-seeds 1000
func TestCompactionSurvivesAPowerCutAtAnyCall(t *testing.T) {
	coders, cuts := newCodecs(), 0
	workloads := cmp.Or(*compactSeeds, effort(4, 15))
	for seed := *compactSeed; seed < *compactSeed+uint64(workloads); seed++ {
		h := newHistory(seed, coders)
		n, err := h.playCompaction()
		if err != nil {
			t.Fatalf("-compact-seed %d -compact-seeds 1: %v", seed, err)
		}
		cuts += n
	}
	t.Logf("%d workloads from seed %d on, %d power cuts", workloads, *compactSeed, cuts)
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
