package machine

import (
	"cmp"
	"math"
	"time"

	"github.com/ottla-kafka/ottla/wire/record"
)

// How many bytes suit a link is the client's rule, a Window. This file only divides them among the partitions of a
// fetch, within fetch.max.bytes and what the application takes.

// Window says how many bytes should be on their way from a broker at once. seam.Window of the client implements it.
type Window interface {
	// Size returns usual if that suits the link. It returns more if the round trip is the limit, and less if usual
	// would take too long.
	Size(usual int) int
}

const (
	// appetiteStep is by how much a partition's limit may grow after the application has waited for its records. So a
	// slow application does not get the memory that a long link could fill.
	appetiteStep = 4
	// plenty is a window that only a fast link has. Below it, bytes that are sent twice cost noticeable time.
	plenty = 256 << 20
	// fewBatches is the number of batches below which a partial one after them is a large share of a response.
	fewBatches = 4
	// manyBatches is the number of batches from which a partial one after them matters little.
	manyBatches = 8
	// entryBytes is about the size of one partition in a fetch request.
	entryBytes = 40
	// quotaMemory is how long fetches do not grow after a throttled one.
	quotaMemory = time.Hour
)

// link is what the fetcher knows of the way from one broker.
type link struct {
	window Window // nil until it is measured
	batch  int    // size of the largest recent batch; zero on a fast link

	growsFrom time.Time // fetches do not grow before
}

// throttled notes that the broker enforces a quota. It responds with nothing to a fetch that exceeds the rest of the
// quota. So a large fetch rarely gets through, and never while other consumers take the quota in smaller ones.
func (l *link) throttled(now time.Time) { l.growsFrom = now.Add(quotaMemory) }

func (l *link) size(usual int) int {
	if l.window == nil {
		return usual
	}
	return l.window.Size(usual)
}

// fit returns the most bytes that arrive in good time.
func (l *link) fit() int { return l.size(math.MaxInt32) }

// wholeBatches lowers a limit so that little of a response is wasted. A broker fills the limit with a partial batch,
// which must be fetched again.
func (l *link) wholeBatches(limit, batch int) int {
	switch {
	case wastesLittle(limit, batch):
		return limit
	case batch > limit/fewBatches && batch >= l.size(0): // one batch hides the round trip, and the first comes whole
		return min(limit, batch/manyBatches+1)
	case batch > limit:
		return limit
	}
	return limit / batch * batch
}

// wastesLittle reports whether a partial batch is a small part of a limit.
func wastesLittle(limit, batch int) bool { return batch <= limit/(2*manyBatches) }

// noteBatches updates the batch sizes of a link and a partition from fetched records. They fall slowly, because a small
// batch is often followed by a large one. On a fast link they do not matter.
func (l *link) noteBatches(p *partition, records []byte) {
	if l.fit() >= plenty {
		l.batch, p.batch = 0, 0
		return
	}
	largest := 0
	for len(records) > 0 {
		size, _, err := record.Peek(records)
		if err != nil || size > len(records) {
			break
		}
		largest = max(largest, size)
		records = records[size:]
	}
	l.batch = max(largest, l.batch-l.batch/8)
	p.batch = max(largest, p.batch-p.batch/8)
}

// sizes has the limits of one fetch.
type sizes struct {
	cfg    *Config
	link   *link
	most   int // of the whole response, whatever the link
	usual  int // what the partitions with a backlog get without a window
	window int // what they get on this link
	behind int // their number, at least 1
}

// mostBytes returns the limit of a response from one of so many brokers. All responses in flight total at most twice
// fetch.max.bytes, however many brokers there are.
func (c *Config) mostBytes(brokers int) int {
	share := max(2*int64(c.MaxBytes)/int64(brokers), int64(c.MaxPartitionBytes))
	return int(min(int64(c.MaxBytes), share))
}

// sizesOf returns the limits of a fetch of want, while so many brokers are fetched from.
func sizesOf(cfg *Config, l *link, want []*partition, brokers int, now time.Time) sizes {
	s := sizes{cfg: cfg, link: l}
	for _, p := range want {
		if p.behind() {
			s.behind++
		}
	}
	s.behind = max(s.behind, 1)
	s.most = cfg.mostBytes(brokers)
	s.usual = int(min(int64(s.most), int64(s.behind)*int64(cfg.MaxPartitionBytes)))
	roomy := int(min(int64(s.most), int64(s.behind)*manyBatches*int64(l.batch)))
	if s.behind == 1 && l.batch >= l.size(0) { // one batch hides the round trip, and more would delay live partitions
		roomy = 0
	}
	s.window = min(l.size(max(s.usual, roomy)), s.most)
	if now.Before(l.growsFrom) {
		s.window = min(s.window, s.usual)
	}
	return s
}

// partition returns the limit that suits one partition.
func (s *sizes) partition(p *partition) int32 {
	limit := int(s.cfg.MaxPartitionBytes)
	if !s.cfg.FitPartitionBytes || (!p.behind() && s.cfg.FitMaxBytes) {
		return int32(limit)
	}
	share := s.window / s.behind
	batch := cmp.Or(p.batch, s.link.batch)
	switch {
	case s.window > s.usual && p.behind():
		limit = max(limit, min(share, p.appetite))
	case s.window >= s.usual:
	case !s.cfg.FitMaxBytes: // only these limits keep the response small
		limit = min(limit, max(share, batch, 1))
	case batch > 0: // the partitions take short turns, and a turn has a few batches
		limit = min(limit, max(share, fewBatches*min(batch, limit/fewBatches)))
	}
	return int32(s.link.wholeBatches(limit, batch))
}

// keeps reports whether a limit in the fetch session is near enough to the wanted one. Each change makes the request
// longer, which matters with thousands of partitions on a thin link.
func (s *sizes) keeps(has, wanted int32) bool {
	costly := s.behind*entryBytes > s.window/50
	return costly && has >= wanted/2 && has/4 <= wanted
}

// fitsCaughtUp reports whether the limit of a partition without a backlog depends on the link.
func (c *Config) fitsCaughtUp() bool { return c.FitPartitionBytes && !c.FitMaxBytes }

// hasPlainLimit reports whether a partition without a backlog has MaxPartitionBytes, and no reason of its own for
// another limit.
func (c *Config) hasPlainLimit(p *partition) bool {
	return p.limit == c.MaxPartitionBytes && (!c.fitsCaughtUp() || wastesLittle(int(p.limit), p.batch))
}

// keepsPlainLimits reports whether the link gives such a partition no reason either.
func (s *sizes) keepsPlainLimits() bool {
	return !s.cfg.fitsCaughtUp() || (s.window >= s.usual && wastesLittle(int(s.cfg.MaxPartitionBytes), s.link.batch))
}

// total returns the limit of the whole response, for want and so many quiet partitions.
func (s *sizes) total(want []*partition, quiet int) int32 {
	sum := int64(quiet) * int64(s.cfg.MaxPartitionBytes)
	for _, p := range want {
		sum += int64(p.limit)
	}
	limit := int(min(sum, int64(s.most)))
	if fit := s.link.fit(); s.cfg.FitMaxBytes && fit < limit {
		limit = s.link.wholeBatches(fit, s.link.batch)
	}
	return int32(limit)
}

// behind reports whether the partition may have a backlog.
func (p *partition) behind() bool { return p.end < 0 || p.next.Offset < p.end }

// adjustAppetite is called before a chunk of n bytes is buffered. The appetite grows if the application has been
// waiting for it, and falls otherwise.
func (p *partition) adjustAppetite(n int) {
	if p.bufferedChunks > 0 {
		p.appetite /= 2
		return
	}
	p.appetite = max(p.appetite, timesStep(n))
}

// firstAppetite is the appetite of a partition whose application has not shown its speed yet.
func (c *Config) firstAppetite() int { return timesStep(int(c.MaxPartitionBytes)) }

func timesStep(n int) int { return appetiteStep * min(n, math.MaxInt32/appetiteStep) }
