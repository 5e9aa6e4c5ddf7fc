package request

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/prometheus"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire"
)

// Metrics counts requests and their times for each API. Any goroutine may read it.
type Metrics struct {
	apis [wire.Keys]apiMetrics

	since             time.Time
	handling, sending atomic.Int64 // in ns, including the requests of other nodes

	waiters atomic.Int64
	changed wait.Signal // notified at each request while there are waiters
}

// apiMetrics are the sums of one API's requests; times in nanoseconds.
type apiMetrics struct {
	requests, requestBytes, responseBytes                  atomic.Int64
	queue, local, remote, throttle, responseQueue, sending atomic.Int64
	// responded counts requests, plus those whose response is being written.
	responded atomic.Int64
	recent    recentTimes
	slowest   atomic.Int64
}

// APIMetrics sums the requests of one API. The times are those of Kafka's request metrics: RequestQueueTimeMs,
// LocalTimeMs, RemoteTimeMs, ThrottleTimeMs, ResponseQueueTimeMs and ResponseSendTimeMs.
type APIMetrics struct {
	Key                         wire.Key
	Requests                    int64
	RequestBytes, ResponseBytes int64
	Queue                       time.Duration // waiting for a handler
	Local                       time.Duration // in the handler
	Remote                      time.Duration // waiting for other requests, replicas, the controller
	Throttle                    time.Duration // held back by quotas
	ResponseQueue               time.Duration // response ready, but not yet picked up by the connection
	Send                        time.Duration // encoding and writing
	Slowest                     time.Duration // the longest time from a request's last byte to its response's last byte
}

func (m *Metrics) record(k wire.Key, t *network.Timing) {
	if k < 0 || int(k) >= len(m.apis) {
		return
	}
	a := &m.apis[k]
	n := a.requests.Add(1)
	a.requestBytes.Add(int64(t.RequestBytes))
	a.responseBytes.Add(int64(t.ResponseBytes))
	for _, part := range [...]struct {
		sum *atomic.Int64
		d   time.Duration
	}{{&a.queue, t.Queue}, {&a.local, t.Local}, {&a.remote, t.Remote}, {&a.throttle, t.Throttle},
		{&a.responseQueue, t.Response}, {&a.sending, t.Send}} {
		if part.d > 0 {
			part.sum.Add(int64(part.d))
		}
	}
	total := int64(t.Queue + t.Local + t.Remote + t.Throttle + t.Response + t.Send)
	a.recent.add(n-1, total)
	for old := a.slowest.Load(); total > old && !a.slowest.CompareAndSwap(old, total); old = a.slowest.Load() {
	}
	if m.waiters.Load() > 0 {
		m.changed.Notify()
	}
}

// Await waits until n requests of an API have been completed.
func (m *Metrics) Await(ctx context.Context, k wire.Key, n int64) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	m.waiters.Add(1)
	defer m.waiters.Add(-1)
	for {
		changed := m.changed.Next()
		have := m.API(k).Requests
		if have >= n {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("%d of %d %s requests got a response: %w", have, n, k, context.Cause(ctx))
		}
	}
}

// Responded returns the number of responses of an API. Unlike API, it always includes a response that a client has
// already received.
func (m *Metrics) Responded(k wire.Key) int64 {
	if k < 0 || int(k) >= len(m.apis) {
		return 0
	}
	return m.apis[k].responded.Load()
}

// API returns the sums of one API.
func (m *Metrics) API(k wire.Key) APIMetrics {
	if k < 0 || int(k) >= len(m.apis) {
		return APIMetrics{Key: k}
	}
	a := &m.apis[k]
	return APIMetrics{
		Key:           k,
		Requests:      a.requests.Load(),
		RequestBytes:  a.requestBytes.Load(),
		ResponseBytes: a.responseBytes.Load(),
		Queue:         time.Duration(a.queue.Load()),
		Local:         time.Duration(a.local.Load()),
		Remote:        time.Duration(a.remote.Load()),
		Throttle:      time.Duration(a.throttle.Load()),
		ResponseQueue: time.Duration(a.responseQueue.Load()),
		Send:          time.Duration(a.sending.Load()),
		Slowest:       time.Duration(a.slowest.Load()),
	}
}

// All returns the APIs that had requests, by key.
func (m *Metrics) All() []APIMetrics {
	var all []APIMetrics
	for k := range m.apis {
		if a := m.API(wire.Key(k)); a.Requests > 0 {
			all = append(all, a)
		}
	}
	return all
}

// recentTimes keeps the durations of an API's last requests, for quantiles. It allocates at the first request.
type recentTimes struct {
	ring atomic.Pointer[[recent]atomic.Int64]
}

const recent = 256

// add stores the duration of request number n, counted from 0.
func (r *recentTimes) add(n, nanos int64) {
	if r.ring.Load() == nil {
		r.ring.CompareAndSwap(nil, new([recent]atomic.Int64))
	}
	r.ring.Load()[n%recent].Store(nanos)
}

// sorted returns the stored durations in milliseconds, sorted. requests is the total number of requests.
func (r *recentTimes) sorted(requests int64) (all []float64) {
	if ring := r.ring.Load(); ring != nil {
		for i := range min(requests, recent) {
			all = append(all, inMilliseconds(time.Duration(ring[i].Load())))
		}
	}
	slices.Sort(all)
	return all
}

// ReportRequests adds the times and sizes of the requests of each API to a page.
func (srv *Server) ReportRequests(p *prometheus.Page) {
	const name = "kafka_network_requestmetrics_"
	for _, m := range srv.metrics.All() {
		total := time.Duration(0)
		labels := []string{"request", m.Key.String(), "broker", srv.meta.NodeName()}
		for _, phase := range []struct {
			name, help string
			took       time.Duration
		}{
			{"requestqueuetimems", "Time that requests have waited for a free handler.", m.Queue},
			{"localtimems", "Time that requests have spent in their handler.", m.Local},
			{"remotetimems", "Time that requests have waited for more data, replicas or the controller.", m.Remote},
			{"throttletimems", "Time by which quotas have delayed requests.", m.Throttle},
			{"responsequeuetimems", "Time that responses have waited for their connection.", m.ResponseQueue},
			{"responsesendtimems", "Time that responses have taken to be encoded and written.", m.Send},
		} {
			p.Summary(name+phase.name, phase.help, m.Requests, inMilliseconds(phase.took), labels...)
			total += phase.took
		}
		p.Summary(name+"totaltimems",
			"Time from the last byte of a request to the last byte of its response. Quantiles are of the last 256.",
			m.Requests, inMilliseconds(total), labels...)
		p.Quantiles(name+"totaltimems", srv.metrics.apis[m.Key].recent.sorted(m.Requests), labels...)
		p.Gauge(name+"totaltimems_max", "The longest time of one request since the broker started.",
			inMilliseconds(m.Slowest), labels...)
		p.Summary(name+"requestbytes", "Size of requests.", m.Requests, float64(m.RequestBytes), labels...)
		p.Summary(name+"responsebytes", "Size of responses.", m.Requests, float64(m.ResponseBytes), labels...)
	}
}

// Busy returns the time since the start, and how much time all handlers and all writers of responses have worked since.
func (m *Metrics) Busy() (uptime, handling, sending time.Duration) {
	return time.Since(m.since), time.Duration(m.handling.Load()), time.Duration(m.sending.Load())
}

func inMilliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
