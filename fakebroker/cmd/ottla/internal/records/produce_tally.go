package records

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/producer"
)

// tally counts the results of records. It needs no lock: the producer calls its callbacks on one goroutine, and the
// command reads the tally after the producer is closed.
type tally struct {
	topic  string
	show   int
	failed int
	errs   []error
	parts  map[int32]*partTally
}

type partTally struct{ records, first, last int64 }

func (t *tally) addResult(a producer.Ack, err error, at position) {
	if err != nil {
		t.failed++
		if len(t.errs) < t.show {
			t.errs = append(t.errs, fmt.Errorf("%s: %w", at, err))
		}
		return
	}
	if t.parts == nil {
		t.parts = map[int32]*partTally{}
	}
	p := t.parts[a.Partition]
	if p == nil {
		p = &partTally{first: a.Offset, last: a.Offset}
		t.parts[a.Partition] = p
	}
	p.records++
	p.first = min(p.first, a.Offset)
	p.last = max(p.last, a.Offset)
}

// table returns a row for each partition that got records.
func (t *tally) table() *cli.Table {
	out := cli.NewTable("topic", "partition", "records", "first_offset", "last_offset")
	for _, p := range slices.Sorted(maps.Keys(t.parts)) {
		out.Add(t.topic, p, t.parts[p].records, cli.NilIfNegative(t.parts[p].first), cli.NilIfNegative(t.parts[p].last))
	}
	return out
}

// err describes the first records that failed, and says how many failed in all.
func (t *tally) err() error {
	if t.failed == 0 {
		return nil
	}
	errs := slices.Clone(t.errs)
	if t.failed > len(errs) {
		errs = append(errs, errors.New("... and more"))
	}
	return cli.JoinErrors(append(errs, fmt.Errorf("%d records were not written", t.failed)))
}
