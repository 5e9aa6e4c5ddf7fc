package coordinators

import (
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
)

// Groups are the group coordinators of this broker.
type Groups struct {
	Host
	environment atomic.Pointer[group.Environment] // for coordinators that load from now on
}

// NewGroups starts the group coordinators. They load nothing until Apply elects them.
func NewGroups(o *Options) *Groups {
	g := &Groups{Host: Host{topic: cluster.OffsetsTopic, partitions: "offsets.topic.num.partitions"}}
	g.environment.Store(&group.Environment{Image: o.Metadata.Image(), Config: o.Metadata.Config()})
	g.start(o, logrecord.GroupLog, "offsets.load.buffer.size", "offsets.commit.timeout.ms", func(int32, int32) coordinator.Shard {
		return group.New(group.Options{Environment: *g.environment.Load(), NewUUID: o.NewUUID, Changed: g.changed,
			WasReset: o.WasReset})
	})
	return g
}

// Apply passes a new image to the coordinators: first the metadata and configs, then the changes of leadership.
func (g *Groups) Apply(img *image.Image, delta *image.Delta, changes []image.TopicChange) {
	configs := false
	for _, r := range delta.Configs() {
		configs = configs || r.Type == config.GroupResource || r.Type == config.BrokerResource
	}
	if len(changes) > 0 || configs {
		e := group.Environment{Image: img, Config: g.opts.Metadata.Config(), Changed: changes}
		g.environment.Store(&group.Environment{Image: img, Config: e.Config})
		g.Runtime.Broadcast(e)
	}
	g.applyLeadership(changes, func(int32) {})
}
