package promkafka_test

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/promkafka"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// The part alerts of .ci/run tests both files with Prometheus.
func TestRulesAndDashboardNameMetricsThatExist(t *testing.T) {
	described := make(chan *prometheus.Desc, 1000)
	promkafka.NewCollector(connect(t, fakebroker.Start(t))).Describe(described)
	close(described)
	name := regexp.MustCompile(`kafka_client_\w+[a-z]\b`)
	var known []string
	for desc := range described {
		known = append(known, name.FindString(desc.String()))
	}

	part := regexp.MustCompile(`_(sum|count)$`)
	for _, file := range []string{"rules.yml", "dashboard.json"} {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		used := name.FindAllString(string(text), -1)
		require.NotEmpty(t, used, file)
		for _, metric := range used {
			require.Contains(t, known, part.ReplaceAllString(metric, ""), file)
		}
	}
}

// OpenTelemetry's exporter may use the same registry, whose scrapes fail if one name has two texts. Neither module
// imports the other, so this test reads the source.
func TestCountersThatOtelkafkaHasTooHaveItsHelp(t *testing.T) {
	source, err := os.ReadFile("../otelkafka/metrics.go")
	require.NoError(t, err)
	theirs := map[string]string{}
	for _, m := range regexp.MustCompile(`counter\("([\w.]+)", "[^"]*", (".*")\)`).FindAllStringSubmatch(string(source), -1) {
		theirs["kafka_client_"+strings.ReplaceAll(m[1], ".", "_")+"_total"] = m[2]
	}

	registry := prometheus.NewRegistry()
	registry.MustRegister(promkafka.NewCollector(connect(t, fakebroker.Start(t))))
	families, err := registry.Gather()
	require.NoError(t, err)
	shared := 0
	for _, f := range families {
		if help, ok := theirs[f.GetName()]; ok {
			shared++
			require.Equal(t, help, strconv.Quote(f.GetHelp()), f.GetName())
		}
	}
	require.Equal(t, 2, shared)
}
