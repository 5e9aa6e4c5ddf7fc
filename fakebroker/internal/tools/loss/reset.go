package loss

import (
	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// Reset is the effect of moving the offsets of a group.
type Reset struct {
	Again   int64 `json:"read_again"`
	Skipped int64 `json:"skipped"`

	uncommitted int64 // partitions
}

// OfReset adds up the rows of a plan. A partition without a committed offset has no effect that is known.
func OfReset(plan admin.ResetPlan) (sum Reset) {
	for _, r := range plan.Rows {
		if r.Committed >= 0 && r.Err == nil {
			next := max(r.Committed, r.Start) // deleted records are lost with or without the reset
			sum.Again += max(0, next-r.Offset)
			sum.Skipped += max(0, r.Offset-next)
		} else {
			sum.uncommitted++
		}
	}
	return sum
}

// Text returns a phrase such as "would read 3 records again and skip 0".
func (r Reset) Text() string {
	text := "would read " + shown.Count(r.Again, "record") + " again and skip " + shown.Number(r.Skipped)
	if r.uncommitted > 0 {
		text += ", not counting " + shown.Count(r.uncommitted, "partition") + " without a known commit"
	}
	return text
}
