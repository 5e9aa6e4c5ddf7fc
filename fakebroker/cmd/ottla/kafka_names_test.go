package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

// The texts are those of Apache Kafka 4.4.0's tools; fakebroker/interop runs both.
func TestKafkaACLsTakesOfficialFlags(t *testing.T) {
	startBroker(t, fakebroker.ACLs(), fakebroker.SuperUser("User:ANONYMOUS"))
	require.Equal(t, "Adding ACLs for resource `ResourcePattern(resourceType=TOPIC, name=orders-, patternType=PREFIXED)`: \n"+
		" \t(principal=User:bob, host=*, operation=READ, permissionType=ALLOW)\n\t(principal=User:bob, host=*, operation=DESCRIBE, permissionType=ALLOW)\n\n"+
		"Adding ACLs for resource `ResourcePattern(resourceType=GROUP, name=g, patternType=PREFIXED)`: \n \t(principal=User:bob, host=*, operation=READ, permissionType=ALLOW)\n\n",
		succeeds(t, "kafka-acls", "--add", "--allow-principal", "User:bob", "--consumer", "--topic", "orders-", "--group", "g", "--resource-pattern-type", "prefixed"))
	succeeds(t, "kafka-acls.sh", "--add", "--allow-principal", "User:carl", "--allow-principal", "User:bob", "--producer", "--topic", "orders-eu", "--transactional-id", "t", "--idempotent")
	succeeds(t, "kafka-acls", "--add", "--deny-principal", "User:eve", "--deny-host", "10.0.0.0/8", "--operation", "Describe", "--operation", "Alter", "--cluster", "--topic", "*")
	golden(t, "kafka_acls.txt", succeeds(t, "kafka-acls", "--list"))
	require.Equal(t, "ACLs for principal `User:carl`\nCurrent ACLs for resource `ResourcePattern(resourceType=TRANSACTIONAL_ID, name=t, patternType=LITERAL)`:\n"+
		"\t(principal=User:carl, host=*, operation=WRITE, permissionType=ALLOW)\n\t(principal=User:carl, host=*, operation=DESCRIBE, permissionType=ALLOW)\n\n",
		succeeds(t, "kafka-acls", "--list", "--principal", "User:carl", "--transactional-id", "t"))

	code, out, _ := typed(t, "n\n", "kafka-acls", "--remove", "--topic", "orders-eu")
	require.Zero(t, code)
	require.Contains(t, out, "Are you sure you want to delete all ACLs for resource filter")
	require.Contains(t, succeeds(t, "kafka-acls", "--list", "--topic", "orders-eu"), "User:carl")
	code, _, _ = typed(t, "y\n", "kafka-acls", "--remove", "--topic", "orders-eu")
	require.Zero(t, code)
	require.Empty(t, succeeds(t, "kafka-acls", "--list", "--topic", "orders-eu"))
	succeeds(t, "kafka-acls", "--remove", "--force", "--allow-principal", "User:bob", "--operation", "Read", "--topic", "orders-", "--resource-pattern-type", "prefixed")
	require.NotContains(t, succeeds(t, "kafka-acls", "--list", "--topic", "orders-eu", "--resource-pattern-type", "match"), "operation=READ, permissionType=ALLOW")

	for says, args := range map[string][]string{
		"choose one of --add, --remove and --list":             {"--add", "--list"},
		"GROUP has no operation WRITE: expected ALL or one of": {"--add", "--allow-principal", "User:a", "--group", "g", "--operation", "Write"},
		"say for whom":               {"--add", "--topic", "t"},
		"say for what":               {"--add", "--allow-principal", "User:a"},
		`"fly" is no operation`:      {"--add", "--allow-principal", "User:a", "--topic", "t", "--operation", "fly"},
		"User:":                      {"--add", "--allow-principal", "a", "--topic", "t"},
		"--consumer needs a --group": {"--add", "--allow-principal", "User:a", "--topic", "t", "--consumer"},
	} {
		require.Contains(t, fails(t, cli.ExitUsage, append([]string{"kafka-acls"}, args...)...), says)
	}
}

func TestKafkaConfigsTakesOfficialFlags(t *testing.T) {
	startBroker(t)
	for _, c := range []struct {
		says string
		args []string
	}{
		{"Completed updating config for user carol.\n", []string{"--alter", "--entity-type", "users", "--entity-name", "carol", "--add-config", "SCRAM-SHA-256=[iterations=8192,password=canary],producer_byte_rate=1024,request_percentage=12.5"}},
		{"Completed updating config for client app.\n", []string{"--alter", "--user", "carol", "--client", "app", "--add-config", "controller_mutation_rate=3"}},
		{"Completed updating default config for clients in the cluster.\n", []string{"--alter", "--entity-type", "clients", "--entity-default", "--add-config", "consumer_byte_rate=2048"}},
		{"Quota configs for the default client-id are consumer_byte_rate=2048.0\n", []string{"--describe", "--entity-type", "clients"}},
		{"Quota configs for user-principal 'carol' are producer_byte_rate=1024.0, request_percentage=12.5\nSCRAM credential configs for user-principal 'carol' are SCRAM-SHA-256=iterations=8192\n",
			[]string{"--describe", "--entity-type", "users"}},
		{"Quota configs for user-principal 'carol', client-id 'app' are controller_mutation_rate=3.0\n", []string{"--describe", "--entity-type", "users", "--entity-type", "clients"}},
		{"Completed updating config for ip 127.0.0.9.\n", []string{"--alter", "--ip", "127.0.0.9", "--add-config", "connection_creation_rate=100"}},
		{"Quota configs for ip '127.0.0.9' are connection_creation_rate=100.0\n", []string{"--describe", "--entity-type", "ips"}},
		{"Completed updating config for user carol.\n", []string{"--alter", "--user", "carol", "--delete-config", "SCRAM-SHA-256,producer_byte_rate"}},
		{"Quota configs for user-principal 'carol' are request_percentage=12.5\n", []string{"--describe", "--user", "carol"}},
		{"", []string{"--describe", "--user-defaults"}},
	} {
		require.Equal(t, c.says, succeeds(t, append([]string{"kafka-configs"}, c.args...)...), "%v", c.args)
	}
	for says, args := range map[string][]string{
		"use 'ottla topics alter'":               {"--describe", "--entity-type", "topics"},
		"choose one of --alter and --describe":   {"--user", "a"},
		"which one is the default?":              {"--describe", "--entity-type", "users", "--entity-default", "--entity-type", "clients", "--entity-name", "a"},
		"expected [iterations=4096,password=":    {"--alter", "--user", "a", "--add-config", "SCRAM-SHA-256=[passwort=canary]"},
		"the value is not a number":              {"--alter", "--user", "a", "--add-config", "producer_byte_rate=canary"},
		"a password is for one user":             {"--alter", "--client", "a", "--add-config", "SCRAM-SHA-256=[password=canary]"},
		"--alter needs an --entity-name":         {"--alter", "--entity-type", "users", "--add-config", "producer_byte_rate=1"},
		"--alter needs --add-config or --delete": {"--alter", "--user", "a"},
	} {
		errs := fails(t, cli.ExitUsage, append([]string{"kafka-configs"}, args...)...)
		require.Contains(t, errs, says)
		require.NotContains(t, errs, "canary")
	}
}

func TestKafkaDelegationTokensSaysWhatIsWrong(t *testing.T) {
	k := startBroker(t)
	for says, args := range map[string][]string{
		"choose one of --create, --renew": {"--create", "--renew"},
		"need the --hmac":                 {"--renew"},
		"expected base64":                 {"--expire", "--hmac", "canary!"},
		`"ann" is no principal`:           {"--describe", "--owner-principal", "ann"},
	} {
		require.Contains(t, fails(t, cli.ExitUsage, append([]string{"kafka-delegation-tokens"}, args...)...), says)
	}
	require.Contains(t, fails(t, cli.ExitFailed, "kafka-delegation-tokens", "--create", "-b", k.Addrs()[0]), "CreateDelegationToken")
}
