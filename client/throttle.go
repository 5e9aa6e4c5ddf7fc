package client

import (
	"maps"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/wire"
)

// throttleWarningInterval is the shortest time between two warnings about one quota.
const throttleWarningInterval = 10 * time.Minute

// quotaOf returns the quota that most likely throttled a request. Responses do not name the quota, and
// request_percentage applies to all APIs.
func quotaOf(k wire.Key) string {
	switch k {
	case wire.KeyProduce:
		return "producer_byte_rate"
	case wire.KeyFetch, wire.KeyShareFetch:
		return "consumer_byte_rate"
	case wire.KeyCreateTopics, wire.KeyCreatePartitions, wire.KeyDeleteTopics:
		return "controller_mutation_rate"
	}
	return "request_percentage"
}

// throttles sums up throttle times by quota.
type throttles struct {
	mu     sync.Mutex
	sums   map[string]time.Duration
	warned map[string]wait.Every
}

// add counts a throttle time, and reports whether a warning is due.
func (t *throttles) add(now time.Time, quota string, d time.Duration) (warn bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sums == nil {
		t.sums, t.warned = map[string]time.Duration{}, map[string]wait.Every{}
	}
	t.sums[quota] += d
	every := t.warned[quota]
	warn = every.Due(now, throttleWarningInterval)
	t.warned[quota] = every
	return warn
}

func (t *throttles) snapshot() (total time.Duration, byQuota map[string]time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, d := range t.sums {
		total += d
	}
	return total, maps.Clone(t.sums)
}

// throttled mutes the link and reports the throttle.
func (l *link) throttled(now time.Time, k wire.Key, d time.Duration) {
	l.mute(now, d)
	l.reportThrottle(now, k, d)
}

// reportThrottle logs a throttle and notifies the observers. It is also used for old versions, where the broker has
// delayed the response instead.
func (l *link) reportThrottle(now time.Time, k wire.Key, d time.Duration) {
	e := ThrottleEvent{Broker: l.id(), Purpose: l.label, Key: k, Quota: quotaOf(k), Duration: d}
	if l.c.traffic.throttles.add(now, e.Quota, d) {
		l.c.log.Warn("kafka: a broker slows this client down, because it is over a quota", "broker", e.Broker, "request", k, "likely_quota", e.Quota,
			"wait", d, "client.id", l.c.cfg.ClientID, "hint", "'ottla quotas list' shows the limits")
	}
	for _, o := range l.c.cfg.Observers {
		o.Throttled(e)
	}
}
