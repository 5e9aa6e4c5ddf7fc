package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/serve"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

func TestAnUnregisteredBrokerGetsNoReplicas(t *testing.T) {
	k := startBroker(t, fakebroker.Brokers(2))
	t.Setenv("OTTLA_BOOTSTRAP", k.Addrs()[0])
	_, err := k.adm.CreateTopics(t.Context(), admin.NewTopic{Name: "orders", Assignment: map[int32][]int32{0: {1, 2}}})
	require.NoError(t, err)
	line := func(text string) []string { return strings.Fields("brokers " + text) }
	require.Contains(t, fails(t, cli.ExitFailed, line("unregister 2 --execute")...), "broker 2 still runs")
	require.NoError(t, k.Stop(t.Context(), 2))
	require.Contains(t, fails(t, cli.ExitFailed, line("unregister 2 --execute")...), "still has replicas (1, the first of orders:0)")
	succeeds(t, line("unregister 2 --force")...)
	require.Regexp(t, `"broker":2,.*"fenced":true`, succeeds(t, line("list -o jsonl")...), "without --execute")
	require.Equal(t, "broker 2 is unregistered\n", succeeds(t, line("unregister 2 --force --execute")...))
	require.NotContains(t, succeeds(t, line("list -o jsonl")...), `"broker":2`)
	_, err = k.adm.CreateTopics(t.Context(), admin.NewTopic{Name: "invoices", Partitions: 1, Replicas: 2})
	require.ErrorIs(t, err, errcode.InvalidReplicationFactor)
	require.Contains(t, fails(t, cli.ExitFailed, line("unregister 9 --execute")...), "not currently registered")
}

func TestQuorumCommandsSayThatNoControllerResponds(t *testing.T) {
	k := startBroker(t, fakebroker.Brokers(2))
	k.Net().Split(1)
	k.Net().Drop(1, fakebroker.Clients)
	errs := fails(t, cli.ExitFailed, "quorum", "replication", "-b", k.Addrs()[1], "-X", "default.api.timeout.ms=500", "-X", "request.timeout.ms=500")
	require.Contains(t, errs, "most of the voters have to run and reach each other")
}

func TestAPasswordThatEndsLikeAMechanismIsKeptWithAWarning(t *testing.T) {
	for tail, warns := range map[string]bool{"WRONG": true, "SCRAM-SHA256": true, "scram": true, "plian": true, "GSSAPI": true, "s3cret": false, "X7": false, "": false} {
		s := serve.Security{Sasl: []string{"ann:b:" + tail}}
		users, err := s.Users()
		require.NoError(t, err)
		require.Equal(t, "b:"+tail, users[0].Password)
		var out strings.Builder
		s.WarnOfMechanisms(&out)
		require.Equal(t, warns, strings.Contains(out.String(), "password of ann"), tail)
		if warns {
			require.NotContains(t, out.String(), tail, "it may be a part of a password")
		}
	}
}
