package records

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/facts"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

// copyProgress knows how far a copy has come in each partition of the source.
type copyProgress struct {
	bar         *cli.Progress
	done, total int64 // offsets
	shown       time.Time

	next map[int32]int64 // the first offset that is not submitted
	// failed has the first offset that the producer could not write. It belongs to the producer's callbacks until the
	// producer is closed.
	failed map[int32]int64
}

// begin starts a bar for more partitions.
func (p *copyProgress) begin(io cli.Streams, ranges []facts.Range) {
	p.done, p.total = 0, facts.Total(ranges).N
	p.bar = cli.NewProgress(io.Err, p.total)
	for _, r := range ranges {
		p.next[r.Partition] = r.Start
	}
}

// pass notes that a record is submitted, or that the filter has left it out.
func (p *copyProgress) pass(r *consumer.Record) {
	p.done += r.Offset + 1 - p.next[r.Partition]
	p.next[r.Partition] = r.Offset + 1
	if time.Since(p.shown) >= 100*time.Millisecond {
		p.shown = time.Now()
		p.bar.SetOrLog(p.done, "copied "+shown.Number(p.done)+" of "+shown.Count(p.total, "offset"))
	}
}

func (p *copyProgress) fail(partition int32, offset int64) {
	if earlier, ok := p.failed[partition]; !ok || offset < earlier {
		p.failed[partition] = offset
	}
}

// explain prints the flags with which the copy goes on without a gap. Those of the partitions that it has not begun
// are given.
func (p *copyProgress) explain(io cli.Streams, t *tally, flags string) {
	maps.Copy(p.next, p.failed)
	for _, partition := range slices.Sorted(maps.Keys(p.next)) {
		flags += fmt.Sprintf(" -o %d:%d", partition, p.next[partition])
	}
	io.Notef("the copy is not complete. To go on, run it again with these flags in place of its own -o:%s", flags)
	if t.failed > 0 {
		io.Notef("records that were under way may then be written twice")
	}
}
