package admin

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ClientMetrics is a subscription (KIP-714): it says which metrics some clients push to the cluster, and how often. It is a row of
// DescribeClientMetrics.
type ClientMetrics struct {
	Name     string
	Metrics  []string      // prefixes of names, such as org.apache.kafka.producer.; "*" is every metric
	Interval time.Duration // from one push to the next, 100 ms to an hour; zero means the default, 5 minutes
	// Match selects the clients; nil means all. Each value is a regular expression that must match in full. The keys
	// are client_id, client_instance_id, client_software_name, client_software_version, client_source_address and
	// client_source_port.
	Match map[string]string
	Err   error
}

func clientMetrics(name string) Resource { return Resource{Type: ClientMetricsResource, Name: name} }

// DescribeClientMetrics returns subscriptions by name, or all of them if you name none. One that does not exist has no Metrics. It
// needs brokers from 3.7 on.
func (a *Admin) DescribeClientMetrics(ctx context.Context, names ...string) ([]ClientMetrics, error) {
	if len(names) == 0 {
		all, err := a.ListConfigResources(ctx, ClientMetricsResource)
		if err != nil || len(all) == 0 {
			return nil, err
		}
		for _, r := range all {
			names = append(names, r.Name)
		}
		slices.Sort(names)
	}
	var resources []Resource
	for _, n := range names {
		resources = append(resources, clientMetrics(n))
	}
	found, err := a.DescribeConfigs(ctx, resources...)
	rows := make([]ClientMetrics, 0, len(found))
	for _, r := range found {
		row := ClientMetrics{Name: r.Resource.Name, Err: r.Err}
		metrics, _ := r.Get("metrics")
		row.Metrics = listed(metrics)
		interval, _ := r.Get("interval.ms")
		ms, _ := strconv.Atoi(interval)
		row.Interval = time.Duration(ms) * time.Millisecond
		match, _ := r.Get("match")
		for _, m := range listed(match) {
			if row.Match == nil {
				row.Match = make(map[string]string)
			}
			key, expr, _ := strings.Cut(m, "=")
			row.Match[strings.TrimSpace(key)] = strings.TrimSpace(expr)
		}
		rows = append(rows, row)
	}
	return rows, err
}

func listed(text string) (all []string) {
	for _, part := range strings.Split(text, ",") {
		part = strings.TrimSpace(part)
		if part != "" {
			all = append(all, part)
		}
	}
	return all
}

// SetClientMetrics creates a subscription, or replaces it. It needs brokers from 3.7 on.
func (a *Admin) SetClientMetrics(ctx context.Context, s ClientMetrics) error {
	r, match := clientMetrics(s.Name), make([]string, 0, len(s.Match))
	for _, key := range slices.Sorted(maps.Keys(s.Match)) {
		if strings.Contains(s.Match[key], ",") {
			return errors.New("admin: client metrics " + strconv.Quote(s.Name) + ": the expression for " + key +
				" has a comma, which Kafka takes for the end: use a dot for it")
		}
		match = append(match, key+"="+s.Match[key])
	}
	set := func(name, value string) ConfigChange {
		if value == "" {
			return ConfigChange{Resource: r, Op: DeleteConfig, Name: name}
		}
		return ConfigChange{Resource: r, Name: name, Value: value}
	}
	interval := ""
	if s.Interval != 0 {
		interval = strconv.FormatInt(s.Interval.Milliseconds(), 10)
	}
	_, err := a.AlterConfigs(ctx, set("metrics", strings.Join(s.Metrics, ",")), set("interval.ms", interval), set("match", strings.Join(match, ",")))
	return err
}

// DeleteClientMetrics deletes subscriptions. Clients that push nothing else stop within one interval. It needs brokers from 3.7 on.
func (a *Admin) DeleteClientMetrics(ctx context.Context, names ...string) ([]AlteredConfigs, error) {
	var changes []ConfigChange
	for _, name := range unique(names) {
		for _, key := range []string{"interval.ms", "match", "metrics"} {
			changes = append(changes, ConfigChange{Resource: clientMetrics(name), Op: DeleteConfig, Name: key})
		}
	}
	return a.AlterConfigs(ctx, changes...)
}
