package loss

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// repeatedOutput is in each warning of this file, and in those of admin.ResetRow.Note.
const repeatedOutput = "output will be repeated"

// OfLists returns what a group loses with the metadata of these offsets, or "". With consumer.SetAside, Transform commits
// output of records after the offset. Only the list in the metadata keeps the next member from writing that again.
func OfLists(group string, offsets []admin.GroupOffset) string {
	listed := slices.DeleteFunc(slices.Clone(offsets), func(o admin.GroupOffset) bool { return !aside.IsTransactional(o.Metadata) })
	if len(listed) == 0 {
		return ""
	}

	where := listed[0].TopicPartition.String()
	if len(listed) > 1 {
		where += " and " + shown.Count(len(listed)-1, "more partition")
	}
	return fmt.Sprintf("group %q has committed the output of records after its offset in %s, and only its list of SetAside "+
		"says which. If the group reads them without that list, their %s", group, where, repeatedOutput)
}

// RepeatsOutput reports whether a reset drops or cuts such a list.
func RepeatsOutput(plan admin.ResetPlan) bool {
	return slices.ContainsFunc(plan.Rows, func(r admin.ResetRow) bool { return strings.Contains(r.Note(), repeatedOutput) })
}
