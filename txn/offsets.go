package txn

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	intake "github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/groupmember"
	memberseam "github.com/ottla-kafka/ottla/groupmember/seam"
	"github.com/ottla-kafka/ottla/txn/internal/hooks"
	"github.com/ottla-kafka/ottla/txn/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// SendOffsets adds offsets of a consumer group to the transaction. They are committed when the transaction is. Each
// offset must be the offset of the next record to read. [Session.Pipe] and [Session.Consume] call SendOffsets for you.
//
// g identifies the group membership under which the records were read. Get it from [consumer.Consumer.Generation] after
// you have read those records, and before you read any more. If the member has lost partitions since then, the
// transaction can only be aborted (KIP-447, brokers 2.5 or later). For a consumer that joins no group, pass the zero
// Generation, which skips this check.
//
// SendOffsets first waits for any commits that the consumer itself has in flight, so that they cannot overwrite the
// transaction's offsets. If you pass the zero Generation, SendOffsets can wait for those commits only if the consumer
// and the session share a client.
//
// Create the consumer with [consumer.ManualCommit]. Otherwise its automatic commits end only at the first SendOffsets
// for their topic. After an abort, seek each partition back to its committed offset.
// If a partition has none, seek to the first of its records that you processed in the transaction. Without these seeks,
// the consumer skips the records of the aborted transaction.
//
// After any error of SendOffsets the transaction can only be aborted.
func (tx *Tx) SendOffsets(ctx context.Context, group string, g groupmember.Generation, offsets map[groupmember.TopicPartition]groupmember.Offset) error {
	owners := []groupmember.Generation{g}
	if g == (groupmember.Generation{ID: g.ID}) {
		// The caller built this Generation, so it has no link to a consumer. Look for one on the same client.
		owners = intake.UnjoinedOwners(tx.s.cl, group, offsets)
	}
	var committed []func()
	for _, owner := range owners {
		committed = append(committed, memberseam.SendingOffsets(owner, group, offsets))
	}
	if err := tx.awaitCommits(ctx, owners); err != nil {
		return err
	}

	lost := func() error {
		// Without a generation id, the broker would treat the commit as a non-member's, and check nothing.
		if len(offsets) > 0 && (g.Lost() || (g.ID < 0 && g.Protocol != "")) {
			return fmt.Errorf("a partition of group %q was lost after its records were read; "+
				"abort, and go back to the committed offsets (Session.Consume does that): %w", group, groupmember.ErrLost)
		}
		return nil
	}
	source := func() (string, groupmember.Generation, map[groupmember.TopicPartition]groupmember.Offset, error) {
		return group, g, offsets, lost()
	}
	if err := tx.sendFenced(ctx, source, lost); err != nil {
		return err
	}
	for _, f := range committed {
		tx.afterCommit(f)
	}
	return nil
}

// afterCommit calls f once the transaction is committed. f must take no lock.
func (tx *Tx) afterCommit(f func()) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if tx.outcome == machine.Committed { // by another goroutine
		f()
		return
	}
	tx.onCommit = append(tx.onCommit, f)
}

// awaitCommits waits for the commits of the consumer. Even with ManualCommit, it commits its start. The coordinator keeps
// the commit that it receives last, so a retry of that one would undo the transaction's offsets.
//
// It fails if the session ends meanwhile. sendOffsets reports the end of ctx or of the transaction.
func (tx *Tx) awaitCommits(ctx context.Context, owners []groupmember.Generation) error {
	if tx.life.Err() != nil {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(tx.life, cancel)
	defer stop()

	for _, g := range owners {
		memberseam.AwaitCommits(ctx, g)
	}
	if tx.s.closing.Load() {
		return tx.spoil(tx.s.fail("SendOffsets", Fenced, ErrClosed))
	}
	return tx.s.overErr("SendOffsets")
}

// spoil makes err the reason why the transaction can only be aborted, and returns it.
func (tx *Tx) spoil(err error) error {
	tx.step(machine.Spoiled{Err: err})
	return err
}

// sendFenced is the only way of offsets into a transaction. Exactly once depends on its order:
//
//  1. source reads the member's generation, and then checks that the member still owns the partitions.
//  2. The coordinator accepts the offsets under that generation. From then on, the next owner waits for the outcome of
//     the transaction before it starts (KIP-447).
//  3. lost checks the ownership again. While the request was in flight, the member may have been expelled, have joined
//     again, and have fetched the older offsets. KIP-848 can give it the same epoch, so the coordinator would not notice.
//
// After an error, the transaction can only be aborted.
func (tx *Tx) sendFenced(ctx context.Context, source hooks.OffsetSource, lost func() error) error {
	if err := tx.sendOffsets(ctx, source); err != nil {
		return err
	}
	if err := lost(); err != nil {
		return tx.spoil(tx.s.failed("SendOffsets", Class(err), err))
	}
	return nil
}

// staleTries is how often offsets are sent with a generation that the group rejects. The member may not have heard of
// the newer one yet.
const staleTries = 3

// sendOffsets is part of sendFenced. It calls source again when the group rejects the generation: with KIP-848 the
// member epoch can change while the partitions stay. After an error of source, the transaction can only be aborted.
func (tx *Tx) sendOffsets(ctx context.Context, source hooks.OffsetSource) error {
	s := tx.s
	if ctx.Err() != nil {
		return tx.spoil(s.fail("SendOffsets", Abortable, context.Cause(ctx)))
	}
	for tries, before := 1, (groupmember.Generation{}); ; tries++ {
		group, g, at, err := source()
		if err != nil {
			return tx.spoil(s.failed("SendOffsets", Abortable, err))
		}
		if len(at) == 0 {
			return tx.Err()
		}
		if g != before {
			tries, before = 1, g
		}
		job := offsetJob(group, g, at)
		if err := tx.runJob(ctx, job); err == nil || !job.Stale {
			return err
		}
		if tries == staleTries {
			return tx.spoil(s.wrap("SendOffsets", Abortable, job.Err))
		}
		if err := wait.Sleep(ctx, s.cl.Config().RetryBackoff); err != nil {
			return tx.spoil(s.failed("SendOffsets", Abortable, fmt.Errorf("the group has another generation: %w", err)))
		}
	}
}

func offsetJob(group string, g groupmember.Generation, at map[groupmember.TopicPartition]groupmember.Offset) *machine.OffsetJob {
	job := &machine.OffsetJob{Group: group, MemberID: g.MemberID, InstanceID: g.InstanceID, Generation: g.ID, Owner: make(chan struct{})}
	for tp, o := range at {
		job.Offsets = append(job.Offsets, machine.PartitionOffset{TopicPartition: tp,
			Offset: o.At, Epoch: o.Epoch(), Metadata: o.Metadata, TopicID: o.TopicID()})
	}
	return job
}

// runJob submits offsets to the machine and waits for the result. If ctx ends first, it is unknown whether they are
// part of the transaction, so it can only be aborted.
func (tx *Tx) runJob(ctx context.Context, job *machine.OffsetJob) error {
	s := tx.s
	ctx, stop := s.whileTopicsLast(ctx, job.Offsets)
	defer stop()
	s.mu.Lock()
	if out := tx.knownOutcome(); s.tx != tx || out != machine.Open {
		s.unlock()
		return s.fail("SendOffsets", Abortable, fmt.Errorf("%w: it is %s", ErrEnded, out))
	}
	s.stepLocked(machine.OffsetsGiven{Job: job})
	s.unlock()
	done := job.Owner.(chan struct{})
	select {
	case <-done:
	case <-ctx.Done():
		s.step(machine.OffsetsRecalled{Job: job, Err: s.failed("SendOffsets", Abortable, s.interrupted(ctx))})
		<-done // the step above has closed it
	}
	if job.Err == nil {
		return nil
	}
	return cmp.Or(s.overErr("SendOffsets"), s.wrap("SendOffsets", Abortable, job.Err))
}

// whileTopicsLast returns a ctx that ends when the topic of an offset is deleted. Brokers before 4.4 take offsets by name, so a retry
// could commit them for a new topic.
func (s *Session) whileTopicsLast(ctx context.Context, offsets []machine.PartitionOffset) (context.Context, func()) {
	offsets = slices.Clone(offsets) // the machine removes those that are done
	ctx, cancel := context.WithCancelCause(ctx)
	stop := seam.OnTopology(s.cl, func(top *client.Topology) {
		for _, o := range offsets {
			now := top.Topic(o.Topic)
			if now != nil && !o.TopicID.IsZero() && (now.Err == errcode.UnknownTopicOrPartition || (!now.ID.IsZero() && now.ID != o.TopicID)) {
				cancel(fmt.Errorf("topic %q was deleted after offset %d of partition %d was reached: %w",
					o.Topic, o.Offset, o.Partition, errcode.UnknownTopicId))
			}
		}
	})
	doubt := time.AfterFunc(time.Second, s.cl.RefreshMetadata) // a slow commit may mean that the coordinator no longer knows a topic
	return ctx, func() { doubt.Stop(); stop(); cancel(nil) }
}
