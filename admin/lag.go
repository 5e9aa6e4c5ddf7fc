package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
)

// GroupLag is a row of Lag.
type GroupLag struct {
	Group      Group
	Partitions []PartitionLag // with a committed offset or a member, sorted
	Err        error
}

// Total returns the sum of the known lags. It is a lower bound if a partition has no committed offset, or an error.
func (g GroupLag) Total() (n int64) {
	for _, p := range g.Partitions {
		n += max(p.Lag, 0)
	}
	return n
}

// PartitionLag is the lag of a group in one partition.
type PartitionLag struct {
	TopicPartition
	Committed   int64 // -1 if there is no committed offset
	LeaderEpoch int32 // committed with the offset; -1 if unknown
	Metadata    string
	End         int64        // the offset of the next record; -1 with an error
	Lag         int64        // -1 without a committed offset, or with an error
	Member      *GroupMember // the member that owns the partition; nil if none does
	Err         error

	// SetAside says that Metadata is a valid list of consumer.SetAside. Lag then leaves out the records after Committed
	// that are finished.
	SetAside bool
}

// String returns the partition with the committed offset, the end and the lag, or the error.
func (p PartitionLag) String() string {
	return rowString(p.TopicPartition, p.Err, "@%s of %d, lag %s", numberOrDash(p.Committed), p.End,
		numberOrDash(p.Lag))
}

// Lag returns how many records groups still have to read, by partition, in the order of the arguments. ListGroups
// returns the names of all groups. In a share group, Committed is the start offset, and no Member owns a partition.
//
// If ctx has a deadline, groups without a response within a third of the time are retried after the others.
func (a *Admin) Lag(ctx context.Context, groups ...string) ([]GroupLag, error) {
	rows := a.lag(ctx, groups, 3)
	var late []int
	var ids []string
	for i, row := range rows {
		if errors.Is(row.Err, errLagStep) {
			late, ids = append(late, i), append(ids, row.Group.ID)
		}
	}
	if len(late) > 0 && ctx.Err() == nil {
		for n, row := range a.lag(ctx, ids, 1) {
			rows[late[n]] = row
		}
	}
	errs := make([]error, 0, len(rows))
	for _, row := range rows {
		errs = append(errs, row.Err)
		for _, p := range row.Partitions {
			errs = append(errs, p.Err)
		}
	}
	return rows, outcome(ctx, errs)
}

var errLagStep = fmt.Errorf("%w for this group", context.DeadlineExceeded)

// lagStep returns a context that ends after 1/parts of the time left in ctx.
func lagStep(ctx context.Context, parts int) (context.Context, func()) {
	end, ok := ctx.Deadline()
	if !ok || parts == 1 {
		return ctx, func() {}
	}
	return context.WithTimeoutCause(ctx, time.Until(end)/time.Duration(parts), errLagStep)
}

// lag describes the groups and fetches their offsets, within 1/parts of the time left. Then it lists the end offsets.
func (a *Admin) lag(ctx context.Context, groups []string, parts int) []GroupLag {
	groups = unique(groups)
	rows := make([]GroupLag, len(groups))
	step, done := lagStep(ctx, parts)
	defer done()
	errs := a.atCoordinators(step, client.GroupCoordinator, groups, func(ctx context.Context, coordinator client.Node, some []int, errs []error) {
		for n, row := range a.groupsWithOffsets(ctx, coordinator, at(groups, some)) {
			i := some[n]
			errs[i] = row.Err
			if row.Group.Err == nil || !rows[i].described() { // a failed retry leaves an earlier description
				rows[i] = row
			}
		}
	})
	for i, err := range errs {
		rows[i].Err = err
		if !rows[i].described() {
			rows[i].Group.ID, rows[i].Group.Err = groups[i], err
		}
	}
	a.fillEnds(ctx, rows)
	a.subtractFinished(ctx, rows)
	return rows
}

func (g *GroupLag) described() bool { return g.Group.Type != "" && g.Group.Err == nil }

// groupsWithOffsets returns the rows of one coordinator's groups, without the end offsets. The committed offsets are
// fetched before the types of the groups are known, so only share groups need another round trip.
func (a *Admin) groupsWithOffsets(ctx context.Context, coordinator client.Node, ids []string) []GroupLag {
	var groups []Group
	var committed map[string]groupOffsets
	a.together(
		func() { groups = a.describeGroups(ctx, coordinator, ids) },
		func() { committed = a.committedAt(ctx, coordinator.ID, ids) })
	var queues []string
	for _, g := range groups {
		if g.Type == ShareGroup && g.Err == nil {
			queues = append(queues, g.ID)
		}
	}
	var progress map[string]shareProgress
	if len(queues) > 0 {
		progress = a.shareOffsets(ctx, coordinator.ID, queues, nil)
	}
	rows := make([]GroupLag, len(groups))
	for i, g := range groups {
		rows[i] = GroupLag{Group: g, Err: g.Err}
		switch {
		case g.Err != nil:
		case g.Type == ShareGroup:
			rows[i].fillShare(progress[g.ID])
		default:
			rows[i].fillCommitted(committed[g.ID])
		}
	}
	return rows
}

// fillCommitted fills a row with the committed offsets and the assigned partitions.
func (g *GroupLag) fillCommitted(committed groupOffsets) {
	if committed.err != nil {
		g.Err = committed.err
		return
	}
	all := map[TopicPartition]PartitionLag{}
	for _, o := range committed.rows {
		all[o.TopicPartition] = PartitionLag{TopicPartition: o.TopicPartition, Committed: o.Offset,
			LeaderEpoch: o.LeaderEpoch, Metadata: o.Metadata, End: -1, Lag: -1, Err: o.Err}
	}
	for i := range g.Group.Members {
		for _, tp := range g.Group.Members[i].Assigned {
			p, ok := all[tp]
			if !ok {
				p = PartitionLag{TopicPartition: tp, Committed: -1, LeaderEpoch: -1, End: -1, Lag: -1}
			}
			p.Member = &g.Group.Members[i]
			all[tp] = p
		}
	}
	g.Partitions = byPartition(all)
}

// fillShare fills the row of a share group, whose lag the brokers compute.
func (g *GroupLag) fillShare(progress shareProgress) {
	for _, tp := range sortedPartitions(progress.found) {
		o := progress.found[tp]
		g.Partitions = append(g.Partitions, PartitionLag{TopicPartition: tp, Committed: o.Start, LeaderEpoch: o.LeaderEpoch, End: -1, Lag: o.Lag, Err: o.Err})
	}
	if len(progress.found) == 0 {
		g.Err = progress.err
	}
}

// fillEnds adds the end offsets and computes the lag. It lists each partition once, however many groups read it.
func (a *Admin) fillEnds(ctx context.Context, rows []GroupLag) {
	var partitions []TopicPartition
	for _, row := range rows {
		for _, p := range row.Partitions {
			partitions = append(partitions, p.TopicPartition)
		}
	}
	listed, _ := a.ListOffsets(ctx, Latest, partitions...)
	ends := byName(listed, func(o Offset) TopicPartition { return o.TopicPartition })
	for _, row := range rows {
		for i := range row.Partitions {
			p := &row.Partitions[i]
			p.Err = cmp.Or(p.Err, ends[p.TopicPartition].Err)
			if p.Err != nil {
				continue
			}
			p.End = ends[p.TopicPartition].Offset
			if p.Committed >= 0 && row.Group.Type != ShareGroup {
				p.Lag = max(p.End-p.Committed, 0) // a truncated log may end before what was committed
			}
		}
	}
}
