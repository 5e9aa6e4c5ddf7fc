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
	atLeast     bool  // both figures may be higher by the same amount
}

// OfReset adds up the rows of a plan. A partition without a committed offset has no effect that is known.
func OfReset(plan admin.ResetPlan) (sum Reset) {
	for _, r := range plan.Rows {
		if r.Committed >= 0 && r.Err == nil {
			sum.Again += max(0, r.Lag()-r.LagBefore())
			sum.Skipped += max(0, r.LagBefore()-r.Lag())
			sum.atLeast = sum.atLeast || (plan.Share && splitsUnfinished(r))
		} else {
			sum.uncommitted++
		}
	}
	return sum
}

// splitsUnfinished reports whether a share group moves into records of which it has finished some. Brokers only count
// them, and do not say which they are.
func splitsUnfinished(r admin.ResetRow) bool {
	start := max(r.Committed, r.Start)
	return start < r.Offset && r.Offset < r.End && 0 < r.LagBefore() && r.LagBefore() < r.End-start
}

// OfSetAside returns a note for each partition whose committed offset has a list of consumer.SetAside.
func OfSetAside(plan admin.ResetPlan) (notes []string) {
	for _, r := range plan.Rows {
		if note := r.Note(); note != "" {
			notes = append(notes, r.TopicPartition.String()+": "+note)
		}
	}
	return notes
}

// Text returns a phrase such as "would read 3 records again and skip 0".
func (r Reset) Text() string {
	bound := ""
	if r.atLeast {
		bound = "at least "
	}
	text := "would read " + bound + shown.Count(r.Again, "record") + " again and skip " + bound + shown.Number(r.Skipped)
	if r.uncommitted > 0 {
		text += ", not counting " + shown.Count(r.uncommitted, "partition") + " without a known commit"
	}
	return text
}
