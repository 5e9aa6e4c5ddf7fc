package console

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/records"
)

// parseOpen parses the records that a page shows with an open transaction, such as "0/7,2/15".
func parseOpen(text string) (open []records.Record, err error) {
	for place := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == ',' }) {
		var r records.Record
		if _, err := fmt.Sscanf(place, "%d/%d", &r.Partition, &r.Offset); err != nil {
			return nil, badRequest("open=%s: expected PARTITION/OFFSET", place)
		}
		open = append(open, r)
	}
	return first(open, records.TailRows).Rows, nil
}

// awaitTransactions sends each record to decided when its transaction has ended. It returns after the last one.
func (c *Console) awaitTransactions(ctx context.Context, topic string, open []records.Record, decided chan<- records.Record) {
	isDecided := func(r records.Record) bool {
		return r.Transaction == records.Committed || r.Transaction == records.Aborted
	}
	for len(open) > 0 && wait.Sleep(ctx, time.Second) == nil {
		for i := range open {
			open[i].Transaction = records.Unresolved
		}
		limited, cancel := context.WithTimeout(ctx, requestTimeout)
		c.source.Resolve(limited, topic, open)
		cancel()
		for _, r := range open {
			if isDecided(r) {
				decided <- r
			}
		}
		open = slices.DeleteFunc(open, isDecided)
	}
}

// reportDecided sends an event for each record whose transaction has ended.
func (s *stream) reportDecided() error {
	for len(s.decided) > 0 {
		r := <-s.decided
		html, err := s.Render("transaction", r)
		if err == nil {
			err = s.event("decided", map[string]any{"at": fmt.Sprint(r.Partition, "/", r.Offset), "html": html})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
