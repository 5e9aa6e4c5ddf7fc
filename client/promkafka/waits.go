package promkafka

import (
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ottla-kafka/ottla/client"
)

// maxAges is the number of series of an age that name their topic and group, as in client.Metrics.Topics.
const maxAges = 500

// subject is what has an age. A lag has no role and no cause.
type subject struct{ role, cause, group, topic string }

// ages has the highest age of each subject. Package otelkafka has the same, since the two modules share no code.
type ages map[subject]time.Duration

// add returns the subject under which the age counts.
func (a ages) add(s subject, age time.Duration) subject {
	if _, known := a[s]; !known && len(a) >= maxAges {
		s.group, s.topic = "", "(other)"
	}
	a[s] = max(a[s], age)
	return s
}

// label quotes a name that Prometheus would refuse. A failed record may name any topic.
func label(name string) string {
	if utf8.ValidString(name) {
		return name
	}
	return strconv.Quote(name)
}

func (c *collector) wait() *prometheus.Desc {
	return c.desc("wait_seconds", `Age of the oldest work that does not move. The cause "chosen" is no fault.`,
		"role", "cause", "group", "topic")
}

func (c *collector) collectWaits(out chan<- prometheus.Metric, waits []client.Wait) {
	oldest := ages{}
	for _, w := range waits {
		oldest.add(subject{w.Role, w.Cause, label(w.Group), label(w.Topic)}, time.Since(w.Since))
	}

	desc := c.wait()
	for s, age := range oldest {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, age.Seconds(), s.role, s.cause, s.group, s.topic)
	}
}

func (c *collector) topicLag() *prometheus.Desc {
	return c.desc("topic_lag_seconds",
		"The highest consumer_lag_seconds, without partitions that are paused or wait for a retry's delay.", "group", "topic")
}

// collectTopicLag does what a query could not: wait_seconds has no partition, so one paused partition would hide the
// lag of the others.
func (c *collector) collectTopicLag(out chan<- prometheus.Metric, lags []client.PartitionLag, waits []client.Wait) {
	type partition struct {
		group, topic string
		index        int32
	}
	chosen := map[partition]bool{}
	for _, w := range waits {
		if w.Cause == "chosen" {
			chosen[partition{w.Group, w.Topic, w.Partition}] = true
		}
	}

	highest := ages{}
	for _, l := range lags {
		if chosen[partition{l.Group, l.Topic, l.Partition}] {
			l.Age = 0
		}
		highest.add(subject{group: label(l.Group), topic: l.Topic}, l.Age)
	}

	desc := c.topicLag()
	for s, age := range highest {
		out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, age.Seconds(), s.group, s.topic)
	}
}
