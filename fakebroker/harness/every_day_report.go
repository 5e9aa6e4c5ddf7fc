package harness

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
)

// owed reports whether the service has yet to finish a record.
//
// A killed process may have written a record to its database before the kill hid its call of done. An idempotent
// service rightly skips that record later. So the call counts, unless the record's offset was committed before it.
func owed(rec *days.Record) bool { return days.Unfinished(rec) && (!rec.Unheard || rec.Committed) }

// dayReport is what a service has made of a day.
type dayReport struct {
	run               *days.Run
	records, repeated int
	lost, stalled     []*days.Record // the oldest first
	longest           time.Duration
	lastDone          time.Duration
	killed            *days.Process // nil on most days
	parked            []days.Parked
	copies            map[string]int // how many of parked are copies of owed records, by topic
}

func reportOf(r *days.Run) *dayReport {
	report := &dayReport{run: r, copies: map[string]int{}}
	if i := slices.IndexFunc(r.Processes, (*days.Process).Killed); i >= 0 {
		report.killed = r.Processes[i]
	}
	if len(r.Select(owed)) > 0 {
		report.parked = r.FindParked()
	}

	movedOn := map[int32]bool{} // partitions in which a later record is done
	for _, rec := range slices.Backward(r.Select(func(rec *days.Record) bool { return !rec.Deleted })) {
		report.add(rec, movedOn[rec.Partition])
		if rec.Times > 0 {
			movedOn[rec.Partition] = true
		}
	}
	slices.Reverse(report.lost)
	slices.Reverse(report.stalled)
	return report
}

// add counts a record. overtaken means that a later one of its partition is done.
func (r *dayReport) add(rec *days.Record, overtaken bool) {
	r.records++
	if rec.Times > 1 {
		r.repeated++
	}
	if !owed(rec) {
		r.longest = max(r.longest, rec.Done-rec.Due)
		r.lastDone = max(r.lastDone, rec.Done)
		return
	}

	switch topic := r.run.CopyOf(rec, r.parked); {
	case topic != "":
		r.copies[topic]++
	case overtaken:
		r.lost = append(r.lost, rec)
	default:
		r.stalled = append(r.stalled, rec)
	}
}

// firstFailed returns the first lost record, or else the first stalled one. It returns nil if the day has passed.
func (r *dayReport) firstFailed() *days.Record {
	if failed := slices.Concat(r.lost, r.stalled); len(failed) > 0 {
		return failed[0]
	}
	return nil
}

// String returns the figures, the records that failed, and the likely cause.
func (r *dayReport) String() string {
	if r.run.Lacking != "" && r.firstFailed() == nil {
		return r.run.Lacking
	}
	lines := []string{fmt.Sprintf("records %d · lost %d · stalled %d · repeated %d · longest %s",
		r.records, len(r.lost), len(r.stalled), r.repeated, r.longest.Round(time.Second))}
	lines = append(lines, describeFailed("lost", r.lost)...)
	lines = append(lines, describeFailed("stalled", r.stalled)...)
	if r.firstFailed() != nil {
		lines = append(lines, r.causes()...)
	}
	return strings.Join(append(lines, r.notes()...), "\n  ")
}

func describeFailed(what string, records []*days.Record) []string {
	if len(records) == 0 {
		return nil
	}
	first := records[0]
	lines := []string{fmt.Sprintf("first %s: id %s in %s-%d at offset %d, made %s after the start",
		what, first.ID, first.Topic, first.Partition, first.Offset, first.Made.Round(time.Second))}
	if len(records) == 1 {
		return lines
	}

	const most = 12
	var ids []string
	for _, rec := range records[:min(most, len(records))] {
		ids = append(ids, rec.ID)
	}
	if last := records[len(records)-1]; len(records) > most {
		ids = append(ids, fmt.Sprintf("... %s, made %s after the start", last.ID, last.Made.Round(time.Second)))
	}
	return append(lines, fmt.Sprintf("all %s: %s", what, strings.Join(ids, " ")))
}

// notes returns what is worth knowing also on a day that has passed.
func (r *dayReport) notes() (lines []string) {
	if late := r.lastDone - r.run.TrafficEnded; late > days.ToCatchUp {
		lines = append(lines, fmt.Sprintf("the service is slow, or waits: it did its last record %s after the traffic had ended",
			late.Round(time.Second)))
	}
	for _, topic := range slices.Sorted(maps.Keys(r.copies)) {
		lines = append(lines, fmt.Sprintf("not done, but kept in %s: %d", topic, r.copies[topic]))
	}
	for _, id := range r.run.Strays() {
		if id == days.AbortedID {
			lines = append(lines, "the record of an aborted transaction was done (id 0): isolation.level=read_committed skips it")
		} else {
			lines = append(lines, fmt.Sprintf("done got %q, which is not the id of a record", id))
		}
	}

	var ends []error
	for _, p := range r.run.Processes {
		if p.Err != nil {
			ends = append(ends, p.Err)
		}
	}
	if n := len(ends); n > 0 {
		lines = append(lines, fmt.Sprintf("processes that ended with an error: %d, the last one with: %v", n, ends[n-1]))
	}
	return lines
}
