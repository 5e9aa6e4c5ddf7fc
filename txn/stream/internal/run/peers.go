package run

import (
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// upgradeTakes is how long two descriptions may share the group without a warning.
const upgradeTakes = 15 * time.Minute

// lastCommits returns the metadata of each task. It tells which program runs that, because a new owner commits at once.
func (i *instance) lastCommits(ctx context.Context) (map[int32]machine.Metadata, error) {
	offsets, err := i.adm.ListGroupOffsetsNow(ctx, i.app)
	commits := map[int32]machine.Metadata{}
	for _, o := range offsets {
		if o.Topic == i.layout.Plan.TasksTopic() {
			commits[o.Partition], _ = machine.ParseMetadata(o.Metadata)
		}
	}
	return commits, err
}

// checkPeers warns if another program has long shared the group. Each would then miss the records of the other's tasks.
func (i *instance) checkPeers(ctx context.Context) {
	commits, err := i.lastCommits(ctx)
	if err != nil { // the workers report what is wrong
		return
	}
	var others []int32
	for task, m := range commits {
		if hash, _ := m.Description(); hash != i.layout.Description {
			others = append(others, task)
		}
	}
	slices.Sort(others)

	switch {
	case len(others) == 0:
		i.differSince = time.Time{}
	case i.differSince.IsZero():
		i.differSince = time.Now()
	case time.Since(i.differSince) >= upgradeTakes:
		i.differSince = time.Now()
		i.log.Warn("kafka streams: a program with another description, or an older release, has shared the group for "+
			upgradeTakes.String()+". Each misses the records of the other's tasks. Finish the upgrade, or give one of "+
			"them another name", "its_tasks", others)
	}
}
