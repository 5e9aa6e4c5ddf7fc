package run

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// upgradeTakes is how long two descriptions may share the group without a warning.
const upgradeTakes = 15 * time.Minute

// peers is what the last commits of all tasks say about the programs that run them. A new owner commits at once.
type peers struct {
	differSince time.Time // zero while all have our description
}

// checkPeers warns if another program has long shared the group. Each would then miss the records of the other's tasks.
func (i *instance) checkPeers(ctx context.Context, p *peers) {
	offsets, err := i.adm.ListGroupOffsetsNow(ctx, i.layout.Plan.App)
	if err != nil { // the workers report what is wrong
		return
	}
	var others []int32
	for _, o := range offsets {
		if o.Topic != i.layout.Plan.TasksTopic() {
			continue
		}
		m, _ := machine.ParseMetadata(o.Metadata)
		if hash, _ := m.Description(); hash != i.layout.Description {
			others = append(others, o.Partition)
		}
	}

	switch {
	case len(others) == 0:
		p.differSince = time.Time{}
	case p.differSince.IsZero():
		p.differSince = time.Now()
	case time.Since(p.differSince) >= upgradeTakes:
		p.differSince = time.Now()
		i.log.Warn("kafka streams: a program with another description, or an older release, has shared the group for "+
			upgradeTakes.String()+". Each misses the records of the other's tasks. Finish the upgrade, or give one of "+
			"them another name", "its_tasks", others)
	}
}
