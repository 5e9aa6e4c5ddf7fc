package run

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// checkHistory fails if a change of the program would strand state, or records in a repartition topic.
func checkHistory(ctx context.Context, cl *client.Client, plan *machine.Plan, offsets []admin.GroupOffset) error {
	last, names := map[string]machine.Saved{}, laidOut(plan)
	var left []consumer.Assignment
	for _, o := range offsets {
		switch {
		case o.Topic == plan.TasksTopic():
			m, err := machine.ParseMetadata(o.Metadata)
			if err != nil {
				return fmt.Errorf("task %d: %w", o.Partition, err)
			}
			maps.Copy(last, m.Stores)
		case isLeft(plan, o.Topic):
			left = append(left, consumer.Assignment{TopicPartition: o.TopicPartition, Start: consumer.AtOffset(o.Offset)})
		}
	}

	if len(last) == 0 && len(left) == 0 {
		return nil
	}
	for store := range last {
		names = append(names, machine.ChangelogOf(plan.App, store))
	}
	for _, a := range left {
		names = append(names, a.Topic)
	}

	found, err := describe(ctx, admin.New(cl), names...)
	if err != nil {
		return err
	}
	exists := func(topic string) bool { _, ok := found[topic]; return ok }
	unused, errs := plan.CheckStores(last, exists)
	if len(errs) == 0 && len(unused) > 0 {
		cl.Logger().Warn("kafka streams: no store uses these changelogs any more, and they will fall behind. Delete them "+
			"when no older instance runs", "application", plan.App, "topics", unused)
	}

	left = slices.DeleteFunc(left, func(a consumer.Assignment) bool { return !exists(a.Topic) })
	err = peek(ctx, cl, left, func(r *consumer.Record) bool {
		if !machine.IsMark(r) {
			errs = append(errs, fmt.Errorf("the program no longer reads the repartition topic %q, which has unprocessed "+
				"records from offset %d of partition %d. Use the old name, or let the old version process them first. To drop "+
				"them, delete the topic", r.Topic, r.Offset, r.Partition))
		}
		return machine.IsMark(r)
	})
	return errors.Join(append(errs, err)...)
}

// peekLimit limits peek. A partition without a leader must not keep the others from starting.
const peekLimit = 10 * time.Second

// peek calls f for the committed records of some partitions, until it returns false or they end.
func peek(ctx context.Context, cl *client.Client, from []consumer.Assignment, f func(*consumer.Record) bool) error {
	if len(from) == 0 {
		return nil
	}
	c, err := consumer.New(cl, func(c *consumer.Config) { c.Assigned = from }, consumer.Isolation(consumer.ReadCommitted),
		consumer.From(consumer.Earliest), consumer.UntilEnd(), consumer.MaxWait(10*time.Millisecond))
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
