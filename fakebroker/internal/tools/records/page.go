package records

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

const pageSize = 100

// Query says which records are wanted.
type Query struct {
	Topic      string
	Partitions []int32
	Ends       Cursor          // the last known ends of all partitions
	Leaders    map[int32]int32 // by partition; may be nil
	Filter     Filter
	Isolation  consumer.IsolationLevel

	Forward bool      // oldest first, from Offset or Time; otherwise newest first, from the end
	Offset  int64     // in each partition
	Time    time.Time // zero: none
	Cursor  Cursor    // Next of the previous page; if set, the page starts there
}

// Page is one page of a topic's records. Following Next returns each record once.
type Page struct {
	Records  []Record `json:"records"`
	Next     Cursor   `json:"next,omitempty"` // nil on the last page
	Ends     Cursor   `json:"ends"`           // where a Tail starts
	Searched int      `json:"searched"`       // records that were read
	Early    bool     `json:"early"`          // the search timed out before the page was full
	Problem  string   `json:"problem,omitempty"`

	Undecoded int      `json:"undecoded,omitempty"` // records that were read, and whose key or value does not fit its type or schema
	Unmet     []string `json:"unmet,omitempty"`     // see Search
	Blind     string   `json:"blind,omitempty"`
}

// Page reads a page.
func (s Source) Page(ctx context.Context, q Query) (*Page, error) {
	page := &Page{Ends: slices.Clone(q.Ends)}
	scans, err := s.scans(ctx, q, page.Ends)
	if err != nil {
		return nil, err
	}
	search := NewSearch(q.Filter)
	if err := s.search(ctx, q, search, scans, page); err != nil {
		page.Problem = ErrorText(err)
	}
	page.Unmet, page.Blind = search.Unmet(), search.Blind()
	lists := make([][]Record, len(q.Ends))
	for p, l := range scans {
		lists[p] = l.found
	}
	page.Records = merge(lists, pageSize, q.Forward, func(p int) bool {
		// The next match of a filter may be far away. So a search that has paused shows all its matches, and says so.
		l := scans[int32(p)]
		return l.goesOn() && (l.full || len(q.Filter) == 0)
	})
	resolveTime := searchTime
	if page.Early && len(q.Filter) == 0 { // the link is slow, and Resolve reads the records again
		resolveTime = browseTime / 5
	}
	limited, cancel := context.WithTimeout(ctx, resolveTime)
	defer cancel()
	s.Resolve(limited, q.Topic, page.Records)

	next := slices.Clone(page.Ends)
	if q.Forward {
		clear(next)
	}
	copy(next, q.Cursor) // for partitions that are left out this time
	for p, l := range scans {
		switch rest := lists[p]; {
		case len(rest) > 0 && q.Forward:
			next[p] = rest[0].Offset
		case len(rest) > 0:
			next[p] = rest[0].Offset + 1
		case q.Forward:
			next[p] = l.unread.from
		default:
			next[p] = l.unread.to
		}
		if len(lists[p]) > 0 || l.goesOn() {
			page.Next = next
		}
	}
	return page, nil
}

// scans finds the offset range of a query in each partition, and updates ends.
func (s Source) scans(ctx context.Context, q Query, ends Cursor) (map[int32]*partitionScan, error) {
	var list []client.TopicPartition
	for _, p := range q.Partitions {
		list = append(list, client.TopicPartition{Topic: q.Topic, Partition: p})
	}
	first, last := admin.Earliest, admin.Latest
	if !q.Time.IsZero() {
		first = admin.At(q.Time)
	}
	if q.Isolation == consumer.ReadCommitted {
		last = admin.LastStable
	}
	to, err1 := admin.New(s.Client).ListOffsets(ctx, last, list...)
	from, err2 := admin.New(s.Client).ListOffsets(ctx, first, list...)
	if err := cmp.Or(err1, err2); err != nil {
		return nil, err
	}
	scans := map[int32]*partitionScan{}
	for i, p := range q.Partitions {
		all := span{max(from[i].Offset, q.Offset), to[i].Offset}
		switch {
		case from[i].Offset < 0: // no record is at or after the time
			all.from = all.to
		case q.Cursor != nil && q.Forward:
			all.from = max(all.from, q.Cursor[p])
		case q.Cursor != nil:
			all.to = min(all.to, q.Cursor[p])
		}
		ends[p], scans[p] = to[i].Offset, &partitionScan{unread: all, partition: p, leader: q.Leaders[p]}
	}
	return scans, nil
}

// merge takes up to n records from the fronts of lists, ordered by time. Each list keeps its order. It stops when it
// has used up a list whose partition has more records (goesOn), because the next record might be there.
func merge(lists [][]Record, n int, oldestFirst bool, goesOn func(list int) bool) []Record {
	out, wins := []Record{}, time.Time.After
	if oldestFirst {
		wins = time.Time.Before
	}
	for len(out) < n {
		best := -1
		for i, l := range lists {
			if len(l) > 0 && (best < 0 || wins(l[0].Time, lists[best][0].Time)) {
				best = i
			}
		}
		if best < 0 {
			break
		}
		out, lists[best] = append(out, lists[best][0]), lists[best][1:]
		if len(lists[best]) == 0 && goesOn(best) {
			break
		}
	}
	return out
}
