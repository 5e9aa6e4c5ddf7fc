package promkafka

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ottla-kafka/ottla/client"
)

// taskMetric is a metric that each task of a stream application has.
type taskMetric struct {
	name, help string
	kind       prometheus.ValueType
	of         func(client.StreamTask) int64
}

var taskMetrics = []taskMetric{
	{"stream_lag", "Offsets of inputs and repartition topics that a task has not processed.",
		prometheus.GaugeValue, func(t client.StreamTask) int64 { return t.Lag }},
	{"stream_restore_lag", "Offsets of changelogs that a task must read before it runs. 0 while it runs.",
		prometheus.GaugeValue, func(t client.StreamTask) int64 { return t.Restoring }},
	{"stream_dropped_records_total", "Records that came late, had no key, or failed.",
		prometheus.CounterValue, func(t client.StreamTask) int64 { return t.Dropped }},
	{"stream_out_of_order_records_total", "Records whose results may be wrong, or differ in a replay.",
		prometheus.CounterValue, func(t client.StreamTask) int64 { return t.OutOfOrder }},
	{"stream_state_rows", "Rows of a task's state, timers included.",
		prometheus.GaugeValue, func(t client.StreamTask) int64 { return t.Rows }},
	{"stream_state_bytes", "Bytes of the keys and values of a task's state.",
		prometheus.GaugeValue, func(t client.StreamTask) int64 { return t.Bytes }},
}

func (c *collector) task(m taskMetric) *prometheus.Desc {
	return c.desc(m.name, m.help, "application", "task")
}

func (c *collector) collectTasks(out chan<- prometheus.Metric, tasks []client.StreamTask) {
	for _, m := range taskMetrics {
		desc := c.task(m)
		for _, t := range tasks {
			out <- prometheus.MustNewConstMetric(desc, m.kind, float64(m.of(t)), t.Application, strconv.Itoa(int(t.Task)))
		}
	}
}
