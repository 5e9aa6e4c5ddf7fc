package promkafka

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ottla-kafka/ottla/client"
)

func (c *collector) setAside() *prometheus.Desc {
	return c.desc("topic_set_aside_records", "Unfinished records that SetAside keeps in memory, while there are any.",
		"group", "topic")
}

func (c *collector) setAsideAge() *prometheus.Desc {
	return c.desc("topic_set_aside_seconds",
		"How long a consumer has known of the oldest record that is set aside. The lag in seconds leaves those out.",
		"group", "topic")
}

// collectSetAside gives no series to a program without the option.
func (c *collector) collectSetAside(out chan<- prometheus.Metric, lags []client.PartitionLag) {
	records, oldest := map[subject]int64{}, ages{}
	for _, l := range lags {
		if l.SetAside > 0 {
			s := oldest.add(subject{group: label(l.Group), topic: l.Topic}, l.SetAsideAge)
			records[s] += l.SetAside
		}
	}

	count, seconds := c.setAside(), c.setAsideAge()
	for s, age := range oldest {
		out <- prometheus.MustNewConstMetric(count, prometheus.GaugeValue, float64(records[s]), s.group, s.topic)
		out <- prometheus.MustNewConstMetric(seconds, prometheus.GaugeValue, age.Seconds(), s.group, s.topic)
	}
}
