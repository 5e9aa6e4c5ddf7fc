package run

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// A topic is sorted only while all tasks do so. A task of another version may write no marks, and an earlier
// release cannot continue a task that has sorted. The last commits say who runs the tasks: a new owner commits at once.

// sortersEvery is how often an instance that does not sort a topic looks whether it may.
const sortersEvery = 500 * time.Millisecond

// findSorters decides what is sorted at first. If the group is empty, the last commits are of programs that have ended.
func (i *instance) findSorters(ctx context.Context) error {
	i.unsorted.Store(new(map[string]bool))
	if len(i.layout.Sorted()) == 0 {
		return nil
	}
	groups, err := i.adm.DescribeGroups(ctx, i.app)
	if err == nil && len(groups[0].Members) == 0 {
		return nil
	}
	return i.fetch(ctx, "the last commits", func() error { return i.checkSorters(ctx) })
}

// awaitSorters lets a restored task rest until its first commit has been seen. Its former owner may have been the last
// that does not sort, and its backlog is then sorted.
func (w *worker) awaitSorters(t *task) {
	if len(*w.unsorted.Load()) > 0 {
		t.retryAt = time.Now().Add(w.CommitEvery + 2*sortersEvery)
	}
}

// watchSorters ends with ctx.
func (i *instance) watchSorters(ctx context.Context) {
	for len(i.layout.Sorted()) > 0 {
		pause := watchEvery
		if len(*i.unsorted.Load()) > 0 {
			pause = sortersEvery
		}
		if wait.Sleep(ctx, pause) != nil {
			return
		}
		_ = i.checkSorters(ctx) // the workers report what is wrong
	}
}

// checkSorters finds the topics that this program sorts, and the last owner of some task has not.
func (i *instance) checkSorters(ctx context.Context) error {
	commits, err := i.lastCommits(ctx)
	if err != nil {
		return err
	}
	unsorted := map[string]bool{}
	for _, m := range commits {
		for _, topic := range i.layout.Sorted() {
			if !m.Sorts(topic) {
				unsorted[topic] = true
			}
		}
	}

	switch before := i.unsorted.Swap(&unsorted); {
	case maps.Equal(*before, unsorted):
	case len(unsorted) == 0:
		i.log.Info("kafka streams: all tasks now sort their records by time")
	default:
		i.log.Info("kafka streams: records keep the order of their offsets, until all tasks run this "+
			"version of the program", "topics", slices.Sorted(maps.Keys(unsorted)))
	}
	return nil
}
