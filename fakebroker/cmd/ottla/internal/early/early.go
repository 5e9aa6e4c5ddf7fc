package early

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/heap"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

func init() { heap.Tune(vfs.ProcessQuota.Limit) }
