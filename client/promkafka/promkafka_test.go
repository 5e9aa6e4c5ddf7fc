package promkafka_test

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/promkafka"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
	"github.com/ottla-kafka/ottla/producer"
)

func connect(t *testing.T, k *fakebroker.Cluster, opts ...client.Option) *client.Client {
	cl, err := client.New(append(opts, client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))...)
	require.NoError(t, err)
	t.Cleanup(func() { cl.Close() })
	return cl
}

// work sends three records. One group reads one of them, and another group two.
func work(t *testing.T, cl *client.Client) {
	p, err := producer.New(cl)
	require.NoError(t, err)
	for range 3 {
		_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("book")})
		require.NoError(t, err)
	}
	for i, group := range []string{"billing", "odd \"\\\n"} {
		c, err := consumer.New(cl, consumer.Group(group), consumer.Topics("orders"), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		_, err = c.Poll(t.Context(), i+1)
		require.NoError(t, err)
		require.NoError(t, c.Commit(t.Context()))
	}
	time.Sleep(10 * time.Second)
}

func lint(t *testing.T, page io.Reader) {
	problems, err := promlint.New(page).Lint()
	require.NoError(t, err)
	require.Empty(t, problems)
}

func TestMetricsOfClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		requests, metrics := promkafka.NewRequests(), prometheus.NewPedanticRegistry()
		cl := connect(t, k, client.ClientID("shop"), client.Observe(requests))
		metrics.MustRegister(requests, promkafka.NewCollector(cl), promkafka.NewCollector(connect(t, k, client.ClientID("idle"))))
		work(t, cl)
		seam.MeterOf(cl).TasksFrom(func() []seam.StreamTask {
			return []seam.StreamTask{{Application: "sums", Task: 7, Restoring: 1, Lag: 2, Dropped: 3, Rows: 4, Bytes: 5,
				OutOfOrder: 6}}
		})
		require.NoError(t, k.Stop(t.Context()))
		time.Sleep(time.Second)
		families, err := metrics.Gather()
		require.NoError(t, err)
		var page bytes.Buffer
		for _, f := range families {
			_, err := expfmt.MetricFamilyToText(&page, f)
			require.NoError(t, err)
		}
		for _, line := range []string{
			`produce_records_total{client_id="shop"} 3`, `produce_records_total{client_id="idle"} 0`, `fetch_records_total{client_id="shop"} 3`,
			`consumer_lag{client_id="shop",group="billing",partition="0",topic="orders"} 2`, `commit_duration_seconds_count{client_id="shop"} 2`,
			`broker_request_duration_seconds_count{node_id="1",request="Produce"} 3`, `broker_request_errors_total{node_id="1",request="Produce"} 0`,
		} {
			require.Contains(t, page.String(), "\nkafka_client_"+line+"\n")
		}
		for i, name := range []string{"restore_lag", "lag", "dropped_records_total", "state_rows", "state_bytes",
			"out_of_order_records_total"} {
			require.Contains(t, page.String(), fmt.Sprintf(`_stream_%s{application="sums",client_id="shop",task="7"} %d`, name, i+1))
		}
		require.Regexp(t, `consumer_lag{client_id="shop",group="odd[^}]+} 1\n`, page.String())
		require.Regexp(t, `consumer_lag_seconds{client_id="shop",group="billing",partition="0",topic="orders"} [1-9]`, page.String())
		require.Regexp(t, `broker_connect_errors_total{node_id="1"} [1-9]`, page.String())
		lint(t, &page)
	})
}

// charted are names and labels that dashboards for Apache Kafka use: those of the JMX exporter and of kafka_exporter. Brokers share a
// page here, so their own figures have the label broker, too.
const charted = `
	kafka_server_brokertopicmetrics_messagesin_total{topic,broker} kafka_server_brokertopicmetrics_bytesin_total{topic,broker}
	kafka_server_brokertopicmetrics_bytesout_total{topic,broker} kafka_server_brokertopicmetrics_failedproducerequests_total{topic,broker}
	kafka_server_replicamanager_underreplicatedpartitions{broker} kafka_server_replicamanager_leadercount{broker}
	kafka_server_replicamanager_partitioncount{broker} kafka_network_requestmetrics_totaltimems{request,broker}
	kafka_controller_kafkacontroller_activecontrollercount{broker} kafka_server_raft_metrics_current_state_info{state,broker}
	kafka_log_log_size{topic,partition,broker} kafka_brokers{} kafka_broker_info{id,address} kafka_topic_partitions{topic}
	kafka_topic_partition_current_offset{topic,partition} kafka_topic_partition_oldest_offset{topic,partition}
	kafka_topic_partition_in_sync_replica{topic,partition} kafka_topic_partition_leader{topic,partition}
	kafka_topic_partition_leader_is_preferred{topic,partition} kafka_topic_partition_replicas{topic,partition}
	kafka_topic_partition_under_replicated_partition{topic,partition} kafka_consumergroup_members{consumergroup}
	kafka_consumergroup_current_offset{consumergroup,topic,partition} kafka_consumergroup_lag{consumergroup,topic,partition}
	kafka_consumergroup_lag_sum{consumergroup,topic}`

// The broker and the registry write their metrics page without a library. This module has Prometheus's parser and
// linter to validate it.
func TestMetricsOfClusterAndRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
		cl := connect(t, k)
		require.NoError(t, admin.New(cl).SetClientMetrics(t.Context(), admin.ClientMetrics{Name: "all", Metrics: []string{"*"}, Interval: time.Second}))
		r, err := registry.New(t.Context(), cl)
		require.NoError(t, err)
		defer r.Close()
		for _, kind := range []string{"int", "long", "string"} {
			r.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("POST", "/subjects/:.blue:s/versions", strings.NewReader(`{"schema":"\"`+kind+`\""}`)))
		}
		work(t, connect(t, k))
		var page bytes.Buffer
		require.NoError(t, k.WriteMetrics(t.Context(), &page))
		require.NoError(t, r.WriteMetrics(&page))
		for _, line := range []string{`subjects 1`, `versions{schema_type="AVRO"} 2`, `requests_total{code="200"} 2`, `requests_total{code="409"} 1`} {
			require.Contains(t, page.String(), "\nkafka_schema_registry_"+line+"\n")
		}
		parser := expfmt.NewTextParser(model.LegacyValidation)
		families, err := parser.TextToMetricFamilies(bytes.NewReader(page.Bytes()))
		require.NoError(t, err)
		require.Contains(t, families, "kafka_client_producer_record_send_total")
		var names []string
		for name, f := range families {
			var labels []string
			for _, l := range f.Metric[0].Label {
				labels = append(labels, l.GetName())
			}
			names = append(names, fmt.Sprintf("%s{%s}", name, strings.Join(labels, ",")))
		}
		require.Subset(t, names, strings.Fields(charted))
		lint(t, &page)
	})
}
