package promkafka_test

import (
	"os"
	"regexp"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/promkafka"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// The stage alerts of .ci/run tests both files with Prometheus.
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
