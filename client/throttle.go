package client

import (
	"maps"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/wire"
)

// throttleNews is the time without a throttle after which the next one is logged at once. One that lasts is a wait.
const throttleNews = 10 * time.Minute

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
	mu   sync.Mutex
	sums map[string]time.Duration
}

func (t *throttles) add(quota string, d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.sums == nil {
		t.sums = map[string]time.Duration{}
	}
	t.sums[quota] += d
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
	l.c.traffic.throttles.add(e.Quota, d)

	l.mu.Lock()
	news := now.Sub(l.trouble.throttled.until) > throttleNews
	l.trouble.throttled.extend(now, now.Add(d), l.retryGap())
	l.trouble.quotaKey = k
	l.mu.Unlock()
	if news {
		l.c.waits.warn("kafka: "+errThrottled.Error(), "likely_quota", e.Quota, "broker", e.Broker, "request", k,
			"wait", d, "client.id", l.c.cfg.ClientID, "hint", causeHints["quota"])
	}

	for _, o := range l.c.cfg.Observers {
		o.Throttled(e)
	}
}
