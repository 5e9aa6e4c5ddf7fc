package server

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/prometheus"
)

// traffic counts what clients have written to a topic at this broker, and fetched from it.
type traffic struct{ recordsIn, bytesIn, bytesOut, refused atomic.Int64 }

// count adds the answer to the traffic of its topics, unless it is for a follower.
func (f *fetch) count() {
	if f.replica >= 0 || f.bytes == 0 {
		return
	}
	for i := range f.ctx.parts {
		if fp := &f.ctx.parts[i]; fp.result.size > 0 {
			fp.p.topic.traffic.bytesOut.Add(int64(fp.result.size))
		}
	}
}

func (b *Broker) reportTraffic(p *prometheus.Page) {
	const name = "kafka_server_brokertopicmetrics_"
	for known := range b.Image().Topics() {
		if t := b.table.named(known.Name); t != nil {
			labels := []string{"topic", t.name, "broker", b.nodeName()}
			p.Counter(name+"messagesin_total", "Records that producers have written.", float64(t.traffic.recordsIn.Load()), labels...)
			p.Counter(name+"bytesin_total", "Bytes that producers have written.", float64(t.traffic.bytesIn.Load()), labels...)
			p.Counter(name+"bytesout_total", "Bytes that consumers have fetched, without share groups.", float64(t.traffic.bytesOut.Load()), labels...)
			p.Counter(name+"failedproducerequests_total", "Batches that were refused.", float64(t.traffic.refused.Load()), labels...)
		}
	}
}

// recentTimes keeps the times of the last requests of an API, for quantiles. An API without requests takes no memory.
type recentTimes struct {
	ring atomic.Pointer[[recent]atomic.Int64]
}

const recent = 256

// add notes the time of request number n, counted from 0.
func (r *recentTimes) add(n, nanos int64) {
	if r.ring.Load() == nil {
		r.ring.CompareAndSwap(nil, new([recent]atomic.Int64))
	}
	r.ring.Load()[n%recent].Store(nanos)
}

// sorted returns the times in milliseconds, after so many requests.
func (r *recentTimes) sorted(requests int64) (all []float64) {
	if ring := r.ring.Load(); ring != nil {
		for i := range min(requests, recent) {
			all = append(all, milliseconds(time.Duration(ring[i].Load())))
		}
	}
	slices.Sort(all)
	return all
}
