package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestACLsAreSetCheckedAndDeleted(t *testing.T) {
	startBroker(t, fakebroker.ACLs(), fakebroker.SuperUser("User:ANONYMOUS"))
	succeeds(t, "acls", "set", "alice", "read,describe-configs", "topic:orders-*")
	succeeds(t, "acls", "set", "User:*", "write", "topic:orders-eu", "--deny", "--host", "10.0.0.0/8")
	succeeds(t, "acls", "set", "bob", "all", "cluster")
	golden(t, "acls_list.table", succeeds(t, "acls", "list"))
	golden(t, "acls_list.jsonl", succeeds(t, "acl", "ls", "topic:orders-eu", "-o", "jsonl"))
	require.Equal(t, "kafka-acls --bootstrap-server $BOOTSTRAP --add --allow-principal User:bob --operation All --cluster\n", succeeds(t, "acls", "list", "--principal", "bob", "--commands"))

	require.Equal(t, "ALLOWED  BECAUSE\ntrue     ALLOW User:alice READ TOPIC orders-*\n", succeeds(t, "acls", "check", "alice", "describe", "topic:orders-eu"))
	code, out, errs := typed(t, "", "acls", "check", "alice", "write", "topic:orders-eu", "--host", "10.1.1.1")
	require.Equal(t, cli.ExitFailed, code)
	require.Equal(t, "ALLOWED  BECAUSE\nfalse    DENY User:* WRITE TOPIC orders-eu from 10.0.0.0/8\n", out)
	require.Contains(t, errs, "no: User:alice may not WRITE TOPIC orders-eu, unless super.users has it")
	require.Contains(t, fails(t, cli.ExitFailed, "acls", "check", "alice", "read", "group:billing"), "no: ")
	require.Contains(t, fails(t, cli.ExitUsage, "acls", "check", "alice", "fly", "topic:orders"), `"fly" is no operation of Kafka`)
	require.Contains(t, fails(t, cli.ExitUsage, "acls", "check", "alice", "read", "topic:*"), "is a pattern")

	code, out, errs = typed(t, "", "acls", "delete", "alice", "topic:orders-*", "--operation", "read")
	require.Zero(t, code)
	require.Contains(t, out, "prefixed")
	require.Contains(t, errs, "nothing was deleted: add --yes")
	succeeds(t, "acls", "delete", "alice", "--yes")
	require.NotContains(t, succeeds(t, "acls", "list"), "alice")
}

func TestUsersAreSetAndDeleted(t *testing.T) {
	startBroker(t)
	code, _, errs := typed(t, "a password\n", "users", "set", "alice")
	require.Zero(t, code, errs)
	code, _, errs = typed(t, "another", "users", "set", "bob", "--mechanism", "scram-sha-512")
	require.Zero(t, code, errs)
	golden(t, "users_list.table", succeeds(t, "users", "list"))
	require.Contains(t, fails(t, cli.ExitUsage, "users", "set", "carol"), "no password on stdin")
	require.Contains(t, fails(t, cli.ExitFailed, "users", "list", "carol"), "does not exist: carol")
	succeeds(t, "users", "delete", "alice", "--yes")
	require.NotContains(t, succeeds(t, "user", "ls"), "alice")
}

func TestQuotasAreSetAndDeleted(t *testing.T) {
	startBroker(t)
	succeeds(t, "quotas", "set", "producer_byte_rate=1000000", "request_percentage=12.5", "--user", "alice")
	succeeds(t, "quotas", "set", "consumer_byte_rate=5000", "--user", "<default>", "--client", "app")
	succeeds(t, "quotas", "set", "connection_creation_rate=10", "--ip", "10.0.0.1")
	golden(t, "quotas_list.table", succeeds(t, "quotas", "list"))
	require.NotContains(t, succeeds(t, "quotas", "delete", "request_percentage", "--user", "alice"), "request_percentage")
	require.Contains(t, fails(t, cli.ExitUsage, "quotas", "set", "producer_byte_rate=1"), "say for whom: --user, --client or --ip")
	require.Contains(t, fails(t, cli.ExitFailed, "quotas", "set", "speed=1", "--user", "alice"), "Invalid configuration key speed")
}

func TestACommaSeparatesPrincipalsExceptInADistinguishedName(t *testing.T) {
	for value, want := range map[string][]string{
		"User:CN=admin,OU=ops":           {"User:CN=admin,OU=ops"},
		"CN=admin,CN=Users,DC=example":   {"User:CN=admin,CN=Users,DC=example"},
		`User:CN=admin\,OU=ops`:          {"User:CN=admin,OU=ops"},
		`CN=a,O=Acme\, Inc.,C=US`:        {`User:CN=a,O=Acme\, Inc.,C=US`},
		`CN=a,O="Acme, Inc."`:            {`User:CN=a,O="Acme, Inc."`},
		"CN=urn:app,OU=ops":              {"User:CN=urn:app,OU=ops"},
		"ann, bob,":                      {"User:ann", "User:bob"},
		`ann\,bob`:                       {"User:ann,bob"},
		"ann,CN=a,OU=b,User:CN=c,OU=d,e": {"User:ann", "User:CN=a,OU=b", "User:CN=c,OU=d", "User:e"},
	} {
		require.Equal(t, want, cli.ParsePrincipals([]string{value}), value)
	}
}
