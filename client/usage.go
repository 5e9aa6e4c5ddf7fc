package client

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
)

// usage has the request counters of one broker and purpose, for telemetry.
type usage struct {
	broker                                 int32
	purpose                                core.Purpose
	connections                            atomic.Int64 // established so far
	requests, responses, bytesOut, bytesIn atomic.Int64
	waited                                 atomic.Int64 // for responses, in nanoseconds
	longest                                core.Peak
}

func (u *usage) count(r *core.Reply) {
	if !r.Written {
		return
	}
	u.requests.Add(1)
	u.bytesOut.Add(int64(r.Size))
	if r.Err == nil && r.Body != nil {
		u.responses.Add(1)
		u.bytesIn.Add(int64(len(r.Body)))
		u.waited.Add(int64(r.Latency))
		u.longest.Add(r.Latency)
	}
}

// used is a snapshot of a usage, or the sum of several. Times are in milliseconds.
type used struct {
	broker  int32
	purpose core.Purpose

	connections, requests, responses, bytesOut, bytesIn, waited, longest float64
}

// take returns a snapshot, and resets the maximum latency.
func (u *usage) take() used {
	return used{broker: u.broker, purpose: u.purpose, connections: float64(u.connections.Load()), requests: float64(u.requests.Load()),
		responses: float64(u.responses.Load()), bytesOut: float64(u.bytesOut.Load()), bytesIn: float64(u.bytesIn.Load()),
		waited: milliseconds(time.Duration(u.waited.Load())), longest: milliseconds(u.longest.Take())}
}

func (u *used) add(v *used) {
	u.connections += v.connections
	u.requests += v.requests
	u.responses += v.responses
	u.bytesOut += v.bytesOut
	u.bytesIn += v.bytesIn
	u.waited += v.waited
	u.longest = max(u.longest, v.longest)
}

// usages has a usage for each shared purpose and each broker that the client has ever used.
type usages struct {
	mu  sync.Mutex
	all map[linkKey]*usage
}

func (s *usages) of(broker int32, p core.Purpose) *usage {
	key := linkKey{broker, p.Base()}
	s.mu.Lock()
	defer s.mu.Unlock()
	u := s.all[key]
	if u == nil {
		if s.all == nil {
			s.all = make(map[linkKey]*usage)
		}
		u = &usage{broker: broker, purpose: key.purpose}
		s.all[key] = u
	}
	return u
}

// list returns them by broker and purpose.
func (s *usages) list() []*usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.all), func(a, b *usage) int {
		return cmp.Or(cmp.Compare(a.broker, b.broker), cmp.Compare(a.purpose, b.purpose))
	})
}
