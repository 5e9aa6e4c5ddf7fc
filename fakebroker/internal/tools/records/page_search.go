package records

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/shown"
	"github.com/ottla-kafka/ottla/wire/compress"
)

const (
	maxHeld    = 8000    // the most records, over all partitions, that are kept to choose a page from
	largeBatch = 1 << 20 // bytes; about the default of max.message.bytes

	// After these times a page returns what it has, and the next page continues.
	browseTime = 3600 * time.Millisecond // without a filter, if the page is far from full
	searchTime = 6 * time.Second         // otherwise
	firstTime  = 10 * time.Second        // while no record has arrived

	checkTime = 200 * time.Millisecond // between checks of these limits
)

// pageSearch reads each partition for as long as its next record may belong on the page, or until time is over.
type pageSearch struct {
	Source
	query  Query
	all    map[int32]*partitionScan
	enough int          // records of one partition
	lane   seam.Purpose // its own connections, so that a long response delays no other request
	decode func(consumer.Record) Record

	mu       sync.Mutex
	search   *Search
	page     *Page
	first    time.Time // when the first record was read
	unranked bool      // a record was found since the last call of rank
}

func (s Source) search(ctx context.Context, q Query, search *Search, scans map[int32]*partitionScan, page *Page) error {
	lane, free := seam.Lane(s.Client, seam.Fetch)
	defer free()
	ps := &pageSearch{Source: s, query: q, all: scans, search: search, page: page, lane: lane,
		enough: min(pageSize, max(5, maxHeld/max(1, len(scans)))),
		decode: func(r consumer.Record) Record { return s.forFilter(ctx, r) }} // the deadline must not fail a schema's lookup
	if err := ps.readLeaders(ctx); err != nil {
		return err
	}
	var unseen []int32
	for _, l := range ps.open() {
		page.Early = true
		if !l.seen {
			unseen = append(unseen, l.partition)
		}
	}
	return lateError(unseen, page.Searched)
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
func (s *pageSearch) readLeaders(ctx context.Context) (failed error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	byLeader := map[int32][]*partitionScan{}
	for _, l := range s.all {
		byLeader[l.leader] = append(byLeader[l.leader], l)
	}
	results := make(chan error, len(byLeader))
	for _, own := range byLeader {
		f := &fetcher{pageSearch: s, own: own, codecs: compress.NewDecompressor(), budget: firstResponse, quickest: firstTime}
		go func() { results <- f.run(ctx) }() // ends with ctx
	}
	began, check := time.Now(), time.NewTicker(checkTime)
	defer check.Stop()
	for running := len(byLeader); running > 0; {
		select {
		case err := <-results:
			failed, running = cmp.Or(failed, err), running-1
		case <-check.C:
			if time.Since(began) >= s.timeLimit() {
				cancel()
			}
		}
	}
	return failed
}

// timeLimit returns how long the search may take, given what it has.
func (s *pageSearch) timeLimit() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	open := s.open()
	found, missingBytes := 0, 0
	for _, l := range open {
		if n := len(l.found); n > 0 {
			found += n
			missingBytes += (s.enough - n) * l.found[n-1].Value.Size
		}
	}
	unseen := slices.ContainsFunc(open, func(l *partitionScan) bool { return !l.seen })
	// The end is near if almost half has arrived, or if one more batch of each partition may bring the rest.
	near := 5*found >= 2*len(open)*s.enough || missingBytes <= len(open)*largeBatch
	switch {
	case len(open) == 0: // a fetch may still run for a partition that has lost its place on the page
		return 0
	case s.first.IsZero() || time.Since(s.first) < checkTime: // a late response gets time to be decoded
		return firstTime
	case len(s.query.Filter) > 0 || unseen || near:
		return searchTime
	}
	return browseTime
}

// open returns the partitions that may have more records for the page. mu is held.
func (s *pageSearch) open() (list []*partitionScan) {
	for _, l := range s.all {
		if !l.done() {
			list = append(list, l)
		}
	}
	return list
}

// take counts a record, and keeps it if it matches the filter. It reports whether the partition's next one is wanted.
func (s *pageSearch) take(l *partitionScan, raw consumer.Record, transactional bool) bool {
	r := s.decode(raw)
	if transactional {
		r.Transaction = Unresolved
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.page.Searched++
	if s.first.IsZero() {
		s.first = time.Now()
	}
	if r.Key.Problem != "" || r.Value.Problem != "" {
		s.page.Undecoded++
	}
	l.seen, l.gap = true, 0
	l.pass(s.query.Forward, span{raw.Offset, raw.Offset + 1})
	if s.search.Matches(&r) {
		l.found, s.unranked = append(l.found, r.forDisplay().Within(InList)), true
		l.full = l.full || len(l.found) >= s.enough
	}
	return !l.full
}

// rank ends the search in each partition that already has a record beyond the page. The others get the link.
func (s *pageSearch) rank() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.unranked {
		return
	}
	s.unranked = false
	lists := make([][]Record, len(s.query.Ends))
	for p, l := range s.all {
		lists[p] = l.found
	}
	merge(lists, pageSize, s.query.Forward, func(int) bool { return false })
	for p, l := range s.all {
		l.full = l.full || len(lists[p]) > 0
	}
}

func newest[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }
