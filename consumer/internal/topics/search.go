package topics

import (
	"context"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/record"
)

// searchFetches limits the search in one partition.
const searchFetches = 16

// Search reports whether the headers of a record near the start of a span match. Aborted records count too. A partition
// that cannot be read has no match.
func (s Spans) Search(ctx context.Context, cl *client.Client, options record.ReadOptions, matches func(record.Headers) bool) bool {
	for _, tp := range s.Partitions() {
		next := s[tp].From
		for i := 0; i < searchFetches && next < s[tp].To; i++ {
			data, err := fetchPartition(ctx, cl, cl.Topology(), tp, next, false)
			if err != nil {
				break
			}
			found, after := searchBatches(data.Records, next, options, matches)
			if found {
				return true
			}
			next = after
		}
	}
	return false
}

// searchBatches looks at the records from an offset on. If none matches, after is the offset after the last batch that it
// could read.
func searchBatches(batches []byte, from int64, options record.ReadOptions, matches func(record.Headers) bool) (found bool, after int64) {
	after = from
	for {
		batch, rest, err := record.Next(batches)
		if err != nil {
			return false, after
		}
		it, err := record.Open(batch, options)
		if err != nil {
			return false, after
		}

		h := it.Header()
		for !h.Control() && it.Advance() {
			if it.Offset() >= from && matches(it.Headers()) {
				return true, after
			}
		}
		batches, after = rest, max(after, h.NextOffset())
	}
}
