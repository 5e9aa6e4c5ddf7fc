package records

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
)

const (
	maxHeld = 4000 // the most records, over all partitions, that are kept to choose a page from

	// After these times a page returns what it has, and the next page continues.
	browseTime = 3 * time.Second  // without a filter
	searchTime = 5 * time.Second  // with one
	firstTime  = 10 * time.Second // while no record has arrived
)

// partitionScan is the progress of a page's search in one partition.
type partitionScan struct {
	unread span
	found  []Record // in the order of the page
	full   bool     // it has enough records
	seen   bool     // a record of it has arrived
}

func (l *partitionScan) done() bool { return l.full || l.unread.from >= l.unread.to }

// pageSearch reads until each partition has enough records or no more, or until its time is over.
//
// A log can only be read forwards, so a search for the newest records goes back in steps. An unfinished step is lost,
// because it lacks its newest records. So the first step reads one offset, and each step gives the size of the next.
type pageSearch struct {
	Source
	query    Query
	enough   int // records of one partition
	deadline time.Time
	decode   func(consumer.Record) Record
	advanced func() // the page has read a record that the next page will not read again

	mu     sync.Mutex
	search *Search
	page   *Page
}

func (s Source) search(ctx context.Context, q Query, search *Search, scans map[int32]*partitionScan, page *Page) error {
	limit := searchTime
	if len(q.Filter) == 0 {
		limit = browseTime
	}
	limited, cancel := context.WithTimeout(ctx, firstTime)
	defer cancel()
	ps := &pageSearch{Source: s, query: q, search: search, page: page, deadline: time.Now().Add(limit),
		enough: min(pageSize, max(5, maxHeld/max(1, len(scans)))),
		decode: func(r consumer.Record) Record { return s.Decode(ctx, r) }} // the deadline must not fail a schema's lookup
	var timer *time.Timer
	ps.advanced = sync.OnceFunc(func() { timer = time.AfterFunc(time.Until(ps.deadline), cancel) })

	err := ps.readLeaders(limited, scans)
	if timer != nil {
		timer.Stop()
	}
	if limited.Err() == nil {
		return err
	}
	var unseen []int32
	for p, l := range scans {
		page.Early = page.Early || !l.done()
		if !l.done() && !l.seen {
			unseen = append(unseen, p)
		}
	}
	return cmp.Or(err, lateError(unseen, page.Searched))
}

// lateError reports the partitions of which nothing has arrived in time. They may have the newest records.
func lateError(unseen []int32, searched int) error {
	switch {
	case unseen == nil:
		return nil
	case searched == 0:
		return fmt.Errorf("no record has arrived within %v: the brokers or the network are slow; "+
			"try again, choose one partition, or use 'ottla consume'", firstTime)
	}
	return fmt.Errorf("the records of %s, such as partition %d, have not arrived in time: search on, or choose one partition",
		shown.Count(len(unseen), "partition"), slices.Min(unseen))
}

// readLeaders lets each leader take its own steps, so that a slow broker does not hold back the others.
func (s *pageSearch) readLeaders(ctx context.Context, scans map[int32]*partitionScan) (failed error) {
	byLeader := map[int32]map[int32]*partitionScan{}
	for p, l := range scans {
		leader := s.query.Leaders[p]
		if byLeader[leader] == nil {
			byLeader[leader] = map[int32]*partitionScan{}
		}
		byLeader[leader][p] = l
	}
	results := make(chan error, len(byLeader))
	for _, own := range byLeader {
		go func() { results <- s.readSteps(ctx, own) }() // ends with ctx
	}
	for range byLeader {
		failed = cmp.Or(failed, <-results)
	}
	return failed
}

func (s *pageSearch) readSteps(ctx context.Context, scans map[int32]*partitionScan) error {
	for st := (step{offsets: 1}); ; {
		spans := map[int32]*span{}
		for p, l := range scans {
			switch {
			case l.done():
			case s.query.Forward:
				spans[p] = &l.unread
			default:
				spans[p] = &span{max(l.unread.from, l.unread.to-st.offsets), l.unread.to}
			}
		}
		if len(spans) == 0 {
			return nil
		}
		began := time.Now()
		err := s.readStep(ctx, &st, spans, scans)
		if ctx.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
		st = st.next(int64(s.enough), time.Since(began), time.Until(s.deadline))
	}
}

// readStep adds the records of spans to scans. Forwards nothing is lost, so the second step reads all the rest.
func (s *pageSearch) readStep(ctx context.Context, st *step, spans map[int32]*span, scans map[int32]*partitionScan) error {
	found := map[int32][]Record{}
	err := s.scan(ctx, s.query.Topic, spans, func(b consumer.Batch, raw consumer.Record) bool {
		p := raw.Partition
		scans[p].seen = true
		st.bytes += sizeOf(raw)
		if r, ok := s.match(b, raw); ok {
			found[p] = newest(append(found[p], r), s.enough)
		}
		if s.query.Forward || raw.Offset+1 == spans[p].to {
			s.advanced()
		}
		hasEnough := st.before == 0 || len(scans[p].found)+len(found[p]) >= s.enough
		return ctx.Err() == nil && (!s.query.Forward || !hasEnough)
	}, st.options(s.query, len(spans))...)

	for p, left := range spans {
		l := scans[p]
		if s.query.Forward {
			l.found = append(l.found, found[p]...)
		} else if left.from >= left.to {
			l.addOlder(st.offsets, found[p], s.enough)
		}
		l.full = len(l.found) >= s.enough
	}
	if st.bytes > 0 {
		s.advanced()
	}
	return err
}

// match counts a record, and returns it if the filter takes it.
func (s *pageSearch) match(b consumer.Batch, raw consumer.Record) (_ Record, ok bool) {
	r := s.decode(raw)
	if b.Transactional {
		r.Transaction = Unresolved
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.page.Searched++
	if r.Key.Problem != "" || r.Value.Problem != "" {
		s.page.Undecoded++
	}
	if !s.search.Matches(&r) {
		return Record{}, false
	}
	return r.Within(InList), true
}

func sizeOf(r consumer.Record) int64 {
	const framing = 8
	n := framing + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += len(h.Key) + len(h.Value)
	}
	return int64(n)
}

// addOlder adds the records of one backward step.
func (l *partitionScan) addOlder(offsets int64, found []Record, enough int) {
	l.unread.to = max(l.unread.from, l.unread.to-offsets)
	if len(found) == enough { // the step had more; read those again
		l.unread.to = found[0].Offset
	}
	slices.Reverse(found)
	l.found = append(l.found, found...)
}

func newest[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }
