package fakebroker_test

import (
	"bytes"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// series matches a line of Prometheus' text format, with its name and labels.
var series = regexp.MustCompile(`^([a-zA-Z_][a-zA-Z0-9_]*(?:\{(?:[a-zA-Z_][a-zA-Z0-9_]*="(?:[^"\\\n]|\\["\\n])*",?)+\})?) (\S+)$`)

// metricsOf reads the page as Prometheus does: by series, which may come once.
func metricsOf(t *testing.T, k *fakebroker.Cluster) map[string]string {
	var page bytes.Buffer
	require.NoError(t, k.WriteMetrics(t.Context(), &page))
	all := make(map[string]string)
	for line := range strings.Lines(page.String()) {
		if strings.HasPrefix(line, "# ") {
			continue
		}
		m := series.FindStringSubmatch(strings.TrimSuffix(line, "\n"))
		require.NotNil(t, m, line)
		require.Empty(t, all[m[1]], "%s comes twice", m[1])
		all[m[1]] = m[2]
	}
	return all
}

func TestMetricsForPrometheus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 2))
		c, err := client.New(client.Cluster(k), client.ClientID(`the "shop"`))
		require.NoError(t, err)
		defer c.Close()
		require.NoError(t, admin.New(c).SetClientMetrics(t.Context(), admin.ClientMetrics{Name: "all", Metrics: []string{"*"}, Interval: time.Second}))
		p, err := producer.New(c)
		require.NoError(t, err)
		for range 3 {
			_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("book")}.To(1))
			require.NoError(t, err)
		}
		r, err := consumer.New(c, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		_, err = r.Poll(t.Context(), 2)
		require.NoError(t, err)
		require.NoError(t, r.Commit(t.Context()))
		time.Sleep(10 * time.Second)

		all := metricsOf(t, k)
		for name, value := range map[string]string{
			`kafka_brokers`:                          "1",
			`kafka_topic_partitions{topic="orders"}`: "2",
			`kafka_topic_partition_current_offset{topic="orders",partition="1"}`:            "3",
			`kafka_log_log_logendoffset{topic="orders",partition="0",broker="1"}`:           "0",
			`kafka_consumergroup_members{consumergroup="billing"}`:                          "1",
			`kafka_consumergroup_lag{consumergroup="billing",topic="orders",partition="1"}`: "1",
			`kafka_consumergroup_lag_sum{consumergroup="billing",topic="orders"}`:           "1",
			`kafka_server_replicamanager_underreplicatedpartitions{broker="1"}`:             "0",
			`kafka_controller_kafkacontroller_activecontrollercount{broker="1"}`:            "1",
			`kafka_controller_kafkacontroller_offlinepartitionscount`:                       "0",
			`kafka_server_raft_metrics_current_state_info{state="leader",broker="1"}`:       "1",
			`kafka_network_requestmetrics_totaltimems_count{request="Produce",broker="1"}`:  "3",
		} {
			require.Equal(t, value, all[name], name)
		}
		const traffic, orders = "kafka_server_brokertopicmetrics_", `_total{topic="orders",broker="1"}`
		size := all[`kafka_log_log_size{topic="orders",partition="1",broker="1"}`]
		for name, value := range map[string]string{"messagesin": "3", "bytesin": size, "bytesout": size, "failedproducerequests": "0"} {
			require.Equal(t, value, all[traffic+name+orders], name)
		}
		require.Equal(t, "500", all[`kafka_network_requestmetrics_totaltimems{request="Fetch",broker="1",quantile="0.99"}`], "fetch.max.wait.ms")
		sent := `kafka_client_producer_record_send_total{client_id="the \"shop\"",client_instance_id="` + c.InstanceID().String() + `",group_id="billing"}`
		require.Equal(t, "3", all[sent], sent)

		require.NoError(t, k.Stop(t.Context()))
		require.ErrorIs(t, k.WriteMetrics(t.Context(), new(bytes.Buffer)), fakebroker.ErrStopped)
	})
}

func TestLagOfPartitionsThatTheCoordinatorDoesNotHave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(2), fakebroker.TopicWith(fakebroker.TopicSpec{Name: "orders", Partitions: 2, Replicas: 1}))
		c, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer c.Close()
		p, err := producer.New(c)
		require.NoError(t, err)
		r, err := consumer.New(c, consumer.Group("billing"), consumer.Assign("orders", 0, 1), consumer.From(consumer.Earliest)) // it commits where it starts
		require.NoError(t, err)
		for i := range int32(2) {
			_, err = p.Send(t.Context(), producer.Record{Topic: "orders"}.To(i))
			require.NoError(t, err)
			require.NoError(t, r.CommitOffsets(t.Context(), map[consumer.TopicPartition]consumer.Offset{{Topic: "orders", Partition: i}: consumer.OffsetAt(0)}))
		}
		require.Equal(t, "2", metricsOf(t, k)[`kafka_consumergroup_lag_sum{consumergroup="billing",topic="orders"}`])
	})
}

// Brokers share the page: each series comes once, and the cluster's numbers from the active controller.
func TestMetricsOfSeveralBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 3))
		all := metricsOf(t, k)
		require.Equal(t, "3", all["kafka_brokers"])
		require.Contains(t, all, `kafka_topic_partition_leader{topic="orders",partition="2"}`)
		states := make(map[string]int)
		for name := range all {
			if state, ok := strings.CutPrefix(name, "kafka_server_raft_metrics_current_state_info{state="); ok {
				states[state[1:strings.Index(state, ",")-1]]++
			}
		}
		require.Equal(t, map[string]int{"leader": 1, "follower": 2}, states)
	})
}
