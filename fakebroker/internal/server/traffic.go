package server

import (
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/prometheus"
)

// traffic counts what clients have written to a topic at this broker, and fetched from it.
type traffic struct{ recordsIn, bytesIn, bytesOut, refused atomic.Int64 }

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
