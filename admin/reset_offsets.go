package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// ResetPlan lists what a reset would change. Print it, drop or change rows, and call Execute.
type ResetPlan struct {
	Group string
	To    Where
	// Share says that the group is a share group. Set it to make Execute create one.
	Share bool
	Rows  []ResetRow // in the order of the partitions given to PlanReset, otherwise sorted
}

// ResetRow is one partition in a ResetPlan.
type ResetRow struct {
	TopicPartition
	Committed  int64 // the committed offset; -1 if there is none
	Offset     int64 // the new offset; -1 with an error
	Start, End int64 // the first offset of the partition and that of the next record; -1 with an error
	Clamped    bool  // the partition does not have the wanted offset, so Offset is the nearest one
	Err        error

	list    committedList
	replays bool // it has a list, and the reset is to a time or to the beginning
	// acknowledged is how many records after Committed a share group has finished. Every reset forgets them.
	acknowledged int64
}

// String returns the partition with the committed and the new offset, or the error.
func (r ResetRow) String() string {
	return rowString(r.TopicPartition, r.Err, "@%s -> %s", numberOrDash(r.Committed), numberOrDash(r.Offset))
}

// Lag returns the number of records that the group would then have to read.
func (r ResetRow) Lag() int64 {
	if r.Offset < 0 {
		return -1
	}
	return r.End - r.Offset - finishedIn(r.keptList())
}

// LagBefore returns the number of records that the group has to read without the reset, or -1 if that is unknown.
// Records that retention has deleted do not count.
func (r ResetRow) LagBefore() int64 {
	if r.Committed < 0 || r.Err != nil {
		return -1
	}
	r.Offset, r.replays = max(r.Committed, r.Start), false
	return r.Lag() - r.acknowledged
}

// String returns the plan as a table.
func (p ResetPlan) String() string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "GROUP\tTOPIC\tPARTITION\tCOMMITTED\tNEW-OFFSET\tLAG\tNOTE")
	for _, r := range p.Rows {
		note := r.Note()
		switch {
		case r.Err != nil:
			note = r.Err.Error()
		case r.Clamped:
			note = strings.TrimSuffix(fmt.Sprintf("the partition has %d to %d; %s", r.Start, r.End, note), "; ")
		}
		fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\t%s\t%s\n", p.Group, r.Topic, r.Partition,
			numberOrDash(r.Committed), numberOrDash(r.Offset), numberOrDash(r.Lag()), note)
	}
	w.Flush()
	lines := strings.SplitAfter(b.String(), "\n")
	for i, l := range lines { // the last column may be empty
		if trimmed := strings.TrimRight(l, " \n"); trimmed != "" {
			lines[i] = trimmed + "\n"
		}
	}
	return strings.Join(lines, "")
}

func numberOrDash(n int64) string {
	if n < 0 {
		return "-"
	}
	return fmt.Sprint(n)
}

// PlanReset returns what ResetGroupOffsets would do, and changes nothing. Without partitions the plan covers all partitions
// with a committed offset. If the group has members, the error is an *ActiveGroupError, and the plan is still complete. If
// the group does not exist, Execute creates it.
func (a *Admin) PlanReset(ctx context.Context, group string, to Where, partitions ...TopicPartition) (ResetPlan, error) {
	plan := ResetPlan{Group: group, To: to}
	if to.kind == 0 {
		return plan, fmt.Errorf("reset offsets of group %s: no place is given: use Earliest, Latest, At(t) or another", group)
	}
	stable := to.kind == fromCommitted // other targets do not depend on the committed offset
	kind, active := a.checkInactive(ctx, group)
	if errors.Is(active, client.ErrTimeout) { // the next request would time out too
		return plan, active
	}
	var committed []GroupOffset
	var shares []ShareGroupOffset
	var err error
	plan.Share = kind == ShareGroup
	if plan.Share {
		shares, err = a.ListShareGroupOffsets(ctx, group, partitions...)
		for _, o := range shares {
			committed = append(committed, GroupOffset{TopicPartition: o.TopicPartition, Offset: o.Start, Err: o.Err})
		}
	} else {
		committed, err = a.listGroupOffsets(ctx, group, stable, partitions)
	}
	executable := err == nil && active == nil
	if executable && !stable && slices.ContainsFunc(committed, hasTransactionalList) {
		// An open transaction may still commit more output, and the list that the reset keeps has to include that.
		committed, err = a.listGroupOffsets(ctx, group, true, partitions)
	}
	for _, c := range committed {
		plan.Rows = append(plan.Rows, ResetRow{TopicPartition: c.TopicPartition, Committed: c.Offset, Offset: -1, Start: -1, End: -1, Err: c.Err})
	}
	if err != nil {
		return plan, err
	}
	if len(plan.Rows) == 0 {
		return plan, &Error{Op: "reset offsets of", What: "group " + group, Code: errcode.GroupIdNotFound,
			Message: "it has no committed offsets: name the partitions to reset"}
	}
	a.findOffsets(ctx, &plan)
	a.findLists(ctx, plan.Rows, committed)
	plan.markReplays()
	for i, o := range shares {
		if r := &plan.Rows[i]; o.Lag >= 0 { // the start offset trails the records that are finished
			r.acknowledged = max(0, r.LagBefore()-o.Lag)
		}
	}
	errs := []error{active}
	for _, r := range plan.Rows {
		errs = append(errs, r.Err)
	}
	return plan, joinErrors(errs)
}

// findOffsets fills the rows of a plan with offsets from the leaders.
func (a *Admin) findOffsets(ctx context.Context, plan *ResetPlan) {
	var partitions []TopicPartition
	for _, r := range plan.Rows {
		partitions = append(partitions, r.TopicPartition)
	}
	places := []Where{Earliest, Latest}
	if plan.To.kind == inLog {
		places = unique(append(places, plan.To))
	}
	listed := make([][]Offset, len(places))
	a.sideBySide(len(places), func(i int) { listed[i], _ = a.ListOffsets(ctx, places[i], partitions...) }) // errors are in the rows
	starts, ends := listed[0], listed[1]
	wanted := ends
	if plan.To.kind == inLog {
		wanted = listed[slices.Index(places, plan.To)]
	}
	for i := range plan.Rows {
		r := &plan.Rows[i]
		r.Err = cmp.Or(r.Err, starts[i].Err, ends[i].Err, wanted[i].Err)
		if r.Err == nil {
			r.Start = starts[i].Offset
			r.End = max(ends[i].Offset, r.Start) // the start may have been read later, after a deletion
			r.chooseOffset(plan.To, wanted[i].Offset)
		}
	}
}

// chooseOffset sets the row's new offset, clamped to the partition. listed is the result of ListOffsets for to.
func (r *ResetRow) chooseOffset(to Where, listed int64) {
	switch {
	case to.kind == atOffset:
		r.Offset = to.n
	case to.kind == fromCommitted && r.Committed >= 0:
		r.Offset = r.Committed + to.n
	case to.kind == fromCommitted && to != Committed:
		r.Err = &Error{Op: "reset offset of", What: r.TopicPartition.String(),
			Code: errcode.InvalidRequest, Message: "the group has no committed offset there to shift"}
		return
	case to.kind == fromCommitted, listed < 0: // no record is at or after that time
		r.Offset = r.End
	default:
		r.Offset = listed
	}
	if within := min(max(r.Offset, r.Start), r.End); within != r.Offset {
		r.Offset, r.Clamped = within, true
	}
}

// Execute commits the offsets of the plan. If a row has an error, it commits nothing; drop such rows first to go on without
// them.
//
// A committed offset may have a list of unfinished records; see consumer.SetAside. A reset to a time or to Earliest drops
// that list, so all records from the new offset on are processed. Any other reset keeps it if the offset stays or moves
// forward, so that you can skip a record without repeating the finished ones. See ResetRow.Note.
func (p ResetPlan) Execute(ctx context.Context, a *Admin) ([]AlteredOffset, error) {
	offsets := make(map[TopicPartition]NewOffset, len(p.Rows))
	var errs []error
	for _, r := range p.Rows {
		errs = append(errs, r.Err)
		list, _ := r.keptText() // Note tells if it is shortened
		offsets[r.TopicPartition] = NewOffset{Offset: r.Offset, Metadata: list}
	}
	if err := joinErrors(errs); err != nil {
		return nil, fmt.Errorf("reset offsets of group %s: nothing was changed: %w", p.Group, err)
	}
	if p.Share {
		starts := make(map[TopicPartition]int64, len(offsets))
		for tp, o := range offsets {
			starts[tp] = o.Offset
		}
		return a.AlterShareGroupOffsets(ctx, p.Group, starts)
	}
	return a.AlterGroupOffsets(ctx, p.Group, offsets)
}

// ResetGroupOffsets moves a group to another place, such as Earliest or At(t), so that its consumers start there.
// Without partitions it moves all partitions with a committed offset. The group must have no members. If the new offset
// of any partition cannot be determined, nothing is committed.
//
// It moves share groups, too. PlanReset shows the changes first.
func (a *Admin) ResetGroupOffsets(ctx context.Context, group string, to Where, partitions ...TopicPartition) (ResetPlan, error) {
	plan, err := a.PlanReset(ctx, group, to, partitions...)
	if err != nil {
		return plan, err
	}
	rows, err := plan.Execute(ctx, a)
	failed := map[TopicPartition]error{}
	for _, r := range rows {
		failed[r.TopicPartition] = r.Err
	}
	for i := range plan.Rows {
		plan.Rows[i].Err = failed[plan.Rows[i].TopicPartition]
	}
	a.logWarnings(plan)
	return plan, err
}
