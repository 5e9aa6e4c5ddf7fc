package journal

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
)

// This file compares the stored position with what the database has confirmed, and goes back after a restore. It needs no
// record, so a quiet partition recovers too.

// Resume implements seam.Input. It also waits while a former owner has the position locked. A transaction would wait for
// that lock with a worker and a connection, so the partitions of one frozen process could stop all others.
func (in *input) Resume(ctx context.Context) bool {
	in.handle = in.wrap(in)
	in.scope = noteScope(in.j.mark(), in.j.name, in.group, in.TopicPartition)
	noted, hasNote := parseNote(in.claim.Note(), in.scope)
	in.seen = noted
	if !hasNote { // an operator may have reset the offset, so only the next record can show a loss
		in.seen = in.j.positions.load(in.groupPartition)
	}

	work := clientseam.Track(in.c.Client(), client.Wait{Role: "journal", Group: in.group, Topic: in.Topic,
		Partition: in.Partition, Cause: "outage"})
	defer work.Moved()
	for attempt := 1; ; attempt++ {
		stored, err := in.read(ctx)
		if err == nil {
			err = in.start(ctx, stored, hasNote)
		}
		switch {
		case err == nil:
			return true
		case errors.Is(err, ErrClosed), ctx.Err() != nil:
			return false
		}
		work.Waiting(whyNoPosition(err))
		if wait.Sleep(ctx, in.j.backoff(attempt)) != nil {
			return false
		}
	}
}

func whyNoPosition(err error) error {
	if isLockTimeout(err) {
		return fmt.Errorf("an open transaction has locked the partition's position, probably that of a frozen process; "+
			"end its session, or let the database end idle transactions: %w", err)
	}
	return fmt.Errorf("the database fails, so the partition's position is not known: %w", err)
}

// start moves the consumer to the stored position, unless the group's offset is ahead of it for another reason than a loss.
func (in *input) start(ctx context.Context, stored position, hasNote bool) error {
	if own := stored.of(in.seen.incarnation); hasNote && own.next < in.seen.next {
		_, err := in.readAgain(ctx, own)
		return err
	}
	topic := in.c.Client().Topology().Topic(in.Topic)
	at, found, free := in.claim.Start()
	isOfTopic := topic != nil && stored.incarnation == topic.ID.String()
	if !isOfTopic || !free || at.Offset > stored.next {
		return nil
	}

	// If a process of v0.8.0 has written the position, the group's offset may still have its epoch.
	in.at = stored.orEpochOf(position{incarnation: stored.incarnation, next: found.Offset, epoch: found.Epoch})
	to := consumer.Position{Offset: in.at.next, Epoch: in.at.epoch}
	if to.Epoch < 0 || to == consumer.Position(at) {
		return nil
	}
	// Skipping the records before the position would do too. But only with its epoch can the broker say that the log was
	// truncated below it, and that some of those records are new.
	in.seen.expected(stored.incarnation, max(at.Offset, 0))
	in.seen.next = stored.next
	in.confirm()
	return in.c.Seek(in.TopicPartition, consumer.AtPosition(to))
}

// Check implements seam.Input. After an error, the next check or the next record tries again.
func (in *input) Check(ctx context.Context) {
	if _, hasNote := parseNote(in.claim.Note(), in.scope); !hasNote {
		return // nothing is confirmed since the last reset of the offset
	}
	stored, err := in.read(ctx)
	if own := stored.of(in.seen.incarnation); err == nil && (own.next < in.seen.next || own.precedes(in.at)) {
		_, _ = in.readAgain(ctx, own)
	}
}

// read returns the stored position. It ends Pipe if the journal is closed.
func (in *input) read(ctx context.Context) (position, error) {
	select {
	case in.checks <- struct{}{}:
		defer func() { <-in.checks }()
	case <-ctx.Done():
		return position{}, context.Cause(ctx)
	}
	if err := in.findKey(ctx); err != nil {
		if errors.Is(err, ErrClosed) {
			in.end(err)
		}
		return position{}, err
	}
	return in.j.db.position(ctx, in.j.name, in.key, in.Partition)
}

// readAgain moves the consumer back to the first record whose transaction the database has lost. That drops the records in
// progress. It reports false after an error, and if the lost records were deleted with their topic.
func (in *input) readAgain(ctx context.Context, stored position) (dropped bool, _ error) {
	tp, a := in.TopicPartition, admin.New(in.c.Client())
	starts, err := a.ListOffsets(ctx, admin.Earliest, tp)
	if err != nil {
		return false, err
	}
	topics, err := a.DescribeTopics(ctx, tp.Topic)
	if err != nil {
		return false, err
	}
	in.key, in.at.whole = "", false // the database may also have lost which group owns the topic's positions
	id := topics[0].ID
	if !in.seen.isOf(id) {
		in.seen, in.at = progress{}, position{}
		return false, nil
	}

	rewound, from := in.seen.rewound(stored.next)
	epoch := stored.epoch // by which the broker finds out whether the log has been truncated below it since
	about := []any{"name", in.j.name, "group", in.group, "topic", tp.Topic, "partition", tp.Partition, "from", from, "to", in.seen.next - 1}
	if start := starts[0].Offset; start > from { // a Seek below it would continue where From says, perhaps at the end
		about = append(about, "deleted_before", start)
		from, epoch = start, -1
	}
	in.j.log.Warn("kafka journal: the database has gone back, and has lost the changes of some records; "+
		"Pipe handles those again that Kafka still has, so their output can be in Kafka twice", about...)

	err = in.c.Seek(tp, consumer.AtPosition(consumer.Position{Offset: from, Epoch: epoch}))
	if errors.Is(err, consumer.ErrNotAssigned) { // the next owner finds the loss by the note, and no other partition has to wait
		err = contended{err}
	}
	if err != nil {
		return false, err
	}
	in.seen, in.at = rewound, position{}
	in.j.positions.store(in.groupPartition, rewound)
	// The lower note must never stand beside the old offset, or the next owner would miss the loss. If this commit fails,
	// the old note stays until a record is done.
	to := consumer.OffsetAt(from).WithEpoch(epoch).WithTopicID(id)
	to.Metadata = rewound.note(in.scope)
	if in.c.CommitOffsets(ctx, map[consumer.TopicPartition]consumer.Offset{tp: to}) == nil {
		in.claim.SetNote(to.Metadata)
	}
	return true, nil
}
