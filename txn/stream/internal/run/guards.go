package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// checkHistory fails if a change of the program would strand state, or records in a repartition topic.
func checkHistory(ctx context.Context, cl *client.Client, plan *machine.Plan, offsets []admin.GroupOffset) error {
	last, names := map[string]machine.Saved{}, laidOut(plan)
	commits, err := commitsOf(plan, offsets)
	if err != nil {
		return err
	}
	for _, m := range commits {
		if err := plan.CheckTypes(m); err != nil {
			return err
		}
		maps.Copy(last, m.Stores)
	}
	plan.FindOutlineNotes(commits)
	if slices.ContainsFunc(commits, plan.HasNoRoomForOutlines) {
		cl.Logger().Warn("kafka streams: the last commit had no room to describe the stored types, so Run cannot notice "+
			"a change of them. Split the application, so that each part has fewer stores and inputs", "application", plan.App)
	}
	var left []string
	for _, o := range offsets {
		if isLeft(plan, o.Topic) && !slices.Contains(left, o.Topic) {
			left = append(left, o.Topic)
		}
	}

	if err := checkContents(ctx, cl, plan, offsets, commits); err != nil {
		return err
	}
	if len(last) == 0 && len(left) == 0 {
		return nil
	}
	for store := range last {
		names = append(names, machine.ChangelogOf(plan.App, store))
	}

	found, err := describe(ctx, admin.New(cl), append(names, left...)...)
	if err != nil {
		return err
	}
	exists := func(topic string) bool { _, ok := found[topic]; return ok }
	unused, errs := plan.CheckStores(last, exists)
	if len(errs) == 0 && len(unused) > 0 {
		cl.Logger().Warn("kafka streams: no store uses these changelogs any more, and they will fall behind. Delete them "+
			"when no older instance runs", "application", plan.App, "topics", unused)
	}

	for _, topic := range left {
		if exists(topic) {
			errs = append(errs, checkLeft(ctx, cl, plan, topic, offsets, commits))
		}
	}
	return errors.Join(errs...)
}

// commitsOf returns the metadata of the last commit of each task.
func commitsOf(plan *machine.Plan, offsets []admin.GroupOffset) (commits []machine.Metadata, err error) {
	for _, o := range offsets {
		if o.Topic != plan.TasksTopic() {
			continue
		}
		m, err := machine.ParseMetadata(o.Metadata)
		if err != nil {
			return nil, fmt.Errorf("task %d: %w", o.Partition, err)
		}
		commits = append(commits, m)
	}
	return commits, nil
}

// checkLeft fails if the program still needs the records of a repartition topic that it no longer reads.
func checkLeft(ctx context.Context, cl *client.Client, plan *machine.Plan, topic string, offsets []admin.GroupOffset,
	commits []machine.Metadata) error {
	r, err := firstUnprocessed(ctx, cl, topic, offsets)
	if r == nil {
		return err
	}

	isNew := func(f *machine.Feed) bool { return f.Writer != nil && len(assignmentsOf(f.Topic, offsets)) == 0 }
	mayBeRenamed := slices.ContainsFunc(plan.Inputs, isNew)
	needsThem := func(m machine.Metadata) bool {
		inputs := m.Inputs() // the first release names none
		hasRead := len(inputs) == 0 || slices.Contains(inputs, topic)
		return hasRead && (mayBeRenamed || !plan.HasRemovedBranch(topic, m))
	}
	if len(commits) == 0 || slices.ContainsFunc(commits, needsThem) {
		return fmt.Errorf("the program no longer reads the repartition topic %q, which has unprocessed records from "+
			"offset %d of partition %d. Use the old name, or pause the producers until the old version has processed "+
			"them. To drop them, delete the topic", r.Topic, r.Offset, r.Partition)
	}

	cl.Logger().Warn("kafka streams: the program no longer reads this repartition topic, so its last records stay "+
		"unprocessed. Delete it when no older instance runs", "application", plan.App, "topic", topic)
	return nil
}

// checkUnread fails if a repartition topic has records that the program is known to misread, or is about to get some.
//
// Only its commits tell the version of a member. One that makes none may be an old one that is idle or dead, or one of
// this version that still restores its state. So the check waits until the group commits or is empty.
func checkUnread(ctx context.Context, cl *client.Client, plan *machine.Plan, f *machine.Feed, offsets []admin.GroupOffset,
	commits []machine.Metadata) error {
	if f.Misreads(commits) == "" {
		return nil
	}
	const drain = "Or pause the producers, and stop the old version when it has no lag"
	adm := admin.New(cl)
	for isFirst := true; ; isFirst = false {
		groups, err := adm.DescribeGroups(ctx, plan.App) // before the records, since a member may write one and then leave
		if err != nil {
			return fmt.Errorf("looking up the members of group %q: %w", plan.App, err)
		}
		hasMembers := len(groups[0].Members) > 0
		r, err := firstUnprocessed(ctx, cl, f.Topic, offsets)
		if err != nil || (r == nil && !hasMembers) {
			return err
		}

		// Another instance of this version may just have written that record.
		before := offsets
		offsets, err = adm.ListGroupOffsets(ctx, plan.App)
		if err == nil {
			commits, err = commitsOf(plan, offsets)
		}
		switch change, hasMoved := f.Misreads(commits), !haveSameOffsets(before, offsets); {
		case err != nil || change == "":
			return err
		case hasMoved && hasMembers:
			return fmt.Errorf("another version still runs, and writes records to the repartition topic %q that this "+
				"program would misread: %s. %s", f.Topic, change, drain)
		case !hasMoved && r != nil:
			return fmt.Errorf("the repartition topic %q has records that this program would misread: %s. %s", f.Topic, change, drain)
		case isFirst && hasMembers:
			cl.Logger().Warn("kafka streams: waiting until the group commits or is empty, because this program would "+
				"misread what the last version writes to a repartition topic. Stop that version if it still runs",
				"application", plan.App, "topic", f.Topic, "change", change)
		}
		if err := wait.Sleep(ctx, time.Second); err != nil {
			return err
		}
	}
}

func haveSameOffsets(a, b []admin.GroupOffset) bool {
	byPartition := func(offsets []admin.GroupOffset) map[client.TopicPartition]int64 {
		at := map[client.TopicPartition]int64{}
		for _, o := range offsets {
			at[o.TopicPartition] = o.Offset
		}
		return at
	}
	return maps.Equal(byPartition(a), byPartition(b))
}

// checkContents fails or warns if the program may read records of a repartition topic that another version has made
// differently, or may write such records for it.
func checkContents(ctx context.Context, cl *client.Client, plan *machine.Plan, offsets []admin.GroupOffset,
	commits []machine.Metadata) error {
	for _, f := range plan.Inputs {
		if err := checkUnread(ctx, cl, plan, f, offsets, commits); err != nil {
			return err
		}
		change := ""
		for _, m := range commits {
			change = cmp.Or(change, f.Change(m))
		}
		if change == "" {
			continue
		}

		while := "the other version still runs"
		if groups, err := admin.New(cl).DescribeGroups(ctx, plan.App); err != nil || len(groups[0].Members) == 0 {
			r, err := firstUnprocessed(ctx, cl, f.Topic, offsets)
			if err != nil {
				return err
			}
			if r == nil {
				continue
			}
			while = "it has unprocessed records"
		}
		cl.Logger().Warn("kafka streams: what passes a repartition topic has changed, so one version may misread the "+
			"records of the other. Unless each can read both, pause the producers, and stop the old version when it has no lag",
			"application", plan.App, "topic", f.Topic, "change", change, "while", while)
	}
	return nil
}

// assignmentsOf returns the partitions of a topic in which the group has offsets.
func assignmentsOf(topic string, offsets []admin.GroupOffset) (list []consumer.Assignment) {
	for _, o := range offsets {
		if o.Topic == topic {
			list = append(list, consumer.Assignment{TopicPartition: o.TopicPartition, Start: consumer.AtOffset(o.Offset)})
		}
	}
	return list
}

// firstUnprocessed returns a record of a repartition topic that the group's offsets have not passed, or nil.
func firstUnprocessed(ctx context.Context, cl *client.Client, topic string,
	offsets []admin.GroupOffset) (first *consumer.Record, err error) {
	err = peek(ctx, cl, assignmentsOf(topic, offsets), func(r *consumer.Record) bool {
		if !machine.IsMark(r) {
			first = r
		}
		return first == nil
	})
	return first, err
}

// peekLimit limits peek. A partition without a leader must not keep the others from starting.
const peekLimit = 10 * time.Second

// peek calls f for the committed records of some partitions, until it returns false or they end.
func peek(ctx context.Context, cl *client.Client, from []consumer.Assignment, f func(*consumer.Record) bool,
	opts ...consumer.Option) error {
	if len(from) == 0 {
		return nil
	}
	opts = append(opts, noPartitions, func(c *consumer.Config) { c.Assigned = from }, consumer.Isolation(consumer.ReadCommitted),
		consumer.From(consumer.Earliest), consumer.UntilEnd(), consumer.MaxWait(10*time.Millisecond))
	c, err := consumer.New(cl, opts...)
	if err != nil {
		return err
	}
	defer c.Close()
	limited, cancel := context.WithTimeout(ctx, peekLimit)
	defer cancel()
	for r, err := range c.Records(limited) {
		if err == nil && !f(&r) {
			break
		}
	}
	return context.Cause(ctx)
}
