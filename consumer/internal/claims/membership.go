package claims

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/groupmember"
)

// membership assigns partitions to the consumer and commits its offsets. It is a *groupmember.Member, whose comments
// describe the methods, or a *standalone. All methods are safe for concurrent use.
type membership interface {
	Claim(tp TopicPartition) context.Context
	Commit(ctx context.Context, offsets map[TopicPartition]Offset) error
	CommitAsync(offsets map[TopicPartition]Offset, done func(error))
	Committed(ctx context.Context, parts ...TopicPartition) (map[TopicPartition]Offset, error)
	State() groupmember.State
	Generation() groupmember.Generation
	Stall()
	Resume()
	Shutdown(ctx context.Context) error
	Leave(ctx context.Context) error
	Abandon()
}

// observed wraps a membership and reports its commits.
type observed struct {
	membership
	onCommit func(offsets map[TopicPartition]Offset, began time.Time, err error)
}

func (g *Group) observed(m membership) membership {
	if g.Config.OnCommit == nil {
		return m
	}
	return &observed{m, g.Config.OnCommit}
}

func unobserved(m membership) membership {
	if o, ok := m.(*observed); ok {
		return o.membership
	}
	return m
}

func (o *observed) Commit(ctx context.Context, offsets map[TopicPartition]Offset) error {
	began := time.Now()
	err := o.membership.Commit(ctx, offsets)
	o.onCommit(offsets, began, err)
	return err
}

func (o *observed) CommitAsync(offsets map[TopicPartition]Offset, done func(error)) {
	began := time.Now()
	o.membership.CommitAsync(offsets, func(err error) {
		o.onCommit(offsets, began, err)
		done(err)
	})
}
