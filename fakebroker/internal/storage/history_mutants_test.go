package storage

import (
	"strings"
	"testing"

	"github.com/ottla-kafka/ottla/fakebroker/internal/mutants"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// plantedBug is a mutant of the log, or a sync that the file system skips.
type plantedBug struct {
	name   string
	mutant string
	forget func(op vfs.OpKind, name string) bool
}

// plantedBugs returns the mutants of this package, and the syncs that a log could forget. Producer snapshots are not
// among them: recovery detects and replaces a torn one, so a missing sync has no visible effect.
func plantedBugs() (all []plantedBug) {
	for _, name := range mutants.In("storage") {
		all = append(all, plantedBug{name: name, mutant: name})
	}
	forgets := func(name string, forget func(op vfs.OpKind, name string) bool) {
		all = append(all, plantedBug{name: "forgets to sync " + name, forget: forget})
	}
	forgets("logs", func(op vfs.OpKind, name string) bool { return op == vfs.OpSync && strings.HasSuffix(name, logSuffix) })
	forgets("names", func(op vfs.OpKind, name string) bool { return op == vfs.OpSyncDir && name == historyDir })
	forgets("indexes", func(op vfs.OpKind, name string) bool {
		return op == vfs.OpSync && (strings.HasSuffix(name, indexSuffix) || strings.HasSuffix(name, timeIndexSuffix) || strings.HasSuffix(name, txnIndexSuffix))
	})
	forgets("leader epochs", func(op vfs.OpKind, name string) bool {
		return op == vfs.OpSync && strings.HasSuffix(name, checkpoint.LeaderEpochFile+".tmp")
	})
	return all
}

// A harness that has never found anything proves nothing.
func TestHistoriesFindMutants(t *testing.T) {
	mutants.SkipWithoutOverlay(t)
	coders := newCodecs()
	for _, m := range plantedBugs() {
		t.Run(m.name, func(t *testing.T) {
			defer mutants.Enable(t, m.mutant)()
			for seed := range uint64(500) {
				h := newHistory(seed, coders)
				h.forget = m.forget
				if err := h.play(); err != nil {
					what, _, _ := strings.Cut(err.Error(), "\n")
					t.Logf("found by seed %d: %.200s", seed, what)
					return
				}
			}
			t.Error("not found by 500 seeds")
		})
	}
}
