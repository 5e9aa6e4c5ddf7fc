package harness

import (
	"fmt"
	"strings"
)

// verdict describes the records of a workload that have gone wrong, by kind.
type verdict struct {
	records                                      int
	lost, duplicates, reordered, failed, stalled []string
	unrecovered                                  error // of the last record, if errors are allowed
}

// producerVerdict compares the results of a producer with each partition of the log.
func producerVerdict(all []entry, log [][]stored) *verdict {
	v := &verdict{records: len(all)}
	written := map[int]bool{}
	for p, records := range log {
		newest := -1
		for _, r := range records {
			n := r.number
			switch {
			case written[n]:
				v.duplicates = append(v.duplicates, inPartition(n, p))
			case all[n].times == 0 || all[n].err != nil: // it may arrive at any time
			case n < newest:
				v.reordered = append(v.reordered, inPartition(n, p)+", after "+recordID(newest))
			default:
				newest = n
			}
			written[n] = true
		}
	}

	for n, e := range all {
		switch {
		case e.times == 0:
			v.stalled = append(v.stalled, recordID(n))
		case e.err != nil:
			v.failed = append(v.failed, fmt.Sprintf("%s: %v", recordID(n), e.err))
		case !written[n]:
			v.lost = append(v.lost, recordID(n))
		}
	}
	return v
}

// consumerVerdict compares what a consumer has done with each partition of the log.
func consumerVerdict(all []entry, log [][]stored) *verdict {
	v := &verdict{records: len(all)}
	written := map[int]bool{}
	for p, records := range log {
		var skipped []string
		newest := map[string]int{} // by key, because a consumer may process several keys at once
		for _, r := range records {
			n := r.number
			written[n] = true
			if all[n].times == 0 {
				skipped = append(skipped, inPartition(n, p))
				continue
			}

			v.lost = append(v.lost, skipped...)
			skipped = nil
			if all[n].times > 1 {
				v.duplicates = append(v.duplicates, inPartition(n, p))
			}
			if earlier, ok := newest[r.key]; ok && all[n].rank < all[earlier].rank {
				v.reordered = append(v.reordered, inPartition(n, p)+", before "+recordID(earlier))
			} else {
				newest[r.key] = n
			}
		}
		v.stalled = append(v.stalled, skipped...)
	}

	for n := range all {
		if !written[n] {
			v.stalled = append(v.stalled, recordID(n)+", which is not in the log")
		}
	}
	return v
}

func inPartition(number, partition int) string {
	return fmt.Sprintf("%s in partition %d", recordID(number), partition)
}

func (v *verdict) acceptable(s *settings) bool {
	wrong := len(v.lost) + len(v.stalled)
	if !s.duplicates {
		wrong += len(v.duplicates)
	}
	if s.ordered {
		wrong += len(v.reordered)
	}
	if !s.errors {
		wrong += len(v.failed)
	}
	return wrong == 0 && v.unrecovered == nil
}

// String returns the figures, and the first record of each kind.
func (v *verdict) String() string {
	figures := []string{fmt.Sprint("records ", v.records)}
	var details string
	for _, kind := range []struct {
		name    string
		records []string
	}{
		{"lost", v.lost}, {"duplicates", v.duplicates}, {"out of order", v.reordered}, {"failed", v.failed},
		{"stalled", v.stalled},
	} {
		figures = append(figures, fmt.Sprint(kind.name, " ", len(kind.records)))
		if len(kind.records) > 0 {
			details += fmt.Sprintf("\n  %s, first: %s", kind.name, kind.records[0])
		}
	}
	if v.unrecovered != nil {
		details += fmt.Sprintf("\n  long after the faults, records still fail: %v", v.unrecovered)
	}
	return strings.Join(figures, " · ") + details
}
