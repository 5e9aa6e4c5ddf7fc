package promkafka

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ottla-kafka/ottla/client"
)

const prefix = "kafka_client_"

// NewCollector returns the metrics of a client. They have the label client_id: give several clients different ids.
func NewCollector(cl *client.Client) prometheus.Collector {
	return &collector{cl, prometheus.Labels{"client_id": cl.Config().ClientID}}
}

type collector struct {
	cl     *client.Client
	labels prometheus.Labels
}

func (c *collector) desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(prefix+name, help, labels, c.labels)
}

func (c *collector) lag() *prometheus.Desc {
	return c.desc("consumer_lag", "Offsets between a consumer and the end of a partition. With several consumers, the highest.", "group", "topic", "partition")
}

func (c *collector) lagAge() *prometheus.Desc {
	return c.desc("consumer_lag_seconds", "How long a consumer has known of the oldest record that is not done.", "group", "topic", "partition")
}

func (c *collector) Describe(out chan<- *prometheus.Desc) {
	out <- c.lag() // DescribeByCollect would miss the two lag metrics while there is no consumer
	out <- c.lagAge()
	for _, m := range taskMetrics {
		out <- c.task(m)
	}
	for _, m := range topicMetrics {
		out <- c.topic(m)
	}
	out <- c.handlerTime()
	out <- c.topicLag()
	out <- c.setAside()
	out <- c.setAsideAge()
	out <- c.wait()
	prometheus.DescribeByCollect(c, out)
}

func (c *collector) Collect(out chan<- prometheus.Metric) {
	m := c.cl.Metrics()
	counter := func(name string, v float64, help string) {
		out <- prometheus.MustNewConstMetric(c.desc(name+"_total", help), prometheus.CounterValue, v)
	}
	gauge := func(name string, v int64, help string) {
		out <- prometheus.MustNewConstMetric(c.desc(name, help), prometheus.GaugeValue, float64(v))
	}
	summary := func(name string, s client.LatencyStats, help string) { // quantiles since the start would hide what happens now
		out <- prometheus.MustNewConstSummary(c.desc(name+"_duration_seconds", help), uint64(s.Count), s.Sum.Seconds(), nil)
	}
	counter("produce_records", float64(m.SentRecords), "Acknowledged records.")
	counter("produce_bytes", float64(m.SentBytes), "Bytes of acknowledged batches, compressed.")
	counter("produce_errors", float64(m.SendErrors), "Records that have failed for good.")
	counter("produce_retries", float64(m.SendRetries), "Records that were sent again.")
	counter("produce_blocked_seconds", m.Blocked.Seconds(), "Time that senders have waited for space in the buffer.")
	summary("produce", m.SendLatency, "Time of produce requests.")
	gauge("buffered_produce_bytes", m.BufferedBytes, "Bytes that wait for their acknowledgement.")

	counter("fetch_records", float64(m.FetchedRecords), "Records that the program has got.")
	counter("fetch_bytes", float64(m.FetchedBytes), "Bytes of fetched batches, compressed.")
	counter("fetch_errors", float64(m.FetchErrors), "Errors of partitions in fetch requests.")
	summary("fetch", m.FetchLatency, "Time of fetch requests, with the wait for records.")
	counter("handler_retries", float64(m.RecordRetries), "Records that a handler has got again after an error.")
	counter("dead_letters", float64(m.DeadLetters), "Records that were written to a dead-letter topic.")
	summary("rebalance", m.RebalanceTime, "Time from the start of a rebalance to the assignment.")
	summary("commit", m.CommitLatency, "Time of successful commits, with retries.")
	counter("commit_errors", float64(m.CommitErrors), "Commits that have failed for good.")

	counter("requests", float64(m.Requests), "Requests of every kind.")
	counter("request_errors", float64(m.RequestErrors), "Requests without a response.")
	counter("request_retries", float64(m.RequestRetries), "Requests that were sent again.")
	counter("write_bytes", float64(m.BytesOut), "Bytes written to brokers.")
	counter("read_bytes", float64(m.BytesIn), "Bytes read from brokers.")
	counter("connects", float64(m.Dials), "Attempts to connect.")
	counter("connect_errors", float64(m.DialErrors), "Failed attempts to connect.")
	counter("metadata_updates", float64(m.MetadataUpdates), "Metadata responses.")
	counter("throttled_seconds", m.Throttled.Seconds(), "Time for which brokers have throttled the client.")
	gauge("connections", m.Connections, "Open connections.")
	gauge("memory_used_bytes", m.BudgetUsed, "Used part of the memory budget.")
	gauge("memory_limit_bytes", m.BudgetLimit, "The memory budget, 0 for none.")
	c.collectLag(out, m.Lag)
	c.collectTasks(out, m.StreamTasks)
	c.collectTopics(out, m.Topics)
	c.collectTopicLag(out, m.Lag, m.Waits)
	c.collectSetAside(out, m.Lag)
	c.collectWaits(out, m.Waits)
}

func (c *collector) collectLag(out chan<- prometheus.Metric, lags []client.PartitionLag) {
	highest := make(map[[3]string]client.PartitionLag)
	for _, l := range lags {
		labels := [3]string{l.Group, l.Topic, strconv.Itoa(int(l.Partition))}
		highest[labels] = client.PartitionLag{Lag: max(highest[labels].Lag, l.Lag), Age: max(highest[labels].Age, l.Age)}
	}
	offsets, seconds := c.lag(), c.lagAge()
	for labels, l := range highest {
		out <- prometheus.MustNewConstMetric(offsets, prometheus.GaugeValue, float64(l.Lag), labels[:]...)
		out <- prometheus.MustNewConstMetric(seconds, prometheus.GaugeValue, l.Age.Seconds(), labels[:]...)
	}
}
