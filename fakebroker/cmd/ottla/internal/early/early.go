package early

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/heap"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

func init() { heap.Tune(dataLimit) }

// dataLimit returns how much data the process may hold in memory, or 0 if it holds none, like a broker on disk.
func dataLimit() int64 {
	if vfs.ProcessQuota.Used() == 0 {
		return 0
	}
	return vfs.ProcessQuota.Limit()
}
