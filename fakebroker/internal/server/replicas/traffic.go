package replicas

import (
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/prometheus"
)

// traffic counts what clients have written to a topic and fetched from it on this broker.
type traffic struct{ recordsIn, bytesIn, bytesOut, refused atomic.Int64 }

// CountAppended counts a batch that a producer has written.
func (t *Topic) CountAppended(records, bytes int64) {
	t.traffic.recordsIn.Add(records)
	t.traffic.bytesIn.Add(bytes)
}

// CountRejected counts a batch that was not written.
func (t *Topic) CountRejected() { t.traffic.refused.Add(1) }

// CountFetched counts bytes that were sent to a consumer.
func (t *Topic) CountFetched(bytes int64) { t.traffic.bytesOut.Add(bytes) }

// ReportTraffic adds the counters of each topic to a page.
func (m *Manager) ReportTraffic(p *prometheus.Page) {
	const name = "kafka_server_brokertopicmetrics_"
	for known := range m.meta.Image().Topics() {
		if t := m.Topic(known.Name); t != nil {
			labels := []string{"topic", t.Name, "broker", m.meta.NodeName()}
			p.Counter(name+"messagesin_total", "Records that producers have written.",
				float64(t.traffic.recordsIn.Load()), labels...)
			p.Counter(name+"bytesin_total", "Bytes that producers have written.", float64(t.traffic.bytesIn.Load()),
				labels...)
			p.Counter(name+"bytesout_total", "Bytes that consumers have fetched, without share groups.",
				float64(t.traffic.bytesOut.Load()), labels...)
			p.Counter(name+"failedproducerequests_total", "Batches that were refused.",
				float64(t.traffic.refused.Load()), labels...)
		}
	}
}
