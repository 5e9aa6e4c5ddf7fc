package replicas

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/quota"
)

// A side is the end of replication that is throttled. Its name is the prefix of the configs.
type side int

const (
	leading side = iota
	following
)

var sides = [...]string{leading: "leader", following: "follower"}

// A throttle limits how fast replicas catch up, so that a reassignment leaves bandwidth for clients (KIP-73). The topic
// config SIDE.replication.throttled.replicas names the replicas, and the broker config SIDE.replication.throttled.rate
// limits their sum. In-sync replicas count against the rate, but are never delayed.
type throttle struct {
	m    *Manager
	side side

	mu    sync.Mutex
	meter quota.Replication
}

func newThrottle(m *Manager, s side) *throttle {
	c := m.meta.Config()
	return &throttle{m: m, side: s, meter: quota.Replication{Windows: quota.Windows{Samples: int(c.Int("replication.quota.window.num")),
		Size: time.Duration(c.Int("replication.quota.window.size.seconds")) * time.Second}}}
}

// everyPartition stands for "*" among throttled partitions.
const everyPartition = -1

// throttledHere returns, for each side, the partitions that a topic's configs throttle on this broker.
func (m *Manager) throttledHere(overrides map[string]string) (partitions [len(sides)][]int32) {
	for s, name := range sides {
		for _, replica := range config.SplitList(overrides[name+".replication.throttled.replicas"]) {
			partition, broker, _ := strings.Cut(replica, ":")
			if n, err := strconv.ParseInt(partition, 10, 32); err == nil && broker == m.meta.NodeName() {
				partitions[s] = append(partitions[s], int32(n))
			} else if replica == "*" {
				partitions[s] = append(partitions[s], everyPartition)
			}
		}
	}
	return partitions
}

func (h *throttle) covers(t *Topic, partition int32) bool {
	if t == nil {
		return false
	}
	named := t.config.Load().throttled[h.side]
	return slices.Contains(named, partition) || slices.Contains(named, everyPartition)
}

// holds reports whether a partition is throttled and the rate is exceeded now.
func (h *throttle) holds(t *Topic, partition int32) bool {
	if !h.covers(t, partition) {
		return false
	}
	limit := h.m.rate(sides[h.side] + ".replication.throttled.rate")
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.meter.Exceeded(time.Now(), limit)
}

// count counts replicated bytes against the rate, if the partition is throttled.
func (h *throttle) count(t *Topic, partition int32, bytes int) {
	if h.covers(t, partition) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.meter.Record(time.Now(), bytes)
	}
}

// rate returns a dynamic rate config in bytes per second, or +Inf if it is not set. Package config has no entry for
// these configs.
func (m *Manager) rate(name string) float64 {
	if text, _ := m.meta.Config().Text(name); text != nil {
		if n, err := strconv.ParseInt(strings.TrimSpace(*text), 10, 64); err == nil && n >= 0 {
			return float64(n)
		}
	}
	return math.Inf(1)
}

// LeaderThrottled reports whether a partition is throttled here and leader.replication.throttled.rate is exceeded.
func (m *Manager) LeaderThrottled(p *Partition) bool {
	return m.replication.sent.holds(p.Topic, p.Index)
}

// CountReplicated counts bytes that were sent to a follower against leader.replication.throttled.rate.
func (m *Manager) CountReplicated(p *Partition, bytes int) {
	m.replication.sent.count(p.Topic, p.Index, bytes)
}
