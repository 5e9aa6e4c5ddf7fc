package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
)

func TestTokensAreCreatedRenewedAndExpired(t *testing.T) {
	startBroker(t, fakebroker.User("alice", "canary"), fakebroker.Config("delegation.token.secret.key", "secret"))
	jaas := func(options string) []string {
		return []string{"-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.mechanism=SCRAM-SHA-256",
			"-X", "sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required " + options + ";"}
	}
	alice := func(args ...string) []string {
		return append(append([]string{"tokens"}, args...), jaas(`username="alice" password="canary"`)...)
	}
	var made struct{ Token, HMAC, Owner, Expires, Last string }
	require.NoError(t, json.Unmarshal([]byte(succeeds(t, alice("create", "--renewer", "bob", "--life", "P2D", "-o", "jsonl")...)), &made))
	require.Equal(t, "User:alice", made.Owner)
	listed := succeeds(t, alice("list")...)
	require.Contains(t, listed, made.Token)
	require.Contains(t, listed, "User:bob")
	require.NotContains(t, listed, made.HMAC)
	require.NotContains(t, succeeds(t, alice("list", "--owner", "carol")...), made.Token)

	byToken := jaas(`username="` + made.Token + `" password="` + made.HMAC + `" tokenauth="true"`)
	succeeds(t, append([]string{"topics", "list"}, byToken...)...)
	require.Contains(t, fails(t, cli.ExitFailed, append([]string{"tokens", "create"}, byToken...)...), "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED")

	renewed := succeeds(t, alice("renew", made.Token, "--for", "1h")...)
	require.NotContains(t, renewed, made.Expires)
	require.Contains(t, renewed, made.Last)
	require.Contains(t, fails(t, cli.ExitFailed, alice("renew", "other")...), "this login sees no token other")
	require.Contains(t, fails(t, cli.ExitUsage, alice("renew", made.Token, "--for", "soon")...), `"soon" is not a duration`)

	code, out, errs := typed(t, "", alice("expire", made.Token)...)
	require.Zero(t, code)
	require.Contains(t, out, made.Token)
	require.Contains(t, errs, "nothing was ended: add --yes")
	succeeds(t, alice("expire", made.Token, "--yes")...)
	require.Equal(t, 1, strings.Count(succeeds(t, alice("ls")...), "\n"))
}
