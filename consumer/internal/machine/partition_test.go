package machine

import "testing"

// checkPartitions checks the rules that the comment of partition states.
func checkPartitions(t testing.TB, f *Fetcher) {
	t.Helper()
	for _, p := range f.byName {
		blocked := 0 <= p.lastStable && p.lastStable < p.highWatermark
		broken := ""
		switch {
		case f.parts.slots[p.slot] != p:
			broken = "it is not in its slot"
		case p.quietAt == nil && !p.listed:
			broken = "no plan would visit it"
		case p.busy && p.state != resolving && p.state != validating:
			broken = "it is busy without a lookup"
		case p.bufferedBytes < 0, p.bufferedChunks < 0, p.bufferedChunks == 0 && p.bufferedBytes != 0:
			broken = "its buffer is miscounted"
		case p.attempts > 0 && (p.failing.IsZero() || p.state == halted):
			broken = "it has attempts, but is not being retried"
		case !p.failing.IsZero() && p.lastErr == nil:
			broken = "it is failing without an error"
		case p.standing.IsZero() == blocked, p.standingReported && !blocked:
			broken = "standing does not match the offsets"
		case !p.fetchedAt.IsZero() && p.fetchedBy == nil:
			broken = "it was fetched from no broker"
		}
		if broken != "" {
			t.Fatalf("%s: %s: %+v", p.TopicPartition, broken, *p)
		}
	}
}
