package promkafka_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/promkafka"
	"github.com/ottla-kafka/ottla/fakebroker"
)

const metricsPage = `# Metrics

These are the metrics of [promkafka](monitoring.md#export-the-metrics).
[otelkafka](../otelkafka/doc.go) lists those for OpenTelemetry.
<!-- A test writes this page: OTTLA_UPDATE=1 go test -C client/promkafka -run Page -->

A name that ends in _total is a counter. One that ends in _duration_seconds has a sum and a count. The others are
gauges. Consumers report their lag only while they run, and a wait only while it lasts.

## Of a client

` + "`NewCollector`" + ` exports these, each with the further label client_id. A metric by topic has about 500 series at
most, and counts the rest in the topic "(other)".

%s
## Of each broker

` + "`NewRequests`" + ` exports these, if you register it and pass it to ` + "`client.Observe`" + `.
The duration is a histogram.

%s`

var description = regexp.MustCompile(
	`fqName: "(\w+)", help: ("(?:[^"\\]|\\.)*"), .*variableLabels: \{(.*)\}\}`)

// tableOf returns a table of the metrics that a collector describes.
func tableOf(t *testing.T, c prometheus.Collector) string {
	described := make(chan *prometheus.Desc, 1000)
	c.Describe(described)
	close(described)

	var rows []string
	for desc := range described {
		m := description.FindStringSubmatch(desc.String())
		require.NotNil(t, m, desc.String())
		help, err := strconv.Unquote(m[2])
		require.NoError(t, err)
		rows = append(rows, fmt.Sprintf("| %s | %s | %s |\n", m[1], strings.ReplaceAll(m[3], ",", ", "), help))
	}
	slices.Sort(rows)
	return "| name | labels | meaning |\n|---|---|---|\n" + strings.Join(slices.Compact(rows), "")
}

func TestMetricsPage(t *testing.T) {
	collector := promkafka.NewCollector(connect(t, fakebroker.Start(t)))
	want := fmt.Sprintf(metricsPage, tableOf(t, collector), tableOf(t, promkafka.NewRequests()))

	const file = "../docs/metrics.md"
	if os.Getenv("OTTLA_UPDATE") != "" {
		require.NoError(t, os.WriteFile(file, []byte(want), 0o644))
	}
	have, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, want, string(have), "run this test with OTTLA_UPDATE=1")
}
