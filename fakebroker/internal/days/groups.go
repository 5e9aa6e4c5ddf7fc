package days

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
)

// progress has, for each group that reads a partition, a function that reports whether the group has passed an offset.
type progress map[fakebroker.TopicPartition][]func(offset int64) bool

// passed reports whether groups read the partition, and none of them would get the record again.
func (p progress) passed(topic string, partition int32, offset int64) bool {
	groups := p[fakebroker.TopicPartition{Topic: topic, Partition: partition}]
	return len(groups) > 0 && !slices.ContainsFunc(groups, func(passed func(int64) bool) bool { return !passed(offset) })
}

// groupProgress returns what consumer groups have committed, and what share groups have acknowledged or given up.
func (r *Run) groupProgress() progress {
	all := progress{}
	ids, err := r.Cluster.Groups(r.ctx)
	r.must(err)
	for _, id := range ids {
		g, err := r.Cluster.Group(r.ctx, id)
		if !r.must(err) {
			continue
		}
		for _, o := range g.Offsets {
			all[o.TopicPartition] = append(all[o.TopicPartition], func(offset int64) bool { return offset < o.Offset })
		}
		if g.Type == "share" {
			r.addShareGroup(all, id)
		}
	}
	return all
}

func (r *Run) addShareGroup(all progress, id string) {
	g, err := r.Cluster.ShareGroup(r.ctx, id)
	if !r.must(err) {
		return
	}
	for _, p := range g.Partitions {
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
	groups := r.groupProgress()
	r.update(func() {
		for _, rec := range r.Records {
			rec.Committed = rec.Due > 0 && groups.passed(rec.Topic, rec.Partition, rec.Offset)
		}
	})
}

// transacts reports whether the service commits its offsets in transactions.
func (r *Run) transacts() bool { return r.Cluster.Requests(wire.KeyTxnOffsetCommit) > 0 }
