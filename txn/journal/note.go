package journal

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/seam"
)

// A database that has gone back cannot tell what it has lost. So Pipe keeps its progress in Kafka too, as the metadata of
// the group's offset, and the next owner of the partition compares the two. Version 1 of that note has at most 92 bytes:
//
//	ottla.inbox1=5f0c1e9b7a3d2c48,dGhlLWlkLW9mLWEtdG9waQ,3,40
//	             scope            incarnation            first, next
//
// The offset alone would not do. It is also above the database's position after an operator's reset, which is the only
// way past a record that always fails. A reset leaves no note.
const noteVersion = seam.NotePrefix + "1="

// noteScope identifies the position that a note is about. Other tables, another journal or another group never had that
// position, so they have not lost it.
func noteScope(mark, name, group string, tp consumer.TopicPartition) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %d", mark, name, group, tp.Topic, tp.Partition))
	return fmt.Sprintf("%x", sum[:8])
}

// note returns "" if the database has confirmed nothing.
func (p progress) note(scope string) string {
	if p.next == 0 {
		return ""
	}
	return noteVersion + scope + "," + p.incarnation + "," + strconv.FormatInt(p.first, 10) + "," + strconv.FormatInt(p.next, 10)
}

// parseNote reports false for a note of another scope or version, and for a damaged one.
func parseNote(note, scope string) (progress, bool) {
	rest, ours := strings.CutPrefix(note, noteVersion+scope+",")
	fields := strings.Split(rest, ",")
	if !ours || len(fields) != 3 {
		return progress{}, false
	}
	first, errFirst := strconv.ParseUint(fields[1], 10, 63)
	next, errNext := strconv.ParseUint(fields[2], 10, 63)
	return progress{fields[0], int64(first), int64(next)}, errors.Join(errFirst, errNext) == nil && next > 0
}

// resume goes back to the database's position, if that is below the one in the claim's note. It needs no record, so a
// quiet partition recovers too.
func (in *input) resume(ctx context.Context) error {
	noted, ok := parseNote(seam.Note(in.claim), in.scope)
	if !ok {
		return nil
	}
	in.seen = noted
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(in.ending, func() { cancel(context.Cause(in.ending)) })()
	defer in.work.Moved()

	at := position{partition: in.at.partition, incarnation: noted.incarnation, next: noted.next}
	for attempt := 1; ; attempt++ {
		err := in.advance(ctx, at, noted.next, func(*Tx) error { return errDone }) // it is there, or it is forgotten
		if lost, ok := errors.AsType[forgotten](err); ok {
			_, err = in.readAgain(ctx, lost.stored)
		}
		switch {
		case err == nil, errors.Is(err, errDone):
			return nil
		case errors.Is(err, ErrClosed):
			return err
		case ctx.Err() != nil:
			return context.Cause(ctx)
		}
		in.work.Waiting(fmt.Errorf("checking that the database still has the records before offset %d: %w", noted.next, err))
		if err := wait.Sleep(ctx, in.j.backoff(attempt)); err != nil {
			return err
		}
	}
}

// readAgain moves the consumer back to the first record whose transaction the database has lost. That drops the record in
// progress. It reports false after an error, and if the lost records were deleted with their topic.
func (in *input) readAgain(ctx context.Context, stored int64) (bool, error) {
	tp, a := in.claim.TopicPartition(), admin.New(in.c.Client())
	starts, err := a.ListOffsets(ctx, admin.Earliest, tp)
	if err != nil {
		return false, err
	}
	topics, err := a.DescribeTopics(ctx, tp.Topic)
	if err != nil {
		return false, err
	}
	in.at.key = "" // the database may also have lost which group owns the topic's positions
	id := topics[0].ID
	if !in.seen.isOf(id) {
		in.seen = progress{}
		return false, nil
	}

	rewound, from := in.seen.rewound(stored)
	about := []any{"name", in.j.name, "group", in.group, "topic", tp.Topic, "partition", tp.Partition, "from", from, "to", in.seen.next - 1}
	if start := starts[0].Offset; start > from { // a Seek below it would continue where From says, perhaps at the end
		about = append(about, "deleted_before", start)
		from = start
	}
	in.j.log.Warn("kafka journal: the database has gone back, and has lost the changes of some records; "+
		"Pipe handles those again that Kafka still has, so their output can be in Kafka twice", about...)

	if err := in.c.Seek(tp, consumer.AtOffset(from)); errors.Is(err, consumer.ErrNotAssigned) { // the loop ends with the claim
		return true, nil
	} else if err != nil {
		return false, err
	}
	in.seen = rewound
	// The lower note must never stand beside the old offset, or the next owner would miss the loss. If this commit fails,
	// the old note stays until a record is done.
	to := consumer.OffsetAt(from).WithTopicID(id)
	to.Metadata = rewound.note(in.scope)
	if in.c.CommitOffsets(ctx, map[consumer.TopicPartition]consumer.Offset{tp: to}) == nil {
		seam.SetNote(in.claim, to.Metadata)
	}
	return true, nil
}
