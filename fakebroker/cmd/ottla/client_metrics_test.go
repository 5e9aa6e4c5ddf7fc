package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestClientMetrics(t *testing.T) {
	startBroker(t)
	require.Equal(t, "NAME  INTERVAL  METRICS                         MATCH\nslow  10s       org.apache.kafka.producer.,com  client_id=shop.*,client_software_name=ottla\n",
		succeeds(t, "client-metrics", "set", "slow", "--metrics", "org.apache.kafka.producer.,com", "--interval", "10s", "--match", "client_id=shop.*,client_software_name=ottla"))
	require.Equal(t, `{"name":"slow","interval":"5m0s","metrics":["*"],"match":[]}`+"\n", succeeds(t, "client-metrics", "set", "slow", "--metrics", "*", "-o", "jsonl"))
	require.Contains(t, fails(t, cli.ExitFailed, "client-metrics", "set", "slow", "--metrics", "*", "--match", "client-id=a"), "did you mean client_id?")
	require.Contains(t, fails(t, cli.ExitFailed, "client-metrics", "set", "slow", "--metrics", "*", "--interval", "2h"), "between 100 and 3600000")
	require.Contains(t, fails(t, cli.ExitFailed, "client-metrics", "delete", "slwo"), "did you mean 'slow'?")
	require.Equal(t, "NAME  INTERVAL  METRICS  MATCH\n", succeeds(t, "client-metrics", "delete", "slow"))
}

// The texts are those of Apache Kafka 4.4.0's tool; fakebroker/interop runs both.
func TestKafkaClientMetricsTakesOfficialFlags(t *testing.T) {
	startBroker(t)
	for _, c := range []struct {
		says string
		args []string
	}{
		{"\n", []string{"--list"}},
		{"Altered client metrics config for a.\n", []string{"--alter", "--name", "a", "--interval", "1000", "--metrics", "org.apache.kafka.producer.,com", "--match", "client_id=x,client_software_name=y"}},
		{"a\n", []string{"--list"}},
		{"Client metrics configs for a are:\n  interval.ms=1000\n  match=client_id=x,client_software_name=y\n  metrics=org.apache.kafka.producer.,com\n", []string{"--describe"}},
		{"Altered client metrics config for a.\n", []string{"--alter", "--name", "a", "--interval", ""}},
		{"Client metrics configs for a are:\n  interval.ms=300000\n  match=client_id=x,client_software_name=y\n  metrics=org.apache.kafka.producer.,com\n", []string{"--describe", "--name", "a"}},
		{"The client metric resource b doesn't exist and doesn't have dynamic config.\n", []string{"--describe", "--name", "b"}},
		{"Deleted client metrics config for a.\n", []string{"--delete", "--name", "a"}},
		{"", []string{"--describe"}},
	} {
		require.Equal(t, c.says, succeeds(t, append([]string{"kafka-client-metrics.sh"}, c.args...)...), "%v", c.args)
	}
	require.Regexp(t, `^Altered client metrics config for \S{22}\.\n$`, succeeds(t, "kafka-client-metrics", "--alter", "--generate-name", "--metrics", "*"))
	for says, args := range map[string][]string{
		"choose one of --alter, --delete":      {"--alter", "--list"},
		"belong to --alter":                    {"--describe", "--interval", "5"},
		"needs either --name or --generate":    {"--alter", "--interval", "5"},
		"needs --interval, --metrics or --mat": {"--alter", "--name", "a"},
		"needs the --name":                     {"--delete"},
		"--list takes no --name":               {"--list", "--name", "a"},
	} {
		require.Contains(t, fails(t, cli.ExitUsage, append([]string{"kafka-client-metrics"}, args...)...), says)
	}
}
