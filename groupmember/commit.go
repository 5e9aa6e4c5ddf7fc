package groupmember

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// commit is one call of Commit or CommitAsync.
type commit struct {
	offsets map[TopicPartition]Offset
	claims  map[TopicPartition]*claim // the claims at the time of the call; nil for partitions not owned
	done    func(resent bool, err error)
}

// Commit stores offsets of partitions that this member holds. It retries temporary failures until ctx ends or
// default.api.timeout.ms has passed. Commits of one member are sent in the order of the calls. A RebalanceListener may call
// Commit.
//
// After a rebalance Commit still stores the offsets of partitions that the member keeps. For the others it fails with
// ErrNotOwned. If ctx ends first, the commit may still be stored. If ctx has ended before the call, nothing is sent.
func (m *Member) Commit(ctx context.Context, offsets map[TopicPartition]Offset) error {
	if ctx.Err() != nil {
		return fmt.Errorf("groupmember: group %q: the commit of %d partitions was not sent: %w", m.cfg.GroupID, len(offsets), context.Cause(ctx))
	}
	outcome := make(chan error, 1)
	m.CommitAsync(offsets, func(err error) { outcome <- err })
	select {
	case err := <-outcome:
		return err
	case <-ctx.Done():
		select {
		case err := <-outcome: // prefer a result that arrived at the same time
			return err
		default:
		}
		return fmt.Errorf("groupmember: group %q: the commit of %d partitions has no outcome yet: %w", m.cfg.GroupID,
			len(offsets), m.explain(context.Cause(ctx)))
	}
}

// CommitAsync is Commit without waiting. done gets the result; it may be nil, and must not block. Queued commits are
// merged into one request. A revoked partition is released only after its commits have finished. Once the work on
// it has stopped, commits that keep coming fail with ErrNotOwned.
func (m *Member) CommitAsync(offsets map[TopicPartition]Offset, done func(error)) {
	if done == nil {
		done = func(error) {}
	}
	m.commitAsync(offsets, func(_ bool, err error) { done(err) })
}

// commitAsync implements seam.CommitWatched.
func (m *Member) commitAsync(offsets map[TopicPartition]Offset, done func(resent bool, err error)) {
	c := &commit{offsets: maps.Clone(offsets), claims: make(map[TopicPartition]*claim, len(offsets)), done: done}
	topology := m.cl.Topology()
	for tp, o := range c.offsets {
		if known := topology.Topic(tp.Topic); known != nil && o.topic.IsZero() {
			c.offsets[tp] = o.WithTopicID(known.ID)
		}
	}
	m.mu.Lock()
	for tp := range offsets {
		if held := m.claims[tp]; held != nil && m.holdForCommit(held) {
			c.claims[tp] = held
		}
	}
	m.pending = append(m.pending, c)
	m.mu.Unlock()
	if !m.commits.Post(m.commitPending) {
		m.commitPending() // the member has ended, so this only reports the error
	}
}

// commitPending sends all queued commits, and calls their callbacks.
func (m *Member) commitPending() {
	m.mu.Lock()
	list := m.pending
	m.pending = nil
	m.mu.Unlock()
	for len(list) > 0 {
		n := mergeable(list)
		m.commitMerged(list[:n])
		list = list[n:]
	}
}

// mergeable returns how many of the first commits can share a request. There, a partition's last offset stands for its
// earlier ones and gives them its result. That would be wrong for the offsets of a deleted topic and of its successor.
func mergeable(list []*commit) int {
	topics := map[TopicPartition]wire.UUID{}
	for i, c := range list {
		for tp, o := range c.offsets {
			if id, seen := topics[tp]; seen && id != o.topic {
				return i
			}
			topics[tp] = o.topic
		}
	}
	return len(list)
}

// commitMerged sends commits as one, and calls their callbacks.
func (m *Member) commitMerged(list []*commit) {
	began := time.Now()
	failed, resent := m.commitTogether(list)
	for _, c := range list {
		var errs []error
		for _, tp := range slices.SortedFunc(maps.Keys(c.offsets), machine.ComparePartitions) {
			switch {
			case c.claims[tp] == nil:
				errs = append(errs, commitError(tp, 0, ErrNotOwned))
			case failed[c.claims[tp]] != nil:
				errs = append(errs, failed[c.claims[tp]])
			}
		}
		err := errors.Join(errs...)
		if meter := seam.MeterOf(m.cl); err != nil {
			meter.CommitErrors.Add(1)
		} else if len(c.offsets) > 0 {
			meter.Commits.Add(1)
			meter.CommitLatency.Add(time.Since(began))
		}
		c.done(resent, err)
		for _, held := range c.claims {
			m.releaseCommit(held)
		}
	}
}

// commitTogether commits the newest offset of each partition in list, with retries. It returns the errors of those that
// failed, and whether a request was sent more than once.
func (m *Member) commitTogether(list []*commit) (failed map[*claim]error, resent bool) {
	rest, failed := map[*claim]Offset{}, map[*claim]error{}
	for _, c := range list {
		for tp, held := range c.claims {
			rest[held] = c.offsets[tp]
		}
	}
	limit := m.cl.Config().APITimeout
	ctx, cancel := context.WithTimeoutCause(m.ctx, limit, fmt.Errorf("%w within default.api.timeout.ms (%s)", client.ErrTimeout, limit))
	defer cancel()
	work := seam.Track(m.cl, client.Wait{Role: "request", Group: m.cfg.GroupID, Partition: -1})
	defer work.Moved()
	var last error // the last retriable error
	for attempt := 1; len(rest) > 0; attempt++ {
		m.mu.Lock()
		generation, changed := m.machine.Generation(), m.changed.Next()
		for _, held := range inOrder(rest) {
			switch {
			case m.claims[held.TopicPartition] != held:
				failed[held] = commitError(held.TopicPartition, attempt, m.notOwnedError(last))
				delete(rest, held)
			case m.replaced(held.Topic, rest[held].topic):
				failed[held] = commitError(held.TopicPartition, attempt,
					fmt.Errorf("%w: the topic was deleted and created again since the offset was reached", errcode.UnknownTopicId))
				delete(rest, held)
			}
		}
		m.mu.Unlock()
		if len(rest) == 0 {
			break
		}
		twice, again, err := m.commitOnce(ctx, generation, rest, failed, attempt)
		resent = resent || twice
		if err != nil {
			for _, held := range inOrder(rest) {
				failed[held] = commitError(held.TopicPartition, attempt, err)
			}
			break
		}
		last = again
		if len(rest) > 0 {
			work.Waiting(last)
			m.step(machine.Suspected{})
			m.pause(ctx, changed)
		}
	}
	return failed, resent
}

// replaced reports whether the topic was deleted and created again since it had this id. Brokers before 4.1 cannot
// check that, because they take commits by name.
func (m *Member) replaced(name string, id wire.UUID) bool {
	known := m.cl.Topology().Topic(name)
	return known != nil && !id.IsZero() && !known.ID.IsZero() && known.ID != id
}

// notOwnedError returns the commit error for a partition that the member no longer owns. m.mu is held.
func (m *Member) notOwnedError(last error) error {
	err := ErrNotOwned
	if m.ended {
		err = fmt.Errorf("%w: %w", ErrNotOwned, context.Cause(m.ctx))
	}
	if last != nil {
		err = fmt.Errorf("%w; the coordinator said: %w", err, last)
	}
	return err
}

// inOrder returns the claims sorted by partition, so that requests do not depend on memory addresses.
func inOrder(rest map[*claim]Offset) []*claim {
	return slices.SortedFunc(maps.Keys(rest), func(a, b *claim) int { return a.Compare(b.TopicPartition) })
}

// commitOnce sends one OffsetCommit. It removes from rest the partitions that succeeded or failed permanently. again is
// the retriable error of the others.
func (m *Member) commitOnce(ctx context.Context, g machine.Generation, rest map[*claim]Offset, failed map[*claim]error,
	attempt int) (resent bool, again, err error) {
	list := make(map[TopicPartition]offsets.Offset, len(rest))
	for _, held := range inOrder(rest) {
		o := rest[held]
		list[held.TopicPartition] = offsets.Offset{At: o.At, Epoch: o.Epoch(), Metadata: o.Metadata, TopicID: o.topic}
	}
	by := offsets.Member{ID: g.MemberID, InstanceID: g.InstanceID, Generation: g.ID, Epoch: g.Protocol == machine.Consumer}
	outcome, resent, err := offsets.CommitWatched(ctx, m.cl, m.cfg.GroupID, by, list)
	if err != nil {
		return resent, nil, err
	}
	for _, held := range inOrder(rest) {
		switch err := outcome[held.TopicPartition]; {
		case overtaken(err) || offsets.Again(err):
			again = err
			continue
		case err != nil:
			failed[held] = commitError(held.TopicPartition, attempt, err)
		}
		delete(rest, held)
	}
	return resent, again, nil
}

// overtaken reports whether a commit failed because of a rebalance, so that it may succeed in the next generation.
func overtaken(err error) bool {
	return errors.Is(err, errcode.IllegalGeneration) || errors.Is(err, errcode.UnknownMemberId) || errors.Is(err, errcode.StaleMemberEpoch)
}

// pause waits for the retry backoff, or until the membership changes.
func (m *Member) pause(ctx context.Context, changed <-chan struct{}) {
	select {
	case <-changed:
	case <-time.After(m.cl.Config().RetryBackoff):
	case <-ctx.Done():
	}
}

func commitError(tp TopicPartition, attempts int, err error) error {
	e := &client.OpError{Op: "OffsetCommit", Attempts: attempts, Err: err}
	if op, ok := errors.AsType[*client.OpError](err); ok && op.Op == e.Op {
		*e = *op
	}
	e.Topic, e.Partition = tp.Topic, tp.Partition
	return e
}
