package main

import (
	"context"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var goName = regexp.MustCompile(`\b(client|sasl|tls|serde|producer|consumer|partition|txn|Config|Record)\.[A-Z]|` +
	`\b(Add[A-Z]\w+|Listen|Join|Dir|User|Brokers|NewTyped|Adopt|in Go)\b`)

func TestErrorsGiveNoAdviceForGo(t *testing.T) {
	startBroker(t, fakebroker.Topic("orders", 1))
	lines := []string{"serve --port 0 --sasl a:b --config advertised.listeners=SASL_PLAINTEXT://localhost:1",
		"topics list -b ann:secret@a.invalid:1", "topics list -X security.protocol=SSL -X default.api.timeout.ms=500"}
	for _, config := range []string{"listener.security.protocol.map=A:SSL", "advertised.listeners=A://localhost:1",
		"controller.listener.names=C"} {
		lines = append(lines, "serve --port 0 --config "+config)
	}
	for _, property := range []string{"security.protocol=SASL_SSL", "ssl.engine.factory.class=x", "sasl.login.class=x",
		"sasl.client.callback.handler.class=x", "ssl.crl.location=x", "partitioner.class=x", "interceptor.classes=x",
		"value.serializer=x", "partitioner=random", "sasl.mechanism=X -X security.protocol=SASL_SSL"} {
		lines = append(lines, "produce orders -X "+property)
	}
	for _, line := range lines {
		code, _, errs := typed(t, "", strings.Fields(line)...)
		if code == cli.ExitOK || goName.MatchString(errs) {
			t.Errorf("%s: exit code %d: %s", line, code, errs)
		}
	}
}

func TestServeTakesAnAdvertisedAddressWithItsPort(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var out, errs wiretest.Log
	ended := make(chan int, 1)
	go func() {
		ended <- run(ctx, strings.Fields("serve --port 0 --config advertised.listeners=PLAINTEXT://proxy.invalid:19092"),
			cli.Streams{Out: &out, Err: &errs})
	}()
	require.Eventually(t, func() bool { return out.String() != "" || len(ended) > 0 }, time.Minute, time.Millisecond)
	stop()
	require.Zero(t, <-ended, errs.String())
	require.Contains(t, out.String(), "ready bootstrap=proxy.invalid:19092")
}

func environmentOf(t *testing.T, file string) []string {
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	return regexp.MustCompile(`(?m)^KAFKA\S+`).FindAllString(string(content), -1)
}

func TestDevSaysThatAMappedPortNeedsItsMapping(t *testing.T) {
	environ := environmentOf(t, "testdata/mapped-port.env")
	c, err := settled(t, environ, nil)
	require.NoError(t, err)
	require.Len(t, c.Setup.Warnings, 1)
	require.Contains(t, c.Setup.Warnings[0], "it listens on port 9092, but sends clients to port 29092")
	c, err = settled(t, environ, []string{"--port", "29092"})
	require.NoError(t, err)
	require.Empty(t, c.Setup.Warnings)
}

func TestDevLowersReplicationFactorsToItsBrokers(t *testing.T) {
	d := dev(t, environmentOf(t, "testdata/two-replicas.env"), "--topic", "orders")
	_, err := admin.New(d.works(t)).AlterGroupOffsets(t.Context(), "g",
		map[admin.TopicPartition]admin.NewOffset{{Topic: "orders"}: {}})
	require.NoError(t, err)
	require.Contains(t, d.errs.String(), "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR is lowered from 2 to 1")
}

func TestACommandThatWaitsSaysWhy(t *testing.T) {
	for _, c := range []struct{ line, factor, say string }{
		{"consume orders -g g -e", "2", "still waiting for a coordinator"},
		{"groups lag g", "2", "still waiting for a coordinator"},
		{"consume orders -g g", "1", ""},
		{"consume orders", "1", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Topic("orders", 1),
				fakebroker.Config("offsets.topic.replication.factor", c.factor))
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			var errs wiretest.Log
			run(ctx, append(strings.Fields(c.line), "-b", k.Addrs()[0]),
				cli.Streams{Out: io.Discard, Err: &errs, Dial: k.DialContext})
			require.Contains(t, errs.String(), c.say, c.line)
			require.Equal(t, min(len(c.say), 1), strings.Count(errs.String(), "ottla: still"), "%s: %s", c.line, &errs)
		})
	}
}
