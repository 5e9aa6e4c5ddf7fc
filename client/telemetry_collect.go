package client

import (
	"slices"
	"strconv"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/otlp"
)

// pushedTotals has the values of all counters at a push, so that the next push can compute deltas and rates.
type pushedTotals struct {
	began, at time.Time
	sums      map[string]float64 // by name and labels
}

// pushBuilder collects the points of one push.
type pushBuilder struct {
	wants  func(name string) bool
	delta  bool
	before *pushedTotals
	totals pushedTotals
	used   []used
	points []otlp.Point
}

// collect reads the metrics that the cluster subscribes to. They have the Java client's names where it measures the
// same.
func (t *telemetry) collect(now time.Time) *pushBuilder {
	e := &pushBuilder{wants: t.machine.Wants, delta: t.machine.Subscription().DeltaTemporality, before: &t.totals,
		totals: pushedTotals{began: t.totals.began, at: now, sums: make(map[string]float64)}}
	c, m := t.c, t.c.Metrics()
	for _, u := range c.usages.list() {
		e.used = append(e.used, u.take())
	}
	e.gauge("org.apache.kafka.app.info.start.time.ms", float64(t.totals.began.UnixMilli()))
	sends, reads := c.roles.kinds()
	if sends {
		e.producer(c, &m, now)
	}
	if reads {
		e.consumer(c, &m)
	}
	if !sends && !reads {
		e.connections(c, "org.apache.kafka.admin.client.", core.Metadata, core.Produce, core.Fetch, core.Group, core.Transactions)
	}
	t.own.add(e)
	return e
}

func (e *pushBuilder) producer(c *Client, m *Metrics, now time.Time) {
	const p = "org.apache.kafka.producer."
	e.connections(c, p, core.Metadata, core.Produce, core.Transactions)
	e.meter(p+"record.send", float64(m.SentRecords))
	e.meter(p+"record.error", float64(m.SendErrors))
	e.latency(p+"request.latency", &c.meter.SendLatency)
	e.sum(p+"bufferpool.wait.time.ns.total", float64(m.Blocked))
	if at := c.Topology().At; !at.IsZero() {
		e.gauge(p+"metadata.age", now.Sub(at).Seconds())
	}
}

func (e *pushBuilder) consumer(c *Client, m *Metrics) {
	const p = "org.apache.kafka.consumer."
	e.connections(c, p, core.Metadata, core.Fetch, core.Group)
	e.meter(p+"fetch.manager.records.consumed", float64(m.FetchedRecords))
	e.meter(p+"fetch.manager.fetch", float64(m.FetchLatency.Count))
	e.latency(p+"fetch.manager.fetch.latency", &c.meter.FetchLatency)
	e.meter(p+"coordinator.commit", float64(m.Commits))
	e.latency(p+"coordinator.commit.latency", &c.meter.CommitLatency)
	e.sum(p+"coordinator.rebalance.total", float64(m.Rebalances))
	e.gauge(p+"coordinator.rebalance.rate.per.hour", float64(m.RebalancesLastHour))
	_, rebalancing := c.meter.RebalanceTime.Sum()
	e.sum(p+"coordinator.rebalance.latency.total", milliseconds(rebalancing))
	e.latency(p+"coordinator.rebalance.latency", &c.meter.RebalanceTime)
	most := int64(-1)
	for _, l := range m.Lag {
		most = max(most, l.Lag)
		e.gauge(p+"fetch.manager.records.lag", float64(l.Lag), otlp.Label{Key: "topic", Value: l.Topic},
			otlp.Label{Key: "partition", Value: strconv.Itoa(int(l.Partition))})
	}
	if most >= 0 {
		e.gauge(p+"fetch.manager.records.lag.max", float64(most))
	}
}

// connections adds the connection metrics of the given purposes. Java has separate clients for producing and consuming,
// so each kind reports its own purposes. Both include the metadata connections.
func (e *pushBuilder) connections(c *Client, prefix string, purposes ...core.Purpose) {
	of := func(p core.Purpose) bool { return slices.Contains(purposes, p.Base()) }
	up := 0
	for _, l := range c.allLinks() {
		if connected, _ := l.connected(); connected && of(l.purpose) {
			up++
		}
	}
	e.gauge(prefix+"connection.count", float64(up))
	var all used
	var nodes []used // by broker, as e.used is
	for _, u := range e.used {
		if !of(u.purpose) {
			continue
		}
		if n := len(nodes); n == 0 || nodes[n-1].broker != u.broker {
			nodes = append(nodes, used{broker: u.broker})
		}
		nodes[len(nodes)-1].add(&u)
		all.add(&u)
	}
	e.meter(prefix+"connection.creation", all.connections)
	e.traffic(prefix, &all)
	for i := range nodes {
		e.traffic(prefix+"node.", &nodes[i], otlp.Label{Key: "node_id", Value: "node-" + strconv.Itoa(int(nodes[i].broker))})
	}
}

func (e *pushBuilder) traffic(prefix string, n *used, labels ...otlp.Label) {
	e.meter(prefix+"request", n.requests, labels...)
	e.meter(prefix+"response", n.responses, labels...)
	e.meter(prefix+"outgoing.byte", n.bytesOut, labels...)
	e.meter(prefix+"incoming.byte", n.bytesIn, labels...)
	if len(labels) > 0 {
		e.average(prefix+"request.latency", n.responses, n.waited, n.longest, labels...)
	}
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

func (e *pushBuilder) gauge(name string, v float64, labels ...otlp.Label) {
	if e.wants(name) {
		e.points = append(e.points, otlp.Point{Name: name, Labels: labels, Value: v})
	}
}

// since records the value of a counter, and returns its increase since the last push.
func (e *pushBuilder) since(name string, v float64, labels []otlp.Label) float64 {
	for _, l := range labels {
		name += "\x00" + l.Key + "=" + l.Value
	}
	e.totals.sums[name] = v
	return v - e.before.sums[name]
}

func (e *pushBuilder) sum(name string, v float64, labels ...otlp.Label) {
	added := e.since(name, v, labels)
	if e.delta {
		v = added
	}
	if e.wants(name) {
		e.points = append(e.points, otlp.Point{Name: name, Labels: labels, Value: v, Sum: true})
	}
}

// meter adds a counter (name.total) and its rate per second since the last push (name.rate).
func (e *pushBuilder) meter(name string, v float64, labels ...otlp.Label) {
	added := e.since(name+".total", v, labels)
	e.sum(name+".total", v, labels...)
	if took := e.totals.at.Sub(e.before.at).Seconds(); took > 0 {
		e.gauge(name+".rate", added/took, labels...)
	}
}

// latency adds the mean and the maximum since the last push, in milliseconds.
func (e *pushBuilder) latency(name string, l *core.Latency) {
	count, total := l.Sum()
	e.average(name, float64(count), milliseconds(total), milliseconds(l.Peak.Take()))
}

func (e *pushBuilder) average(name string, count, total, longest float64, labels ...otlp.Label) {
	count, total = e.since(name+"/count", count, labels), e.since(name+"/time", total, labels)
	if count > 0 {
		e.gauge(name+".avg", total/count, labels...)
		e.gauge(name+".max", longest, labels...)
	}
}
