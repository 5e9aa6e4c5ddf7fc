package consumer

import (
	"maps"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/ledger"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
)

// This file carries the evidence against failed records from one owner of a partition to the next, in its list. Package
// retry says why. The pump's mutex is held.

// suspects are the failed records of a partition against which this process may have evidence.
type suspects struct {
	doubts map[int64]retry.Doubt // by offset; copies, because the worker that has a record changes its doubt
	listed *ledger.Filter        // the inherited list, as of the last arrival: the group's mutex protects the claim's
}

// noteAttempt takes a record for which an attempt has failed.
func (s *suspects) noteAttempt(j *job) {
	if j.Doubt != nil && s.listed.Proven(j.Offset) {
		j.Doubt.Inherit()
		return
	}
	if !j.Doubt.MayBeProven() {
		return
	}
	if s.doubts == nil {
		s.doubts = map[int64]retry.Doubt{}
	}
	s.doubts[j.Offset] = *j.Doubt
}

// countAgainAfter is for how long provenCounts is kept. The count covers all partitions, and a commit needs it for each.
const countAgainAfter = 100 * time.Millisecond

// provenCounts is the last result of retry.CountProven.
type provenCounts struct {
	of map[TopicPartition]int
	at time.Time
}

// proven returns against how many unfinished records of the partition this process has the evidence.
func (t *runTracker) proven() int {
	if len(t.suspects.doubts) == 0 {
		return 0
	}
	e := t.e
	if time.Since(e.proven.at) >= countAgainAfter {
		var all []retry.Suspect[TopicPartition]
		for _, other := range trackersOf[*runTracker](&e.pump) {
			for _, d := range other.suspects.doubts {
				all = append(all, retry.Suspect[TopicPartition]{Partition: other.TopicPartition, Doubt: d})
			}
		}
		e.proven.of = e.c.retrier.CountProven(all)
		e.proven.at = time.Now()
	}
	return min(e.proven.of[t.TopicPartition], len(t.suspects.doubts))
}

// handOverEvidence is called when the claim ends. Its last list has taken the evidence along.
func (t *runTracker) handOverEvidence() {
	if t.held == nil { // the list of a transform has none
		t.e.c.retrier.HandOver(maps.Values(t.suspects.doubts))
	}
}
