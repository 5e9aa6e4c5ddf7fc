package loss

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
)

// OfStreamReset describes what a plan does to an application of txn/stream, beyond OfReset. Such an application may have
// processed records above its offsets, and a reset drops their list. txn/stream/FORMATS.md has the formats.
//
// It removes the application's tasks topic from the plan. A commit of those offsets would drop their
// metadata, from which the application continues its windows and notices the reset.
//
// It requests the group's offsets at once, so call it before the plan is made, and its result afterwards.
// That takes the partitions whose lists the caller restores.
func OfStreamReset(ctx context.Context, adm *admin.Admin, group string) func(*admin.ResetPlan, ...admin.TopicPartition) []string {
	fetched := make(chan []admin.GroupOffset, 1)
	go func() { // ends with ctx
		offsets, _ := adm.ListGroupOffsetsNow(ctx, group) // the plan reports a group that cannot be read
		fetched <- offsets
	}()
	return func(plan *admin.ResetPlan, restored ...admin.TopicPartition) []string {
		return streamNotes(<-fetched, plan, restored)
	}
}

func streamNotes(offsets []admin.GroupOffset, plan *admin.ResetPlan, restored []admin.TopicPartition) (notes []string) {
	if plan.Share {
		return nil
	}
	var words []string
	hasList := map[admin.TopicPartition]bool{}
	for _, o := range offsets {
		if IsTaskOffset(plan.Group, o) {
			words = append(words, strings.Fields(o.Metadata)...)
		}
		hasList[o.TopicPartition] = strings.HasPrefix(o.Metadata, "done=") && !slices.Contains(restored, o.TopicPartition)
	}
	if words == nil {
		return nil
	}

	plan.Rows = slices.DeleteFunc(plan.Rows, func(r admin.ResetRow) bool { return r.Topic == facts.TasksTopic(plan.Group) })
	repeats := false
	for _, r := range plan.Rows {
		failed, skipsIt := skippedRecord(words, r)
		repeats = repeats || (r.Err == nil && r.Offset < r.Committed)
		switch {
		case skipsIt:
			notes = append(notes, fmt.Sprintf("the stream application has ended at the record at offset %d of %v. It will "+
				"skip only that record, and lose or repeat no other", failed, r.TopicPartition))
		case hasList[r.TopicPartition] && r.Err == nil:
			notes = append(notes, fmt.Sprintf("warning: the stream application has processed some records of %v after "+
				"offset %d, and the reset drops their list. Those from offset %d on would count twice, and the "+
				"unprocessed ones below it would be lost", r.TopicPartition, r.Committed, r.Offset))
		}
	}
	if repeats {
		notes = append(notes, fmt.Sprintf("warning: the group is a stream application, and the records that it reads again "+
			"would count twice in its state. To build the state again, use 'ottla streams reset %s'", plan.Group))
	}
	if len(plan.Rows) == 0 {
		notes = append(notes, fmt.Sprintf("the offsets of %s are the stream application's own, and are never reset", facts.TasksTopic(plan.Group)))
	}
	return notes
}

// IsTaskOffset reports whether a stream application has committed an offset for a task. Its metadata begins with a
// version. An ordinary group may read a topic with the same name.
func IsTaskOffset(group string, o admin.GroupOffset) bool {
	version, _, _ := strings.Cut(o.Metadata, " ")
	_, err := strconv.ParseUint(version, 10, 8)
	hasOwnOffset := o.Offset == 0 || strings.Contains(o.Metadata, " =plan,") // it follows the start record
	return o.Topic == facts.TasksTopic(group) && hasOwnOffset && err == nil
}

// skippedRecord returns the record that has ended the application, if the application takes a row as the request to skip
// it. words are those of the tasks' metadata.
func skippedRecord(words []string, r admin.ResetRow) (failed int64, ok bool) {
	for _, word := range words {
		fields := strings.Split(word, ",") // =failed/TOPIC/PARTITION/LIST, ID, OFFSET, FAILED
		if len(fields) < 4 || !strings.HasPrefix(word, fmt.Sprintf("=failed/%s/%d/", r.Topic, r.Partition)) {
			continue
		}
		offset, _ := strconv.ParseInt(fields[2], 10, 64)
		failed, err := strconv.ParseInt(fields[3], 10, 64)
		isShifted := offset >= 0 && r.Offset == offset+1
		return failed, err == nil && (isShifted || r.Offset == failed+1)
	}
	return 0, false
}
