package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/compose"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/serve"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// laptop is a machine outside of the network of the containers.
func laptop(host string) compose.Where {
	return map[string]compose.Where{"": compose.Here, "0.0.0.0": compose.Here, "localhost": compose.Loopback, "127.0.0.1": compose.Loopback,
		"192.168.99.100": compose.Elsewhere}[host]
}

func settled(t *testing.T, environ, args []string) (*serve.DevCmd, error) {
	args = append([]string{"dev"}, args...)
	line, err := newParser(args).Parse(args)
	require.NoError(t, err)
	c := line.Selected().Target.Addr().Interface().(*serve.DevCmd)
	return c, c.Settle(environ, laptop)
}

// The table shows that names and ports stay. The process then runs on free ports of loopback, and in a folder of the test.
func TestDevTakesTheSettingsOfComposeFiles(t *testing.T) {
	const file = "testdata/compose.txt"
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	blocks := strings.Split(strings.TrimSpace(string(text)), "\n\n")
	for i, block := range blocks[1:] {
		block, _, _ = strings.Cut(block, "\n>")
		var environ, args []string
		for _, line := range strings.Split(block, "\n")[1:] {
			if line[0] == '-' {
				args = append(args, strings.Fields(line)...)
			} else if line[0] != '#' {
				environ = append(environ, line)
			}
		}
		c, err := settled(t, environ, args)
		require.NoError(t, err, block)
		blocks[i+1] = strings.Join(append([]string{block, fmt.Sprintf("brokers=%d listeners=%s advertised=%s registry=%s",
			c.Brokers, c.Config["listeners"], c.Config["advertised.listeners"], strings.Join(c.RegistryAddrs(), ","))}, c.Setup.Warnings...), "\n> ")
		if i%wiretest.Effort(t, 4, 1) != 0 { // the sample compares the settings of all, but starts only some
			continue
		}
		t.Run(strings.Split(block, "/")[3], func(t *testing.T) {
			if c.Config["log.dirs"] != "" {
				environ = append(environ, "KAFKA_LOG_DIRS="+t.TempDir())
			}
			d := dev(t, environ, append(args, "--listen", "127.0.0.1", "--topic", "orders")...)
			adm := admin.New(d.works(t))
			cluster, err := adm.DescribeCluster(t.Context())
			require.NoError(t, err)
			require.Len(t, cluster.Brokers, c.Brokers)
			require.Contains(t, cluster.ID, c.Setup.ClusterID)
			for _, want := range c.Setup.Topics {
				got, err := adm.DescribeTopics(t.Context(), want.Name)
				require.NoError(t, err)
				require.Len(t, got[0].Partitions, want.Partitions)
			}
		})
	}
	got := strings.Join(blocks, "\n\n") + "\n"
	if os.Getenv("UPDATE_GOLDEN") != "" {
		require.NoError(t, os.WriteFile(file, []byte(got), 0o644))
		return
	}
	require.Equal(t, string(text), got)
}

func TestAFlagWinsOverAVariableAndThatOverTheFile(t *testing.T) {
	file := t.TempDir() + "/server.properties"
	require.NoError(t, os.WriteFile(file, []byte("num.partitions=1\nnum.io.threads=1\nlog.retention.hours=1\n"), 0o600))
	c, err := settled(t, strings.Fields(`KAFKA_CFG_NUM_PARTITIONS=2 KAFKA_NUM_IO_THREADS=2 KAFKA_LOG_DIRS=/a KAFKA_NODE_ID=7 KAFKA_LISTENERS=PLAINTEXT://:1
		KAFKA_LISTENER_NAME_A__B___C_MAX_CONNECTIONS=5 SCHEMA_REGISTRY_LISTENERS=http://localhost:2`),
		append(strings.Fields("--config num.io.threads=3 --data /b --brokers 2 --port 11 --registry-port 12 --listen 0.0.0.0"), file))
	require.NoError(t, err)
	require.Equal(t, map[string]string{"log.retention.hours": "1", "num.partitions": "2", "num.io.threads": "3", "listener.name.a_b-c.max.connections": "5",
		"listeners": "PLAINTEXT://0.0.0.0:11", "advertised.listeners": "PLAINTEXT://:11",
		"group.initial.rebalance.delay.ms": "3000"}, c.Config)
	require.Equal(t, 2, c.Brokers)
	require.Equal(t, []string{"0.0.0.0:12"}, c.RegistryAddrs())
	require.NotEmpty(t, c.Token, "a console beyond loopback")
}

func TestDevNamesTheVariableThatIsWrong(t *testing.T) {
	for variable, say := range map[string]string{
		"KAFKA_LOG_RETENTION_HOURS=soon":                    "KAFKA_LOG_RETENTION_HOURS: Invalid value soon",
		"KAFKA_CFG_NUM_PARTITIONS=0":                        "KAFKA_CFG_NUM_PARTITIONS: Invalid value 0",
		"KAFKA_LISTENERS=localhost:9092":                    `KAFKA_LISTENERS: "localhost:9092" is not NAME://HOST:PORT`,
		"KAFKA_LISTENERS=OUT://localhost:9092":              "listeners comes from KAFKA_LISTENERS",
		"KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:1,2@b:1":        "run each node with 'ottla serve --voters'",
		"KAFKA_CREATE_TOPICS=orders":                        `KAFKA_CREATE_TOPICS: "orders" is not NAME:PARTITIONS:REPLICAS`,
		"KAFKA_CREATE_TOPICS=orders:1:2":                    "KAFKA_CREATE_TOPICS: ",
		"KAFKA_PROCESS_ROLES=broker":                        "KAFKA_PROCESS_ROLES needs other nodes",
		`CLUSTER_ID=my\own`:                                 "want at most 255 bytes, without backslashes",
		"SCHEMA_REGISTRY_LISTENERS=https://localhost:1":     "SCHEMA_REGISTRY_LISTENERS: ",
		"SCHEMA_REGISTRY_SCHEMA_COMPATIBILITY_LEVEL=upward": `_LEVEL: "upward" is no level`,
	} {
		name, value, _ := strings.Cut(variable, "=")
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, value)
			code, out, errs := command(t, "dev", "--port", "0", "--brokers", "1")
			require.NotZero(t, code)
			require.Empty(t, out)
			require.Contains(t, errs, say)
		})
	}
}

func TestTheConsoleNeedsATokenIfClientsOfKafkaLogIn(t *testing.T) {
	const tls = "--config listeners=SSL://localhost:1 "
	for args, needsToken := range map[string]bool{
		"": false, "--tls dir": false, tls: false, tls + "--config ssl.client.auth=none": false,
		"--sasl ann:secret": true, "--config listeners=SASL_PLAINTEXT://localhost:1": true,
		tls + "--config ssl.client.auth=required":                   true,
		tls + "--config listener.name.ssl.ssl.client.auth=required": true,
		"--tls dir --config ssl.client.auth=required":               true,
	} {
		c, err := settled(t, nil, strings.Fields(args))
		require.NoError(t, err, args)
		require.Equal(t, needsToken, c.Token != "", args)
	}
}
