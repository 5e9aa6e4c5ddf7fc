package table

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/configs"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
)

// Compaction removes a tombstone delete.retention.ms after it was written, at the earliest. A reader that comes later
// keeps the deleted row, and its position stays valid. So a pass measures how far it is behind, in time.

const (
	sampleEvery = 2 * time.Second
	// unnoticed is the longest time behind that counts as none, beside that of fetches which wait for records. It keeps
	// a tiny delete.retention.ms from causing reloads all the time.
	unnoticed = 10 * time.Second
	// defaultRetention is Kafka's default. It applies if the config cannot be read.
	defaultRetention = 24 * time.Hour
	forever          = time.Duration(math.MaxInt64)
	configLasts      = time.Minute
)

// behind is how far a pass is behind its topic.
type behind struct {
	mu    sync.Mutex
	parts map[int32]*mark
	// longest is the longest time behind that was not yet compared with the retention. While the pass loads, it is the
	// longest time behind without any progress: loading again would not help a table that is merely large.
	longest time.Duration
	ready   bool          // the pass has loaded
	loading time.Duration // the longest time behind until then
	read    int64         // sum of the positions
	movedAt time.Time     // when read last changed

	retention   time.Duration
	retentionAt time.Time // when it was requested
}

// mark is the progress in one partition.
type mark struct {
	current time.Time // the rows have all records from before this time
	end     int64     // when the position reaches it, current becomes endAt
	endAt   time.Time
}

// sample notes the positions and ends of the partitions. b.mu is held.
func (b *behind) sample(now time.Time, parts []fetch.Info) {
	if b.parts == nil {
		b.parts, b.movedAt = map[int32]*mark{}, now
	}
	var lag time.Duration
	var read int64
	for _, p := range parts {
		if p.End < 0 || p.HighWatermarkAt.IsZero() {
			continue
		}
		m := b.parts[p.Partition]
		if m == nil {
			m = &mark{current: p.HighWatermarkAt, end: p.End, endAt: p.HighWatermarkAt}
			b.parts[p.Partition] = m
		}
		lag, read = max(lag, now.Sub(m.current)), read+p.Position.Offset
		if p.Position.Offset >= m.end {
			*m = mark{current: m.endAt, end: p.End, endAt: p.HighWatermarkAt}
		}
		if p.Position.Offset >= m.end {
			m.current = m.endAt
		}
	}
	if !b.ready {
		b.loading = max(b.loading, lag)
		lag = min(lag, now.Sub(b.movedAt))
	}
	b.longest = max(b.longest, lag)
	if read != b.read {
		b.read, b.movedAt = read, now
	}
}

// watch is the goroutine that ends the pass when it may have missed a tombstone.
func (p *Pass) watch() {
	for wait.Sleep(p.life, sampleEvery) == nil {
		p.checkBehind(p.life)
	}
}

// checkBehind ends the pass if it has been behind for longer than the topic keeps tombstones.
func (p *Pass) checkBehind(ctx context.Context) {
	b, parts := &p.behind, p.source.Partitions()
	b.mu.Lock()
	b.sample(time.Now().Round(0), parts) // the monotonic clock may stop while the machine sleeps
	longest := b.longest
	b.mu.Unlock()
	if longest <= p.unnoticed() {
		return
	}
	retention, known := p.retention(ctx)
	if longest > retention {
		p.Outdate(fmt.Errorf("the table was %s behind, and the topic keeps tombstones for only %s (delete.retention.ms)",
			longest.Round(time.Second), retention))
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if known && b.longest == longest {
		b.longest = 0
	}
}

// loaded ends the loading of a pass, and warns if that has outlasted the tombstones.
func (p *Pass) loaded(ctx context.Context) {
	b, parts := &p.behind, p.source.Partitions()
	b.mu.Lock()
	took := b.loading
	b.ready, b.parts = true, nil // the marks are as old as the load
	b.sample(time.Now().Round(0), parts)
	b.mu.Unlock()
	if took <= p.unnoticed() {
		return
	}
	if retention, _ := p.retention(ctx); took > retention {
		p.log.Warn("kafka consumer: loading a table took longer than its topic keeps tombstones, so it may have rows "+
			"that were deleted meanwhile; raise delete.retention.ms", "took", took, "delete.retention.ms", retention)
	}
}

func (p *Pass) unnoticed() time.Duration { return unnoticed + 2*p.cfg.MaxWait }

// retention returns how long the topic keeps tombstones. If known is false, no broker has responded.
func (p *Pass) retention(ctx context.Context) (d time.Duration, known bool) {
	b := &p.behind
	b.mu.Lock()
	d, at := b.retention, b.retentionAt
	b.mu.Unlock()
	if !at.IsZero() && time.Since(at) < configLasts {
		return d, true
	}
	ctx, cancel := context.WithTimeout(ctx, p.cfg.Client.Config().RequestTimeout) // less would close a slow connection
	defer cancel()
	values, err := configs.OfTopic(ctx, p.cfg.Client, p.cfg.Topic, "cleanup.policy", "delete.retention.ms")
	if err != nil && (ctx.Err() != nil || client.Retriable(err)) {
		if at.IsZero() {
			d = defaultRetention
		}
		return d, false
	}
	d = defaultRetention
	if ms, err := strconv.ParseInt(values["delete.retention.ms"], 10, 64); err == nil {
		d = time.Duration(min(ms, forever.Milliseconds())) * time.Millisecond
		if ms < 0 { // Redpanda's "never"
			d = forever
		}
	}
	if policy, ok := values["cleanup.policy"]; ok && !strings.Contains(policy, "compact") {
		d = forever
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.retention, b.retentionAt = d, time.Now()
	return d, true
}
