package main

import (
	"context"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/cmd/ottla/internal/cli"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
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
		{"consume orders -g g -e", "2", "offsets.topic.replication.factor"},
		{"groups lag g", "2", "offsets.topic.replication.factor"},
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

func TestARequestThatGetsNowhereIsReported(t *testing.T) {
	create, produce := new(message.CreateTopicsRequest).Key(), new(message.ProduceRequest).Key()
	for _, c := range []struct {
		line string
		rule fault.Rule
		say  string
	}{
		{"produce orders", fault.On(produce).Error(errcode.NotEnoughReplicas), "min.insync.replicas"},
		{"produce orders", fault.On(produce).Delay(time.Minute), "the broker has not responded yet"},
		{"topics create new", fault.On(create).Delay(time.Minute), "the broker has not responded yet"},
		{"topics create new", fault.On(create).Error(errcode.NotController), "still waiting: CreateTopics at broker 1"},
		{"produce orders", fault.On(create).Delay(time.Minute), ""}, // it waits only for its input
		{"produce orders --acks 0", fault.On(create).Delay(time.Minute), ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.User("ann", "secret-of-ann"))
			k.Inject(c.rule)
			ctx, cancel := context.WithTimeout(t.Context(), 12*time.Second)
			defer cancel()
			open, keyboard := io.Pipe()
			defer keyboard.Close()
			var errs wiretest.Log
			run(ctx, append(strings.Fields(c.line), "-b", k.Addrs()[0], "-F", fileWith(t, brokerLogin("ann"))),
				cli.Streams{In: io.MultiReader(strings.NewReader("first line\n"), open), Out: io.Discard, Err: &errs,
					Dial: k.DialContext})
			assert.Contains(t, errs.String(), c.say, c.line)
			assert.Equal(t, min(len(c.say), 1), strings.Count(errs.String(), "ottla: still"), "%s: %s", c.line, &errs)
		})
	}
}

// slowRegistry responds after eight seconds, with JSON that is not a registry's.
type slowRegistry struct{}

func (slowRegistry) RoundTrip(*http.Request) (*http.Response, error) {
	time.Sleep(8 * time.Second)
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`"hello"`))}, nil
}

func TestASlowAndStrangeRegistryIsReported(t *testing.T) {
	for _, line := range []string{"registry compatibility s", "produce orders --value-schema latest -b BROKER",
		"consume orders -e --decode -b BROKER"} {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
			var errs wiretest.Log
			std := cli.Streams{In: strings.NewReader("\x00\x00\x00\x00\x01a"), Out: io.Discard, Err: &errs,
				Dial: k.DialContext, Transport: slowRegistry{}}
			require.Zero(t, run(t.Context(), []string{"produce", "orders", "--input", "raw", "-b", k.Addrs()[0]}, std))
			line = strings.Replace(line, "BROKER", k.Addrs()[0], 1)
			run(t.Context(), append(strings.Fields(line), "-r", "http://registry.invalid"), std)
			assert.Contains(t, errs.String(), "still waiting for the schema registry", line)
			assert.Contains(t, errs.String(), "is that the URL of a schema registry?", line)
			assert.NotContains(t, errs.String(), "unmarshal", line)
		})
	}
}

func TestCommandsSayThatTheyWaitWhileMostBrokersAreDown(t *testing.T) {
	for _, line := range []string{"produce orders -p 0", "topics create new",
		"topics alter orders -c retention.ms=30 --dry-run"} {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1),
				fakebroker.Config("min.insync.replicas", "2"))
			require.NoError(t, k.MoveLeader(t.Context(), "orders", 0, 1))
			address := k.Addrs()[0]
			require.NoError(t, k.Kill(t.Context(), 2, 3))
			time.Sleep(30 * time.Second) // until the controller has stepped down
			ctx, cancel := context.WithTimeout(t.Context(), 16*time.Second)
			defer cancel()
			var errs wiretest.Log
			run(ctx, append(strings.Fields(line), "-b", address),
				cli.Streams{In: strings.NewReader("a line\n"), Out: io.Discard, Err: &errs, Dial: k.DialContext})
			assert.Contains(t, errs.String(), "ottla: still", line)
		})
	}
}
