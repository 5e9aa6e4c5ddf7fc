package run

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
)

// Until an instance knows of a new partition, its tasks count as caught up without that partition's records. So it looks
// for new ones each growthEvery while it processes records, and otherwise each idleGrowthEvery.
const growthEvery, idleGrowthEvery = time.Second, 5 * time.Second

// doubtLimit is how long a worker waits for the partition counts. A silent broker must not stop work that needs only others.
const doubtLimit = 250 * time.Millisecond

// watchPartitions returns when an input has more partitions than the layout.
func (i *instance) watchPartitions(ctx context.Context) error {
	for checkedAt := clock(); wait.Sleep(ctx, growthEvery) == nil; {
		if !i.statuses.hasProcessedSince(checkedAt) && clock()-checkedAt < idleGrowthEvery.Milliseconds() {
			continue
		}
		checkedAt = clock()
		if err := i.findGrowth(ctx); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// findGrowth returns errGrown if a broker says that an input has more partitions than the layout, and otherwise nil.
func (i *instance) findGrowth(ctx context.Context) error {
	found, _ := describe(ctx, i.adm, i.layout.Plan.Sources...) // watch reports what is wrong
	for name, t := range found {
		if err := i.checkGrowth(name, t); err != nil && t.ID == i.layout.Topics[name].ID {
			return err
		}
	}
	return nil
}

// checkPlacement looks for growth at once if a fetched key seems to have moved. Added partitions also move keys among the
// old ones. By the next round of watchPartitions, such a key would have a second row in the wrong task.
//
// The check works only if all recent keys fit the partitioner of Java, librdkafka or sarama, and if a broker confirms
// the new count within doubtLimit. It does not keep the records of producers that share keys in order.
func (w *worker) checkPlacement(records []consumer.Record) error {
	inDoubt, now := false, clock()
	for _, f := range w.layout.Plan.Inputs {
		if !f.Keyed {
			continue
		}
		watch, tasks := w.placements[f.Topic], w.layout.Width(f)
		for n := range records {
			if r := &records[n]; r.Topic == f.Topic && watch.Doubts(r.Key, r.Partition, tasks, now) {
				inDoubt = true
			}
		}
		w.placements[f.Topic] = watch
	}
	if !inDoubt {
		return nil
	}
	ctx, cancel := context.WithTimeout(w.ctx, doubtLimit)
	defer cancel()
	return w.findGrowth(ctx)
}
