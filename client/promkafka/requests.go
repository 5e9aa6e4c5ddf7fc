package promkafka

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ottla-kafka/ottla/client"
)

// Requests measures the traffic with each broker. It is a client.Observer and a prometheus.Collector. Several clients may share one.
//
// The label node_id is the id of the broker, or "seed" before the client knows it. The label request is a name such as Produce.
type Requests struct {
	client.NopObserver
	duration                                       *prometheus.HistogramVec
	connects, connectErrors, errors, written, read *prometheus.CounterVec
}

// NewRequests returns a Requests. Pass it to client.Observe, and register it.
func NewRequests() *Requests {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: prefix + "broker_" + name + "_total", Help: help}, labels)
	}
	return &Requests{
		duration: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: prefix + "broker_request_duration_seconds",
			Help: "Time from a request to its response.", Buckets: prometheus.ExponentialBuckets(0.001, 2, 15)}, []string{"node_id", "request"}),
		connects:      counter("connects", "Attempts to connect.", "node_id"),
		connectErrors: counter("connect_errors", "Failed attempts to connect.", "node_id"),
		errors:        counter("request_errors", "Requests without a response.", "node_id", "request"),
		written:       counter("write_bytes", "Bytes of requests.", "node_id", "request"),
		read:          counter("read_bytes", "Bytes of responses.", "node_id", "request"),
	}
}

func node(id int32) string {
	if id < 0 {
		return "seed"
	}
	return strconv.Itoa(int(id))
}

// Connected implements client.Observer.
func (r *Requests) Connected(e client.ConnectEvent) {
	r.connects.WithLabelValues(node(e.Broker)).Inc()
	if failed := r.connectErrors.WithLabelValues(node(e.Broker)); e.Err != nil { // it starts at 0, so that a rate shows the first failure
		failed.Inc()
	}
}

// Requested implements client.Observer.
func (r *Requests) Requested(e client.RequestEvent) {
	labels := []string{node(e.Broker), e.Key.String()}
	r.written.WithLabelValues(labels...).Add(float64(e.RequestBytes))
	if failed := r.errors.WithLabelValues(labels...); e.Err != nil {
		failed.Inc()
	} else if e.ResponseBytes > 0 {
		r.read.WithLabelValues(labels...).Add(float64(e.ResponseBytes))
		r.duration.WithLabelValues(labels...).Observe(e.Latency.Seconds())
	}
}

func (r *Requests) all() []prometheus.Collector {
	return []prometheus.Collector{r.duration, r.connects, r.connectErrors, r.errors, r.written, r.read}
}

// Describe implements prometheus.Collector.
func (r *Requests) Describe(out chan<- *prometheus.Desc) {
	for _, c := range r.all() {
		c.Describe(out)
	}
}

// Collect implements prometheus.Collector.
func (r *Requests) Collect(out chan<- prometheus.Metric) {
	for _, c := range r.all() {
		c.Collect(out)
	}
}
