package client

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/message"
)

// Health is the state of a client. Use the field Waits for alerts. For readiness and liveness probes, call
// [Client.Ready] and [Client.Live].
type Health struct {
	OK          bool          // true if a broker has responded and Problems is empty; if false, see Err and Problems
	ClusterID   string        // empty until the first metadata arrives
	Brokers     int           // number of brokers in the metadata
	Connected   []int32       // ids of brokers with at least one connection, sorted
	Connections int           // open connections, over all brokers and purposes
	MetadataAge time.Duration // zero until the first metadata arrives
	LastError   string        // error of the latest metadata request; empty if it succeeded
	Buffered    int64         // bytes held by producers
	BudgetUsed  int64         // bytes of Config.MemoryBudget that are in use
	TotalLag    int64         // total lag of the partitions being consumed
	RoundTrip   time.Duration // round-trip time of the request that Client.Health sent
	Err         error         // error of the request that Client.Health sent
	Problems    []string      // stale metadata, or why a consumer or a stream task cannot read; see consumer.Health
	Waits       []Wait        // work that is making no progress, oldest first
}

// Health sends a request to one broker and returns the state of the client. It stops waiting for the response when ctx
// is done. Errors are reported in the fields of the result.
func (c *Client) Health(ctx context.Context) Health {
	began := time.Now()
	req := message.NewMetadataRequest()
	req.Topics = []message.MetadataRequestTopic{} // empty means no topics; nil would mean all
	_, err := c.Request(ctx, AnyBroker().Versions(1, 0), req)
	now := time.Now()
	h := Health{RoundTrip: now.Sub(began), Err: err}
	for _, l := range c.allLinks() {
		if up, _ := l.connected(); up {
			h.Connections++
			if id := l.id(); id >= 0 { // skip bootstrap servers whose id is not known
				h.Connected = append(h.Connected, id)
			}
		}
	}
	slices.Sort(h.Connected)
	h.Connected = slices.Compact(h.Connected)
	top := c.Topology()
	h.ClusterID, h.Brokers = top.ClusterID, len(top.Brokers)
	c.meta.mu.Lock()
	h.MetadataAge = c.meta.refresh.Age(now)
	if c.meta.lastErr != nil {
		h.LastError = c.meta.lastErr.Error()
	}
	c.meta.mu.Unlock()
	m := c.Metrics()
	h.Buffered, h.BudgetUsed = m.BufferedBytes, m.BudgetUsed
	for _, p := range m.Lag {
		h.TotalLag += p.Lag
	}
	h.Problems = c.meter.Problems()
	h.Waits = m.Waits

	// APITimeout allows for a refresh that is in progress.
	if h.MetadataAge >= c.cfg.MetadataMaxAge+c.cfg.APITimeout {
		h.Problems = append(h.Problems, fmt.Sprintf("the metadata has not been refreshed for %s, and metadata.max.age.ms is %s",
			h.MetadataAge.Round(time.Second), c.cfg.MetadataMaxAge))
	}

	// The request may have waited behind others, or at a broker that is silent. A bootstrap server takes no records.
	responds := err == nil || slices.ContainsFunc(c.allLinks(), func(l *link) bool { return l.id() >= 0 && l.servedSince(began) })
	h.OK = responds && len(h.Problems) == 0
	return h
}
