package fakebroker

import (
	"context"
	"errors"
	"io"

	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
	"github.com/ottla-kafka/ottla/fakebroker/internal/prometheus"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
)

// WriteMetrics writes all metrics of the cluster as text for Prometheus: requests and how long they took, partitions, groups with
// their lag, the controller, and what clients have pushed. "ottla serve --metrics HOST:PORT" serves this text at /metrics. The
// names are those of Apache Kafka's JMX exporter and of kafka_exporter.
func (k *Cluster) WriteMetrics(ctx context.Context, w io.Writer) error {
	if err := k.checkCall(ctx); err != nil {
		return err
	}
	var page prometheus.Page
	if _, err := k.running(); errors.Is(err, errNoBroker) {
		k.brokers[0].reportController(&page)
	} else if err != nil {
		return err
	}
	h := k.journal.counted()
	page.Gauge("kafka_controller_kafkacontroller_newactivecontrollerscount", "Elections of an active controller.", float64(h.ControllerElections))
	page.Counter("kafka_controller_controllerstats_leaderelections_total", "Elections of another leader of a partition.", float64(h.LeaderElections))
	page.Counter("kafka_server_replicamanager_isrshrinks_total", "Replicas that have fallen out of sync.", float64(h.ISRShrinks))
	page.Counter("kafka_server_replicamanager_isrexpands_total", "Replicas that have come in sync.", float64(h.ISRExpansions))
	var all []*server.Broker
	eachServer(k, nil, func(b *server.Broker) { all = append(all, b) })
	for _, b := range all {
		b.Report(ctx, &page, all)
	}
	_, err := page.WriteTo(w)
	return err
}

// reportController adds the metrics of a node that is only a controller.
func (b *broker) reportController(page *prometheus.Page) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if n := reveal[node.Node](b.node); n != nil && n.Metadata() != nil {
		server.ReportQuorum(page, b.id, n.Metadata().Quorum(), n.Metadata().Image())
	}
}
