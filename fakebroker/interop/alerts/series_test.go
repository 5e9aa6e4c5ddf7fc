//go:build explore

package alerts

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/promkafka"
)

// recording has what a Prometheus would have scraped from the processes of one job. It is safe for concurrent use.
type recording struct {
	rules string // only the metrics that they name are kept

	mu      sync.Mutex
	targets map[int]*prometheus.Registry
	series  map[string][]string // in promtool's notation, with one value for each scrape
	scrapes int
	failure string
}

func newRecording(rules string) *recording {
	return &recording{rules: rules, targets: map[int]*prometheus.Registry{}, series: map[string][]string{}}
}

// scrape records the metrics of a process as the values with that index.
func (r *recording) scrape(index, process int, cl *client.Client) {
	families, err := r.target(process, cl).Gather() // it may block, and a wait for a mutex would stop virtual time
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.failure = err.Error()
	}

	r.scrapes = max(r.scrapes, index+1)
	for _, f := range families {
		if !strings.Contains(r.rules, f.GetName()) {
			continue
		}
		for _, m := range f.Metric {
			name := fmt.Sprintf(`%s{job="shop",instance="%d"`, f.GetName(), process)
			for _, l := range m.Label {
				if l.GetValue() != "" {
					name += fmt.Sprintf(",%s=%q", l.GetName(), l.GetValue())
				}
			}
			name += "}"
			value := fmt.Sprintf("%.3f", m.GetGauge().GetValue()+m.GetCounter().GetValue())
			r.series[name] = append(padded(r.series[name], index), value)
		}
	}
}

func (r *recording) target(process int, cl *client.Client) *prometheus.Registry {
	r.mu.Lock()
	metrics := r.targets[process]
	r.mu.Unlock()
	if metrics != nil {
		return metrics
	}

	metrics = prometheus.NewRegistry()
	metrics.MustRegister(promkafka.NewCollector(cl))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.targets[process] = metrics
	return metrics
}

// padded fills the scrapes that lacked a series. Prometheus marks a series as stale at the first of them.
func padded(values []string, length int) []string {
	if 0 < len(values) && len(values) < length {
		values = append(values, "stale")
	}
	return append(values, slices.Repeat([]string{"_"}, length-len(values))...)
}

// input returns the input_series of a test of promtool.
func (r *recording) input() (all []object) {
	for name, values := range r.series {
		all = append(all, object{"series": name, "values": strings.Join(padded(values, r.scrapes), " ")})
	}
	return all
}

// object is a part of a file for Prometheus, which reads JSON as YAML.
type object = map[string]any
