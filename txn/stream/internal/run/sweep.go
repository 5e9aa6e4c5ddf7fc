package run

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// A disk keeps the copies of tasks that have moved, and of stores that were removed, because both may come back. A sweep
// deletes those that no version of the program could continue.

// sweepEvery is the time between sweeps. The first comes after keepIdle, when the group has assigned the tasks.
const sweepEvery = time.Hour

// sweepDisk ends with ctx.
func (i *instance) sweepDisk(ctx context.Context) {
	if i.Disk == nil {
		return
	}
	report := func(err error) {
		if err != nil && ctx.Err() == nil {
			i.warn(0, "old copies of state stay on the disk", "error", err)
		}
	}

	report(i.registerStores(ctx))
	for pause := keepIdle; wait.Sleep(ctx, pause) == nil; pause = sweepEvery {
		report(i.deleteStale(ctx))
		report(i.deleteRemoved(ctx))
	}
}

// registerStores also registers the stores that the last commits name. An earlier release has registered none.
func (i *instance) registerStores(ctx context.Context) error {
	var names []string
	for _, s := range i.layout.Plan.Stores {
		names = append(names, s.Name)
	}
	commits, err := i.lastCommits(ctx)
	for _, m := range commits {
		names = append(names, m.FormerStores()...)
	}
	if len(names) == 0 {
		return err
	}
	return cmp.Or(i.layout.Plan.RegisterStores(i.Disk, names), err)
}

// deleteStale deletes the stale copies of the tasks that this process does not have.
func (i *instance) deleteStale(ctx context.Context) error {
	for _, s := range i.layout.Plan.Stores {
		copies, err := machine.CopiesOn(i.Disk, s.Topic)
		for _, c := range copies {
			err = cmp.Or(err, i.restorer.deleteIfStale(ctx, c))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteIfStale lets the restorer delete a copy, a part at a time. It may begin to use the copy in between.
func (r *restorer) deleteIfStale(ctx context.Context, c *machine.Copy) error {
	type step struct {
		done bool
		err  error
	}
	logged := false
	next := func() (s step) {
		if r.uses(c.Partition) {
			return step{done: true}
		}
		why, err := c.Stale(r.layout, clock())
		if why == "" {
			return step{true, err}
		}
		if !logged {
			logged = true
			r.log.Info("kafka streams: deleting a copy of state from the disk", "partition", c.TopicPartition, "reason", why)
		}
		s.done, s.err = c.DeleteSome()
		return s
	}

	for {
		steps := make(chan step, 1)
		r.inbox.Post(func() { steps <- next() })
		select {
		case s := <-steps:
			if s.done || s.err != nil {
				return s.err
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// uses reports whether a State has the copies of a task.
func (r *restorer) uses(task int32) bool {
	return int(task) < len(r.copies) && (r.copies[task].state != nil || r.copies[task].lent != nil)
}

// deleteRemoved deletes the stores that the program no longer has, once their changelogs are deleted.
func (i *instance) deleteRemoved(ctx context.Context) error {
	plan := i.layout.Plan
	names, err := plan.StoresOn(i.Disk)
	for _, name := range names {
		if !slices.ContainsFunc(plan.Stores, func(s *machine.Store) bool { return s.Name == name }) {
			err = cmp.Or(err, i.deleteIfGone(ctx, name))
		}
	}
	return err
}

func (i *instance) deleteIfGone(ctx context.Context, store string) error {
	changelog := machine.ChangelogOf(i.app, store)
	found, err := describe(ctx, i.adm, changelog)
	if len(found) > 0 || err != nil {
		return err
	}

	copies, err := machine.CopiesOn(i.Disk, changelog)
	for _, c := range copies {
		i.log.Info("kafka streams: deleting a copy of state from the disk", "partition", c.TopicPartition,
			"reason", "the store was removed, and its changelog deleted")
		for done := false; !done && err == nil; {
			done, err = c.DeleteSome()
			err = cmp.Or(err, ctx.Err())
		}
	}
	if err != nil {
		return err
	}
	return i.layout.Plan.UnregisterStore(i.Disk, store)
}
