package days

import (
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
)

// progress has, for each group that reads a partition, a function that reports whether the group has passed an offset.
type progress map[fakebroker.TopicPartition][]func(offset int64) bool

// passed reports whether groups read the partition, and none of them would get the record again.
func (all progress) passed(topic string, partition int32, offset int64) bool {
	groups := all[fakebroker.TopicPartition{Topic: topic, Partition: partition}]
	return len(groups) > 0 && !slices.ContainsFunc(groups, func(passed func(int64) bool) bool { return !passed(offset) })
}

// groupProgress returns what consumer groups have committed, and what share groups have acknowledged or given up.
// It leaves out a group if ok returns false for the error of its lookup.
func (r *Run) groupProgress(ctx context.Context, ok func(error) bool) progress {
	all := progress{}
	ids, err := r.Cluster.Groups(ctx)
	ok(err)
	for _, id := range ids {
		g, err := r.Cluster.Group(ctx, id)
		if !ok(err) {
			continue
		}
		for _, o := range g.Offsets {
			all[o.TopicPartition] = append(all[o.TopicPartition], func(offset int64) bool { return offset < o.Offset })
		}
		if g.Type != "share" {
			continue
		}
		if share, err := r.Cluster.ShareGroup(ctx, id); ok(err) {
			all.addShareGroup(share.Partitions)
		}
	}
	return all
}

func (all progress) addShareGroup(partitions []fakebroker.SharePartition) {
	for _, p := range partitions {
		all[p.TopicPartition] = append(all[p.TopicPartition], func(offset int64) bool {
			return offset < p.Start || slices.ContainsFunc(p.Records, func(rec fakebroker.ShareRecord) bool {
				return rec.Offset == offset && rec.State != "available" && rec.State != "acquired"
			})
		})
	}
}

// noteCommitted sets Record.Committed. Offsets in a transaction do not count, since the work is committed with them.
func (r *Run) noteCommitted() {
	if r.transacts() {
		return
	}
	groups := r.groupProgress(r.ctx, r.must)
	retries := r.findRetries(groups)
	r.update(func() {
		for _, rec := range r.Records {
			rec.Committed = rec.Due > 0 && groups.passed(rec.Topic, rec.Partition, rec.Offset)
		}
	})

	// A record in a retry topic is delivered again, although its input offset is committed.
	for _, rec := range r.Select(func(rec *Record) bool { return rec.Committed && Unfinished(rec) }) {
		if r.CopyOf(rec, retries) != "" {
			r.update(func() { rec.Committed = false })
		}
	}
}

// isCommitted reports whether the groups have passed a record. It is false if the trouble hides that.
func (r *Run) isCommitted(rec *Record) bool {
	if r.transacts() {
		return false
	}
	ctx, cancel := context.WithTimeout(r.ctx, time.Second)
	defer cancel()
	groups := r.groupProgress(ctx, func(err error) bool { return err == nil })

	var written Record
	r.update(func() { written = *rec })
	return written.Due > 0 && groups.passed(written.Topic, written.Partition, written.Offset)
}

// transacts reports whether the service commits its offsets in transactions.
func (r *Run) transacts() bool { return r.Cluster.Requests(wire.KeyTxnOffsetCommit) > 0 }
