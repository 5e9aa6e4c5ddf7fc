package server

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/prometheus"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/telemetry"
)

// Report adds this broker's metrics to a Prometheus page. The names are those of Kafka's JMX exporter, and of
// kafka_exporter for topics and groups.
//
// Brokers of one cluster may share a page. Only the active controller reports the cluster, only the leader a partition,
// and only the coordinator a group. All other metrics have the label broker. all are the brokers of this process, whose
// logs give the lag of groups.
func (b *Broker) Report(ctx context.Context, p *prometheus.Page, all []*Broker) {
	b.requests.ReportRequests(p)
	first := &b.opts.Listeners[0]
	p.Gauge("kafka_broker_info", "Address of a broker.", 1, "id", b.meta.NodeName(), "address",
		net.JoinHostPort(first.Host, strconv.Itoa(int(first.Port))))
	p.Gauge("kafka_server_socket_server_metrics_connection_count", "Open connections.", float64(b.Connections()),
		"broker", b.meta.NodeName())
	b.requests.ReportQuotas(p)
	b.replicas.ReportTraffic(p)
	b.reportReplicas(p)
	ReportQuorum(p, b.opts.NodeID, b.driver.Quorum(), b.Image())
	b.reportLoad(ctx, p)
	b.reportGroups(ctx, p, all)
	b.reportClients(p, time.Now())
	written, lost := b.shareFetch.DeadLetters()
	const letters = "kafka_server_sharegroupmetrics_deadletters_"
	p.Counter(letters+"written_total", "Dead letters of share groups.", float64(written), "broker", b.meta.NodeName())
	p.Counter(letters+"lost_total", "Dead letters that could not be written.", float64(lost), "broker",
		b.meta.NodeName())
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// reportReplicas adds the metrics of this broker's partitions.
func (b *Broker) reportReplicas(p *prometheus.Page) {
	id := b.opts.NodeID
	hosted := 0
	leads := 0
	under := 0
	for t := range b.Image().Topics() {
		for _, part := range t.Partitions {
			if !part.HasReplica(id) {
				continue
			}
			hosted++
			log, ok := b.Log(t.Name, part.ID)
			labels := []string{"topic", t.Name, "partition", strconv.Itoa(int(part.ID))}
			if ok {
				start, _, high, end := log.Offsets()
				own := append(slices.Clone(labels), "broker", b.meta.NodeName())
				p.Gauge("kafka_log_log_size", "Bytes of a replica.", float64(log.Size()), own...)
				p.Gauge("kafka_log_log_logstartoffset", "First offset of a replica.", float64(start), own...)
				p.Gauge("kafka_log_log_logendoffset", "Offset of the next record of a replica.", float64(end), own...)
				if part.Leader == id {
					p.Gauge("kafka_topic_partition_current_offset", "Consumers can read the records below it.",
						float64(high), labels...)
					p.Gauge("kafka_topic_partition_oldest_offset", "Offset of the oldest record.", float64(start),
						labels...)
				}
			}
			if part.Leader != id {
				continue
			}
			leads++
			lacks := len(part.ISR) < len(part.Replicas)
			under += count(lacks)
			p.Gauge("kafka_topic_partition_leader", "Broker that leads the partition.", float64(id), labels...)
			p.Gauge("kafka_topic_partition_replicas", "Number of replicas.", float64(len(part.Replicas)), labels...)
			p.Gauge("kafka_topic_partition_in_sync_replica", "Number of replicas that have all records.",
				float64(len(part.ISR)), labels...)
			p.Gauge("kafka_topic_partition_leader_is_preferred", "1 if the leader is the first replica.",
				float64(count(part.Replicas[0] == id)), labels...)
			p.Gauge("kafka_topic_partition_under_replicated_partition", "1 if replicas are not in sync.",
				float64(count(lacks)), labels...)
		}
	}
	const name = "kafka_server_replicamanager_"
	p.Gauge(name+"partitioncount", "Replicas on this broker.", float64(hosted), "broker", b.meta.NodeName())
	p.Gauge(name+"leadercount", "Partitions that this broker leads.", float64(leads), "broker", b.meta.NodeName())
	p.Gauge(name+"underreplicatedpartitions", "Of them, those with replicas that are not in sync.", float64(under),
		"broker", b.meta.NodeName())
}

func count(yes bool) int {
	if yes {
		return 1
	}
	return 0
}

// ReportQuorum adds the state of a node's metadata log to a page. The active controller also adds the metrics of the
// cluster.
func ReportQuorum(p *prometheus.Page, id int32, q *raft.Node, img *image.Image) {
	own := []string{"broker", strconv.Itoa(int(id))}
	leader := q.Leader()
	active := leader.LeaderID == id
	state := "observer"
	switch {
	case active:
		state = "leader"
	case leader.LeaderID == raft.NoLeader:
		state = "unattached"
	case slices.ContainsFunc(q.Voters(), func(v raft.Voter) bool { return v.ID == id }):
		state = "follower"
	}
	const name = "kafka_server_raft_metrics_"
	p.Gauge(name+"current_state_info", "Part of this node in the metadata quorum.", 1,
		append([]string{"state", state}, own...)...)
	p.Gauge(name+"current_leader", "Active controller, -1 if there is none.", float64(leader.LeaderID), own...)
	p.Gauge(name+"current_epoch", "Epoch of the quorum.", float64(leader.Epoch), own...)
	p.Gauge(name+"high_watermark", "Offset below which the metadata is committed.", float64(q.HighWatermark()), own...)
	p.Gauge(name+"log_end_offset", "Offset of the next metadata record on this node.", float64(q.EndOffset()), own...)
	p.Gauge("kafka_controller_kafkacontroller_activecontrollercount", "1 at the active controller.",
		float64(count(active)), own...)
	if active {
		reportCluster(img, p)
	}
}

func reportCluster(img *image.Image, p *prometheus.Page) {
	alive := 0
	fenced := 0
	partitions := 0
	offline := 0
	for _, broker := range img.Brokers() {
		alive, fenced = alive+count(!broker.Fenced), fenced+count(broker.Fenced)
	}
	for t := range img.Topics() {
		p.Gauge("kafka_topic_partitions", "Number of partitions of a topic.", float64(len(t.Partitions)), "topic",
			t.Name)
		partitions += len(t.Partitions)
		for _, part := range t.Partitions {
			offline += count(part.Leader < 0)
		}
	}
	const name = "kafka_controller_kafkacontroller_"
	p.Gauge("kafka_brokers", "Brokers that take part.", float64(alive))
	p.Gauge(name+"activebrokercount", "Brokers that take part.", float64(alive))
	p.Gauge(name+"fencedbrokercount", "Registered brokers that do not take part.", float64(fenced))
	p.Gauge(name+"globaltopiccount", "Topics of the cluster.", float64(img.TopicCount()))
	p.Gauge(name+"globalpartitioncount", "Partitions of the cluster.", float64(partitions))
	p.Gauge(name+"offlinepartitionscount", "Partitions without a leader.", float64(offline))
}

// reportGroups adds the groups that this broker coordinates. It reports the lag of a partition only if a broker in all
// has a replica.
func (b *Broker) reportGroups(ctx context.Context, p *prometheus.Page, all []*Broker) {
	ids, err := b.Groups(ctx)
	if err != nil {
		return
	}
	for _, id := range ids {
		g, err := b.Group(ctx, id)
		if err != nil {
			return
		}
		p.Gauge("kafka_consumergroup_members", "Members of a group.", float64(len(g.Members)), "consumergroup", id)
		sums := make(map[string]int64)
		for _, o := range g.Offsets {
			labels := []string{"consumergroup", id, "topic", o.Topic, "partition", strconv.Itoa(int(o.Partition))}
			p.Gauge("kafka_consumergroup_current_offset", "Committed offset.", float64(o.Offset), labels...)
			if end := highWatermark(all, o.Topic, o.Partition); end >= 0 {
				lag := max(end-o.Offset, 0)
				sums[o.Topic] += lag
				p.Gauge("kafka_consumergroup_lag", "Records that the group has not committed.", float64(lag), labels...)
			}
		}
		for _, t := range slices.Sorted(maps.Keys(sums)) {
			p.Gauge("kafka_consumergroup_lag_sum", "Records of a topic that the group has not committed.",
				float64(sums[t]), "consumergroup", id, "topic", t)
		}
	}
}

// highWatermark returns the highest high watermark of a partition among the brokers, or -1 if none has a replica.
func highWatermark(all []*Broker, topic string, partition int32) int64 {
	end := int64(-1)
	for _, b := range all {
		if log, ok := b.Log(topic, partition); ok {
			end = max(end, log.HighWatermark())
		}
	}
	return end
}

// reportClients adds the metrics that clients have pushed recently. The prefix kafka_client_ separates them from the
// broker's own.
func (b *Broker) reportClients(p *prometheus.Page, now time.Time) {
	for _, c := range b.ClientMetrics() {
		if now.Sub(c.At) > max(3*c.Interval, 5*time.Minute) {
			continue
		}
		for _, n := range c.Numbers {
			labels := []string{"client_id", c.Who.ClientID, "client_instance_id", c.ID.String()}
			for _, key := range n.LabelNames() {
				key = cmp.Or(key, "_")
				if key != "client_id" && key != "client_instance_id" {
					labels = append(labels, key, n.Labels[key])
				}
			}
			name, value := prometheus.InSeconds("kafka_client_"+prometheus.Name(strings.TrimPrefix(n.Name,
				"org.apache.kafka.")), n.Value)
			if n.Kind == telemetry.Gauge {
				p.Gauge(name, "Pushed by clients.", value, labels...)
			} else {
				p.Counter(name, "Pushed by clients.", value, labels...)
			}
		}
	}
}
