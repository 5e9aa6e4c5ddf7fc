package telemetry

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

var epoch = time.UnixMilli(1_800_000_000_000)

func newClients() *Clients {
	next := byte(0)
	return New(1<<20, func() wire.UUID { next++; return wire.UUID{0: next} })
}

// Package fakebroker replays Apache Kafka's responses. These tests cover the limits that the recording does not reach.

func TestClientsAreForgottenWhenThereAreTooMany(t *testing.T) {
	c := newClients()
	for i := range maxClients + 10 {
		c.Subscriptions(epoch, wire.UUID{0: 1, 1: byte(i >> 16), 2: byte(i >> 8), 3: byte(i)}, Who{})
	}
	require.Len(t, c.known, maxClients)
	require.NotContains(t, c.known, wire.UUID{0: 1, 3: 9})
	require.Contains(t, c.known, wire.UUID{0: 1, 3: 10})
}

func TestNumbersHaveALimitOfMemory(t *testing.T) {
	c := newClients()
	silent, greedy := c.Subscriptions(epoch, wire.UUID{}, Who{}).ClientInstanceId, c.Subscriptions(epoch, wire.UUID{}, Who{}).ClientInstanceId
	require.Zero(t, c.Keep(epoch, silent, []Number{{Name: "a"}}))
	many := make([]Number, maxNumbers/150_000)
	for i := range many {
		many[i].Name = strings.Repeat("x", 50_000) + strconv.Itoa(i)
	}
	require.Positive(t, c.Keep(epoch, greedy, many))
	require.LessOrEqual(t, c.numbers, maxNumbers)
	all := c.All()
	require.Len(t, all, 1, "the silent client had to go")
	require.Equal(t, greedy, all[0].ID)
	c.forget(c.order.Front())
	require.Zero(t, c.numbers)
}

func TestSumsAreAddedUp(t *testing.T) {
	c := newClients()
	id := c.Subscriptions(epoch, wire.UUID{}, Who{ClientID: "app"}).ClientInstanceId
	topic := map[string]string{"topic": "orders"}
	c.Keep(epoch, id, []Number{{Name: "sent", Labels: topic, Kind: Delta, Value: 3}, {Name: "depth", Value: 7}, {Name: "all", Kind: Total, Value: 3}})
	c.Keep(epoch, id, []Number{{Name: "sent", Labels: topic, Kind: Delta, Value: 2}, {Name: "depth", Value: 1}, {Name: "all", Kind: Total, Value: 5}})
	require.Equal(t, []Number{{Name: "all", Kind: Total, Value: 5}, {Name: "depth", Value: 1}, {Name: "sent", Labels: topic, Kind: Delta, Value: 5}}, c.All()[0].Numbers)
}

func TestMovedClientsAreMatchedAgain(t *testing.T) {
	c := newClients()
	require.NoError(t, c.Configure("near", map[string]string{"match": "client_source_address=10\\..*", "metrics": "*", "interval.ms": "1000"}))
	id := c.Subscriptions(epoch, wire.UUID{}, Who{Address: "192.0.2.1"}).ClientInstanceId
	code := c.Push(epoch, &message.PushTelemetryRequest{ClientInstanceId: id}, Who{Address: "10.0.0.1"})
	require.Equal(t, errcode.UnknownSubscriptionId, code)
	require.Equal(t, []string{"*"}, c.Subscriptions(epoch, id, Who{Address: "10.0.0.1"}).RequestedMetrics)
}
