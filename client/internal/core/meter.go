package core

import (
	"maps"
	"math"
	"math/bits"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Meter has the counters that producers and consumers update for client.Metrics. It is safe for concurrent use.
type Meter struct {
	SentRecords, SentBytes, SendErrors, SendRetries atomic.Int64
	FetchedRecords, FetchedBytes, FetchErrors       atomic.Int64
	RecordRetries, DeadLetters                      atomic.Int64
	Buffered                                        atomic.Int64 // gauge, bytes
	BlockedNanos                                    atomic.Int64
	SendLatency, FetchLatency                       Latency
	RequestRetries                                  atomic.Int64
	Commits, CommitErrors                           atomic.Int64
	CommitLatency                                   Latency

	RebalanceTime Latency // Rebalanced adds to it

	rebalancesMu sync.Mutex
	rebalances   [60]rebalanceMinute

	lag      Sources[Lag]
	tasks    Sources[StreamTask]
	problems Sources[string]
	liveness Sources[error]

	topicsMu sync.RWMutex
	topics   map[[2]string]*TopicMeter // by topic and group

	labelsMu sync.Mutex
	labels   map[string]string // "" if Describe got different values
}

// Describe sets a label, such as group_id, on the metrics that are pushed to the cluster. The metrics cover the whole
// client, so a label that gets different values is left out.
func (m *Meter) Describe(key, value string) {
	m.labelsMu.Lock()
	defer m.labelsMu.Unlock()
	if m.labels == nil {
		m.labels = make(map[string]string)
	}
	if old, ok := m.labels[key]; ok && old != value {
		value = ""
	}
	m.labels[key] = value
}

// Labels calls f for each label that has a single value, in the order of the keys.
func (m *Meter) Labels(f func(key, value string)) {
	m.labelsMu.Lock()
	all := maps.Clone(m.labels)
	m.labelsMu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(all)) {
		if all[key] != "" {
			f(key, all[key])
		}
	}
}

// Lag is client.PartitionLag.
type Lag struct {
	Topic     string
	Partition int32
	Lag       int64
	Group     string
	Age       time.Duration

	SetAside    int64
	SetAsideAge time.Duration
}

// StreamTask is client.StreamTask.
type StreamTask struct {
	Application string
	Task        int32
	Restoring   int64
	Lag         int64
	Dropped     int64
	Rows        int64
	Bytes       int64
	OutOfOrder  int64
}

// rebalanceMinute counts the rebalances of one minute of an hour.
type rebalanceMinute struct{ minute, count int64 } // minute since 1970

// Rebalanced counts a rebalance that ended now.
func (m *Meter) Rebalanced(took time.Duration) {
	m.RebalanceTime.Add(took)
	minute := time.Now().Unix() / 60
	m.rebalancesMu.Lock()
	defer m.rebalancesMu.Unlock()
	slot := &m.rebalances[minute%60]
	if slot.minute != minute {
		*slot = rebalanceMinute{minute: minute}
	}
	slot.count++
}

// LastHour returns the number of rebalances in the last 60 minutes.
func (m *Meter) LastHour() (n int64) {
	minute := time.Now().Unix() / 60
	m.rebalancesMu.Lock()
	defer m.rebalancesMu.Unlock()
	for _, slot := range m.rebalances {
		if slot.minute > minute-60 {
			n += slot.count
		}
	}
	return n
}

// LagFrom registers a consumer's lag function for client.Metrics, until stop is called.
func (m *Meter) LagFrom(lag func() []Lag) (stop func()) { return AddSource(&m.lag, lag) }

// Lags returns the lag of all consumers, oldest consumer first. It holds no lock while it calls them.
func (m *Meter) Lags() []Lag { return Collect(&m.lag) }

// TasksFrom registers a function that lists the tasks of a stream application for client.Metrics, until stop is called.
func (m *Meter) TasksFrom(tasks func() []StreamTask) (stop func()) { return AddSource(&m.tasks, tasks) }

// Tasks returns the results of all functions from TasksFrom.
func (m *Meter) Tasks() []StreamTask { return Collect(&m.tasks) }

// ProblemsFrom registers a function that reports problems for client.Health, until stop is called.
func (m *Meter) ProblemsFrom(problems func() []string) (stop func()) {
	return AddSource(&m.problems, problems)
}

// Problems returns the results of all functions from ProblemsFrom.
func (m *Meter) Problems() []string { return Collect(&m.problems) }

// LivenessOf returns the functions that say why a restart of the program may help.
func LivenessOf(m *Meter) *Sources[error] { return &m.liveness }

// Sources is a set of functions whose results are concatenated. It has no methods, because Go would compile them
// again in each package that names a Client.
type Sources[T any] struct {
	mu   sync.Mutex
	list []*func() []T
}

// AddSource adds f to s, until stop is called.
func AddSource[T any](s *Sources[T], f func() []T) (stop func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = append(s.list, &f)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.list = slices.DeleteFunc(s.list, func(x *func() []T) bool { return x == &f })
	}
}

// Collect calls the functions of s, without its lock.
func Collect[T any](s *Sources[T]) (all []T) {
	s.mu.Lock()
	list := slices.Clone(s.list)
	s.mu.Unlock()
	for _, f := range list {
		all = append(all, (*f)()...)
	}
	return all
}

// LatencyStats sums up a Latency. It is client.LatencyStats.
type LatencyStats struct {
	Count         int64
	Sum, Mean     time.Duration
	P50, P99, Max time.Duration
}

// Latency counts durations in buckets that grow by an eighth of a power of two. It is safe for concurrent use
// and allocates nothing.
type Latency struct {
	count, sum, max atomic.Int64
	buckets         [latencyBuckets]atomic.Int64

	Peak Peak
}

// Peak is the longest duration since the last Take.
type Peak struct{ longest atomic.Int64 }

// Add records a duration.
func (p *Peak) Add(d time.Duration) { raise(&p.longest, int64(d)) }

// Take returns the longest duration and resets it. Only telemetry may call it.
func (p *Peak) Take() time.Duration { return time.Duration(p.longest.Swap(0)) }

// Buckets cover 1 µs to about an hour: 8 for each of 32 powers of two.
const latencyBuckets = 32 * 8

// Add counts one duration.
func (l *Latency) Add(d time.Duration) {
	l.count.Add(1)
	l.sum.Add(int64(d))
	raise(&l.max, int64(d))
	l.Peak.Add(d)
	l.buckets[latencyBucket(d)].Add(1)
}

func raise(max *atomic.Int64, to int64) {
	for old := max.Load(); to > old && !max.CompareAndSwap(old, to); old = max.Load() {
	}
}

// Sum returns how many durations there were, and how long they took together.
func (l *Latency) Sum() (count int64, sum time.Duration) {
	return l.count.Load(), time.Duration(l.sum.Load())
}

func latencyBucket(d time.Duration) int {
	us := uint64(max(d/time.Microsecond, 1))
	power := bits.Len64(us) - 1
	var eighth uint64
	if power >= 3 {
		eighth = us >> (power - 3) & 7
	} else {
		eighth = us << (3 - power) & 7
	}
	return min(power*8+int(eighth), latencyBuckets-1)
}

// latencyOf is the middle of a bucket.
func latencyOf(bucket int) time.Duration {
	low := math.Ldexp(1+float64(bucket%8)/8, bucket/8)
	return time.Duration(low * (1 + 1.0/16) * float64(time.Microsecond))
}

// Stats returns the count, mean and quantiles.
func (l *Latency) Stats() LatencyStats {
	s := LatencyStats{Count: l.count.Load(), Max: time.Duration(l.max.Load())}
	if s.Count == 0 {
		return s
	}
	s.Sum = time.Duration(l.sum.Load())
	s.Mean = s.Sum / time.Duration(s.Count)
	s.P50, s.P99 = min(l.quantile(0.50), s.Max), min(l.quantile(0.99), s.Max)
	return s
}

func (l *Latency) quantile(q float64) time.Duration {
	var total int64
	for i := range l.buckets {
		total += l.buckets[i].Load()
	}
	want, seen := int64(math.Ceil(q*float64(total))), int64(0)
	for i := range l.buckets {
		seen += l.buckets[i].Load()
		if seen >= want {
			return latencyOf(i)
		}
	}
	return time.Duration(l.max.Load())
}
