package consumer

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/progress"
)

// A partition's new owner has to fetch all records from the first one on the list of SetAside, although most of them are
// finished. New records wait meanwhile. This file reports that wait.

// reread is the state of that, with or without the option.
type reread struct {
	since time.Time // when the tracker was made
	end   int64     // of the inherited list, as of the last status or arrival: the group's mutex protects the list itself
}

// leftToReread returns how many offsets of the inherited list are not read yet. With a full buffer it returns zero,
// because the unfinished records are then the reason for the wait.
func (t *runTracker) leftToReread() int64 {
	if at := t.Cell.Position().Offset; at >= 0 && !t.full {
		return max(t.reread.end-at, 0)
	}
	return 0
}

func (t *runTracker) rereadText() string {
	return fmt.Sprintf("new records wait until %d more offsets of the list of SetAside are read again", t.leftToReread())
}

// rereading returns the obstacle of a partition that has been read again for long. The group's mutex is held too.
func (t *runTracker) rereading(now time.Time) progress.Obstacle {
	t.reread.end = t.Inherited().End()
	stands := t.paused || t.draining || t.e.c.isPausedAll()
	if stands || t.leftToReread() == 0 || now.Sub(t.reread.since) < progress.ReportAfter {
		return progress.Obstacle{}
	}
	o := progress.At(t.TopicPartition, t.reread.since, "processing", fmt.Errorf("%s: %s", t.TopicPartition, t.rereadText()))
	o.Hint = "that follows a start or a rebalance; KIP-848 and the assignor cooperative-sticky move fewer partitions"
	return o
}
