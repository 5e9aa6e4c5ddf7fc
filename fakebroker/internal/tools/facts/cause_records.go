package facts

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
)

// Many clients do not commit past transaction markers and aborted records. Their groups have a lag although they have
// finished, and only a read tells the difference.
const (
	// maxLagReads is how many lags one call of Find reads. Each costs at least one batch.
	maxLagReads = 32
	// maxLagRounds is that limit in one partition, where each further lag costs a round trip.
	maxLagRounds = 2
	// maxAbortedLag is the largest lag that is read. A larger one is seldom all aborted, and would take too long.
	maxAbortedLag = 10_000
)

type lagStart struct {
	admin.TopicPartition
	offset int64
}

// lagContent is the first committed record from a lagStart up to end.
type lagContent struct {
	Oldest
	end int64
}

func (p PartitionSample) lagStart() lagStart { return lagStart{p.TopicPartition, p.position()} }

// isDecided reports whether the lag has no open transaction, for which a read would wait.
func (p PartitionSample) isDecided(stable map[admin.TopicPartition]int64) bool {
	offset, known := stable[p.TopicPartition]
	return known && offset >= p.End
}

// NothingWaits reports whether the last Find has seen only markers and aborted records in the lag.
func (f *CauseFinder) NothingWaits(p PartitionSample) bool {
	content := f.lags[p.lagStart()]
	return content.Empty && content.end >= p.End
}

// mayBeMarker reports whether the lag is one offset that could not be read.
func (f *CauseFinder) mayBeMarker(p PartitionSample) bool {
	content, read := f.lags[p.lagStart()]
	return p.End-p.position() == 1 && (!read || content.Err != nil)
}

// readLags looks for a committed record in each lag on which a cause depends.
func (f *CauseFinder) readLags(ctx context.Context, adm *admin.Admin, groups []GroupSample, stable map[admin.TopicPartition]int64) {
	lags, unread := map[lagStart]lagContent{}, map[Range]bool{}
	for _, g := range groups {
		for _, p := range g.Partitions {
			content, known := f.lags[p.lagStart()]
			readable := p.isDecided(stable) && p.End-p.position() <= maxAbortedLag
			if known && (!content.Empty || content.end >= p.End) {
				lags[p.lagStart()] = content
			} else if readable && g.leavesWaiting(p) {
				unread[Waiting(p.TopicPartition, p.Committed, p.Start, p.End)] = true
			}
		}
	}
	ranges := shortestLags(unread)
	found, _ := OldestRecords(ctx, adm.Client(), ranges, consumer.Isolation(consumer.ReadCommitted)) // the next call reads the rest
	for at, oldest := range found {
		lags[lagStart{at.TopicPartition, at.Start}] = lagContent{oldest, at.End}
	}
	f.lags = lags
}

// shortestLags chooses the lags to read. A short one is the most likely to have no record.
func shortestLags(all map[Range]bool) (chosen []Range) {
	byLength := func(a, b Range) int { return cmp.Compare(a.End-a.Start, b.End-b.Start) }
	taken := map[admin.TopicPartition]int{}
	for _, r := range slices.SortedFunc(maps.Keys(all), byLength) {
		if len(chosen) < maxLagReads && taken[r.TopicPartition] < maxLagRounds {
			chosen = append(chosen, r)
			taken[r.TopicPartition]++
		}
	}
	return chosen
}
