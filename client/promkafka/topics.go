package promkafka

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ottla-kafka/ottla/client"
)

// topicMetric is a metric that each topic has, for its producers or for each of its groups.
type topicMetric struct {
	name, help string
	kind       prometheus.ValueType
	applies    func(client.TopicMetrics) bool
	of         func(client.TopicMetrics) int64
}

var topicMetrics = []topicMetric{
	{"produce_records_total", "Acknowledged records.",
		prometheus.CounterValue, written, func(t client.TopicMetrics) int64 { return t.SentRecords }},
	{"produce_bytes_total", "Bytes of acknowledged batches, compressed.",
		prometheus.CounterValue, written, func(t client.TopicMetrics) int64 { return t.SentBytes }},
	{"produce_errors_total", "Records that have failed, also because their caller gave up.",
		prometheus.CounterValue, written, func(t client.TopicMetrics) int64 { return t.SendErrors }},
	{"fetch_records_total", "Records that the program has got.",
		prometheus.CounterValue, read, func(t client.TopicMetrics) int64 { return t.FetchedRecords }},
	{"handler_retries_total", "Records that a handler has got again after an error.",
		prometheus.CounterValue, read, func(t client.TopicMetrics) int64 { return t.RecordRetries }},
	{"handler_refusals_total", "Calls that have returned Busy, once there are any.",
		prometheus.CounterValue, refused, func(t client.TopicMetrics) int64 { return t.RefusedCalls }},
	{"dead_letters_total", "Records of this topic that were written to a dead-letter topic.",
		prometheus.CounterValue, read, func(t client.TopicMetrics) int64 { return t.DeadLetters }},
	{"skipped_records_total", "Offsets that a group has passed unread, because retention had deleted its position.",
		prometheus.CounterValue, read, func(t client.TopicMetrics) int64 { return t.SkippedRecords }},
	{"assigned_partitions", "Partitions that are being read.",
		prometheus.GaugeValue, read, func(t client.TopicMetrics) int64 { return t.Assigned }},
}

// written and read leave out the series of a role that does not use the topic. Those of a role appear together, so
// that a rate shows the first failure.
func written(t client.TopicMetrics) bool { return t.SentRecords+t.SendErrors > 0 }

func read(t client.TopicMetrics) bool {
	return t.Group != "" || t.FetchedRecords+t.DeadLetters+t.Assigned > 0
}

// refused gives no series to a program that never returns consumer.Busy.
func refused(t client.TopicMetrics) bool { return t.RefusedCalls > 0 }

func (c *collector) topic(m topicMetric) *prometheus.Desc {
	return c.desc("topic_"+m.name, m.help, "group", "topic")
}

func (c *collector) handlerTime() *prometheus.Desc {
	return c.desc("topic_handler_duration_seconds", "Time of the calls by Run and RunBatches.", "group", "topic")
}

func (c *collector) collectTopics(out chan<- prometheus.Metric, topics []client.TopicMetrics) {
	for _, m := range topicMetrics {
		desc := c.topic(m)
		for _, t := range topics {
			if m.applies(t) {
				out <- prometheus.MustNewConstMetric(desc, m.kind, float64(m.of(t)), label(t.Group), label(t.Topic))
			}
		}
	}

	desc := c.handlerTime()
	for _, t := range topics {
		if read(t) {
			calls, seconds := uint64(t.HandlerCalls), t.HandlerTime.Seconds()
			out <- prometheus.MustNewConstSummary(desc, calls, seconds, nil, label(t.Group), label(t.Topic))
		}
	}
}
