package records

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// copyResult is the JSON of a copy.
type copyResult struct {
	Complete   bool              `json:"complete"` // all that the line has asked for is written
	Written    []json.RawMessage `json:"written"`  // the rows of the table
	BadRecords int               `json:"bad_records"`
	Left       any               `json:"offsets_left"` // in the source, after Continue; nil if unknown
	Continue   []string          `json:"continue"`     // the flags for a later run
}

// report prints the result, and the flags with which a later run continues without a gap.
func (j *copyJob) report(ctx context.Context, at *copyProgress, failed error) error {
	next := at.next(j.Repartition)
	result := copyResult{Complete: failed == nil, BadRecords: j.bad}
	if j.bad > 0 {
		j.from.Notef("warning: --bad-records %s has applied to %s", j.BadRecords, cli.Count(j.bad, "record"))
	}

	if failed == nil {
		result.Left = cli.NilIfNegative(j.warnOfRest(ctx, next))
	}
	flags := j.where.flagsFor(j.late) + offsetFlags(next) + " --after " + at.mark.String()
	result.Continue = strings.Fields(flags)
	if failed == nil {
		j.from.Notef("to copy later records, run it again with these flags in place of its own -o:%s", flags)
	} else {
		j.from.Notef("the copy is not complete. To go on, run it again with these flags in place of its own -o:%s", flags)
	}
	if at.tally.failed > 0 {
		j.from.Notef("records that were under way may then be written twice")
	}

	table := at.tally.table()
	if j.Output == "table" {
		return j.from.Show(table, failed)
	}
	for _, row := range table.Rows {
		result.Written = append(result.Written, table.Object(row))
	}
	if result.Written == nil {
		result.Written = []json.RawMessage{} // not null, so that scripts can iterate
	}
	_, err := fmt.Fprintf(j.from.Out, "%s\n", cli.JSON(result))
	return cmp.Or(failed, err)
}

// warnOfRest warns if the copy has stopped before the end of the source. It returns how many offsets are left, or -1.
// Partitions that -p has left out do not count. Those that -o P:N has left out do.
func (j *copyJob) warnOfRest(ctx context.Context, next map[int32]int64) int64 {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	list := slices.DeleteFunc(facts.Partitions(j.plan.source), func(tp admin.TopicPartition) bool {
		_, copied := next[tp.Partition]
		return !copied && j.Partition != nil
	})
	logs, err := facts.Ranges(ctx, j.from.Admin, admin.Latest, list)
	if err != nil {
		j.from.Notef("warning: cannot check whether the source has more records: %v", err)
		return -1
	}

	var left int64
	var first *facts.Range
	for i := range logs {
		rest := &logs[i]
		rest.Start = max(rest.Start, next[rest.Partition])
		if rest.Size() > 0 {
			left += rest.Size()
			first = cmp.Or(first, rest)
		}
	}
	if first != nil {
		j.from.Notef("warning: the copy has stopped before the end of the source, with %s left: %v goes on at offset %d",
			shown.Count(left, "offset"), first.TopicPartition, first.Start)
	}
	return left
}
