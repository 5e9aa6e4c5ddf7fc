package registry

import (
	"io"
	"strconv"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/prometheus"
)

// responseCounts counts responses by their HTTP status.
type responseCounts [600]atomic.Int64

// WriteMetrics writes the registry's metrics in Prometheus's text format: subjects, versions by schema type, and
// requests by HTTP status. Status 409 counts schemas that were refused as incompatible. GET /metrics has the same text.
func (r *Registry) WriteMetrics(w io.Writer) error {
	subjects := 0
	deleted := 0
	versions := map[string]int{}
	for _, name := range r.catalog.Subjects(allContexts) {
		alive := 0
		for _, e := range r.catalog.Versions(name) {
			if e.Deleted {
				deleted++
			} else {
				alive = 1
				versions[e.Type]++
			}
		}
		subjects += alive
	}
	const name = "kafka_schema_registry_"
	var p prometheus.Page
	p.Gauge(name+"subjects", "Subjects that are not deleted, in all contexts.", float64(subjects))
	p.Gauge(name+"deleted_versions", "Versions that are deleted, but not permanently.", float64(deleted))
	for _, format := range []string{"AVRO", "JSON", "PROTOBUF"} {
		p.Gauge(name+"versions", "Versions that are not deleted.", float64(versions[format]), "schema_type", format)
	}
	for status := range r.responseCounts {
		if n := r.responseCounts[status].Load(); n > 0 || status == 200 || status == 409 {
			p.Counter(name+"requests_total", "Requests, by the HTTP status of the response.", float64(n), "code", strconv.Itoa(status))
		}
	}
	_, err := p.WriteTo(w)
	return err
}
