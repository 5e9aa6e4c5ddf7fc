package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/wire/message"
)

// This file reads the lists that consumer.SetAside commits with its offsets, for the lag and for a reset.

// logIDs tells the logs of some topics from their copies.
type logIDs struct {
	cluster string
	topics  map[string]Topic
	err     error
}

// logIDsOf sends no request without topics. It does not use the client's metadata, which may be of a deleted topic.
func (a *Admin) logIDsOf(ctx context.Context, topics []string) logIDs {
	if len(topics) == 0 {
		return logIDs{}
	}
	var wanted []message.MetadataRequestTopic
	for _, name := range unique(topics) {
		wanted = append(wanted, message.MetadataRequestTopic{Name: new(name)})
	}
	resp, err := a.metadataResponse(ctx, wanted)
	if err != nil {
		return logIDs{err: err}
	}

	ids := logIDs{cluster: text(resp.ClusterId), topics: map[string]Topic{}}
	for _, t := range resp.Topics {
		ids.topics[text(t.Name)] = metadataTopic(t)
	}
	return ids
}

// committedList is empty for an offset without a list.
type committedList struct {
	valid   *aside.List
	ignored error // why it is not valid

	transactional bool // the output of its finished records is committed; set only in a plan
}

func hasTransactionalList(o GroupOffset) bool { return aside.IsTransactional(o.Metadata) }

// ifTransactional returns the words for a list that a transaction has committed, and otherwise "".
func (l committedList) ifTransactional(words string) string {
	if l.transactional {
		return words
	}
	return ""
}

// check returns the list of an offset, in a log with that end. After an error, it is unknown whether the list is valid.
func (ids logIDs) check(o GroupOffset, end int64) (committedList, error) {
	list, err := aside.Parse(o.Offset, o.Metadata)
	if list == nil {
		return committedList{ignored: err}, nil
	}
	switch topic, found := ids.topics[o.Topic]; {
	case !found || topic.Err != nil:
		cause := cmp.Or(ids.err, topic.Err, leftOut("describe topic", o.Topic))
		return committedList{}, fmt.Errorf("check the list of SetAside for %v: %w", o.TopicPartition, cause)
	case list.Log != aside.LogID(ids.cluster, topic.ID, o.Topic, o.Partition):
		return committedList{ignored: errors.New("the list was written for another cluster, topic or partition")}, nil
	case list.End > end:
		return committedList{ignored: fmt.Errorf("the list ends at offset %d, and the log at %d", list.End, end)}, nil
	}
	return committedList{valid: list}, nil
}

// finishedIn returns about how many records a list calls finished.
func finishedIn(l *aside.List) int64 {
	if l == nil {
		return 0
	}
	return l.End - l.Start - l.Waiting
}

// subtractFinished lowers the lag of the partitions with a valid list.
func (a *Admin) subtractFinished(ctx context.Context, rows []GroupLag) {
	var listed []*PartitionLag
	var topics []string
	for _, row := range rows {
		for i, p := range row.Partitions {
			if p.Err == nil && aside.IsList(p.Metadata) {
				listed = append(listed, &row.Partitions[i])
				topics = append(topics, p.Topic)
			}
		}
	}

	ids := a.logIDsOf(ctx, topics)
	for _, p := range listed {
		list, err := ids.check(GroupOffset{TopicPartition: p.TopicPartition, Offset: p.Committed, Metadata: p.Metadata}, p.End)
		p.SetAside = list.valid != nil
		p.Lag -= finishedIn(list.valid)
		if err != nil {
			p.Err = err
			p.End, p.Lag = -1, -1
		}
	}
}

// findLists gives each row the list of the committed offset with the same index.
func (a *Admin) findLists(ctx context.Context, rows []ResetRow, committed []GroupOffset) {
	var listed []int
	var topics []string
	for i, o := range committed {
		if rows[i].Err == nil && aside.IsList(o.Metadata) {
			listed = append(listed, i)
			topics = append(topics, o.Topic)
		}
	}

	ids := a.logIDsOf(ctx, topics)
	for _, i := range listed {
		r := &rows[i]
		r.list, r.Err = ids.check(committed[i], r.End)
		r.list.transactional = hasTransactionalList(committed[i])
		if r.Err != nil {
			*r = ResetRow{TopicPartition: r.TopicPartition, Committed: r.Committed, Offset: -1, Start: -1, End: -1, Err: r.Err}
		}
	}
}

// markReplays marks the rows with a list, if the plan is of a kind with which operators replay records.
func (p *ResetPlan) markReplays() {
	toTime := p.To.kind == inLog && p.To.n >= 0
	for i := range p.Rows {
		r := &p.Rows[i]
		r.replays = r.list.valid != nil && (toTime || p.To == Earliest)
	}
}

// keptList returns the list for the new offset, or nil. It is derived each time, since callers may change Offset.
func (r ResetRow) keptList() *aside.List {
	if r.replays { // the group would skip the very records that it is to process again
		return nil
	}
	return r.list.valid.From(r.Offset)
}

// keptText returns the metadata for the new offset. A full list can grow by a byte when it moves. Cutting a transactional
// one would repeat output, so that gives up its counts of attempts first.
func (r ResetRow) keptText() (text string, whole bool) {
	kept := r.keptList()
	text, whole = kept.Text(aside.MaxText)
	if whole || !kept.Transactional {
		return text, whole
	}
	return kept.WithoutAttempts().Text(aside.MaxText)
}

// Note says what the reset does to a group that has committed a list of unfinished records (see consumer.SetAside): which
// waiting records it skips, and whether finished ones are processed again. It is empty if the committed offset has no list.
func (r ResetRow) Note() string {
	var parts []string
	if warning := r.warning(); warning != "" {
		parts = append(parts, "warning: "+warning)
	}
	if kept := r.keptList(); kept != nil {
		parts = append(parts, fmt.Sprintf("the list of SetAside is kept, so the finished records before offset %d "+
			"are not processed again", kept.End))
	}
	return strings.Join(parts, "; ")
}

// warning returns what the reset loses of the list, or "".
func (r ResetRow) warning() string {
	list := r.list.valid
	repeats := r.list.ifTransactional(", and their output will be repeated")
	switch {
	case r.list.ignored != nil:
		return "the reset drops a list of SetAside that is not valid, so finished records may be processed again" +
			repeats + ": " + r.list.ignored.Error()
	case list == nil:
		return ""
	case r.Offset < list.Start:
		return fmt.Sprintf("moving back drops the list of SetAside, so the finished records from offset %d to %d "+
			"are processed again too (about %d)%s", list.Start, list.End-1, finishedIn(list), repeats)
	}

	var parts []string
	if skipped := waitingBefore(list, r.Offset); skipped != "" {
		parts = append(parts, "the reset skips what waits at "+skipped)
	}
	if r.replays && r.Offset < list.End {
		parts = append(parts, fmt.Sprintf("the reset drops the list of SetAside, so the finished records from offset %d to %d "+
			"are processed again%s", r.Offset, list.End-1, repeats))
	}
	if _, whole := r.keptText(); !whole {
		parts = append(parts, "the last entries of the list do not fit, so the records after them are processed again"+repeats)
	}
	return strings.Join(parts, "; ")
}

// namedOffsets is the most offsets in a warning.
const namedOffsets = 10

// waitingBefore names the unfinished records before an offset. A list does not tell where the later records of a key are.
func waitingBefore(list *aside.List, offset int64) string {
	var names []string
	laterToo := false
	for _, e := range list.Entries {
		if e.Offset < offset {
			names = append(names, fmt.Sprint(e.Offset))
			laterToo = laterToo || (e.Keyed && e.Offset+1 < offset)
		}
	}
	names = slices.Compact(names)
	if len(names) == 0 {
		return ""
	}

	noun := "offset "
	if len(names) > 1 {
		noun = "offsets "
	}
	phrase := noun + strings.Join(names[:min(len(names), namedOffsets)], ", ")
	if more := len(names) - namedOffsets; more > 0 {
		phrase += fmt.Sprintf(" and %d more", more)
	}
	if laterToo {
		phrase += fmt.Sprintf(", and any later record with the same key before offset %d", offset)
	}
	return phrase
}

// logWarnings is for a reset whose plan nobody has seen. It writes one line, however many partitions there are.
func (a *Admin) logWarnings(plan ResetPlan) {
	rows := slices.DeleteFunc(slices.Clone(plan.Rows), func(r ResetRow) bool { return r.Err != nil || r.warning() == "" })
	if len(rows) > 0 {
		a.cl.Logger().Warn("kafka admin: a reset skips or repeats records of a group that has a list of SetAside",
			"group", plan.Group, "partitions", len(rows), "first", rows[0].TopicPartition.String(), "effect", rows[0].warning())
	}
}
