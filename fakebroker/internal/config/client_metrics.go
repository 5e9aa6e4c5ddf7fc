package config

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// A Subscription says which metrics some clients are to push, and how often (KIP-714).
type Subscription struct {
	Metrics    []string                  // prefixes of names; "*" is every metric
	IntervalMs int32                     // from one push to the next
	Match      map[string]*regexp.Regexp // by selector, the pattern for its whole value; empty matches all clients
}

// The limits of the push interval, in milliseconds.
const (
	minMetricsIntervalMs = 100
	maxMetricsIntervalMs = 3_600_000
)

// MetricsSelectors are the attributes of a client that a subscription can match.
var MetricsSelectors = []string{"client_instance_id", "client_id", "client_software_name", "client_software_version",
	"client_source_address", "client_source_port"}

// CheckClientMetrics checks the overrides of a client metrics subscription. If bad is true, the error code is
// INVALID_REQUEST, and otherwise INVALID_CONFIG.
func CheckClientMetrics(overrides map[string]string) (bad bool, err error) {
	for _, name := range slices.Sorted(maps.Keys(overrides)) {
		if _, ok := ClientMetricsKeys().Lookup(name); !ok {
			return true, refusef("Unknown client metrics configuration: %s (%s)", name, suggestName(name, []string{"interval.ms", "match", "metrics"}))
		}
	}
	if err := checkAll(ClientMetricsKeys(), overrides); err != nil {
		return false, err
	}
	if text, ok := overrides["interval.ms"]; ok {
		if n := atoi(text); n < minMetricsIntervalMs || n > maxMetricsIntervalMs {
			return true, refusef("Invalid value %d for interval.ms, interval must be between %d and %d (1 hour)",
				n, minMetricsIntervalMs, maxMetricsIntervalMs)
		}
	}
	_, err = parseSelectors(overrides["match"])
	return false, err
}

// ParseSubscription reads configs that CheckClientMetrics has accepted. If it fails anyway, the subscription matches no
// client.
func ParseSubscription(overrides map[string]string) (Subscription, error) {
	s := Subscription{IntervalMs: 300_000, Metrics: SplitList(overrides["metrics"])}
	if text, ok := overrides["interval.ms"]; ok {
		s.IntervalMs = int32(atoi(text))
	}
	var err error
	s.Match, err = parseSelectors(overrides["match"])
	return s, err
}

// parseSelectors reads "client_id=app.*,client_software_name=ottla".
func parseSelectors(list string) (map[string]*regexp.Regexp, error) {
	all := make(map[string]*regexp.Regexp)
	for _, pattern := range SplitList(list) {
		illegal := func(why string) error {
			return refusef("Illegal client matching pattern: %s (%s)", pattern, why)
		}
		name, expr, ok := strings.Cut(pattern, "=")
		name, expr = strings.TrimSpace(name), strings.TrimSpace(expr)
		if !ok || expr == "" || strings.Contains(expr, "=") {
			return nil, illegal("a pattern is NAME=EXPRESSION, with one =")
		}
		if !slices.Contains(MetricsSelectors, name) {
			return nil, illegal(suggestName(name, MetricsSelectors))
		}
		re, err := CompileJavaWhole(expr)
		if err != nil {
			return nil, illegal(err.Error())
		}
		all[name] = re
	}
	return all, nil
}

// suggestName returns a hint with the nearest of names. If none is near, the hint lists them all.
func suggestName(name string, names []string) string {
	best, cost := "", len(name)/2+1
	for _, n := range names {
		if c := Distance(strings.ToLower(name), n, cost); c < cost {
			best, cost = n, c
		}
	}
	if best == "" {
		return "there are " + strings.Join(names, ", ")
	}
	return "did you mean " + best + "?"
}
