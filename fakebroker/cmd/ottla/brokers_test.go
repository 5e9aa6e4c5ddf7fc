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

func TestBrokersAreDescribedAndConfigured(t *testing.T) {
	k := startBroker(t, fakebroker.Brokers(2), fakebroker.Topic("orders", 2), fakebroker.Config("num.io.threads", "5"))
	k.send(t, "orders", noon, "a")
	require.Regexp(t, `(?m)^1 +\S+ +false +1 +2 +0 +69 .*\n2 +\S+ +false +1 +2 +0 +69 `, succeeds(t, "brokers", "describe"))
	config := func(args ...string) []string { return append([]string{"brokers", "config"}, args...) }
	changed := succeeds(t, config("2")...)
	require.Regexp(t, `2 +num.io.threads +5 +STATIC_BROKER_CONFIG +false`, changed)
	require.NotContains(t, changed, "message.max.bytes")
	require.Contains(t, succeeds(t, config("2", "--all")...), "message.max.bytes")

	require.Regexp(t, `all +message.max.bytes +2000 +true`, succeeds(t, config("message.max.bytes=2000")...))
	succeeds(t, config("2", "message.max.bytes=3000")...)
	succeeds(t, config("1", "message.max.bytes=4000", "--dry-run")...)
	soon(t, `1 +\S+ +2000 +DYNAMIC_DEFAULT_BROKER_CONFIG .*\n2 +\S+ +3000 +DYNAMIC_BROKER_CONFIG`, config("message.max.bytes")...)
	succeeds(t, config("2", "message.max.bytes=")...)
	soon(t, `2 +\S+ +2000 +DYNAMIC_DEFAULT`, config("2", "message.max.bytes")...)

	_, out, errs := typed(t, "", config("1", "leader.replication.throttled.rate=3000000")...)
	require.Contains(t, out, " 3000000 ")
	require.Empty(t, errs)
	require.NotContains(t, succeeds(t, config("1", "plugin.vault.token=sesame", "--dry-run")...), "sesame")
	require.Contains(t, fails(t, cli.ExitFailed, config("mesage.max.bytes=1")...), "did you mean 'message.max.bytes'?")
	require.Contains(t, fails(t, cli.ExitFailed, config("mesage.max.bytes")...), "did you mean 'message.max.bytes'?")
	require.Contains(t, fails(t, cli.ExitFailed, config("1", "log.dirs=/x")...), "log.dirs")
	require.Contains(t, fails(t, cli.ExitFailed, config("7")...), "broker 7 is not running: the cluster has 1, 2")
	require.Contains(t, fails(t, cli.ExitUsage, config("1", "2", "a=b")...), "one broker id at most")
}
