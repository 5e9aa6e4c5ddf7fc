package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

func endOffsets(topic string) message.Request {
	req := message.NewListOffsetsRequest()
	req.ReplicaId = -1
	req.Topics = []message.ListOffsetsTopic{{Name: topic, Partitions: []message.ListOffsetsPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}}}}
	return req
}

func TestRealBrokerIsUsedInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 3))
		c, err := client.New(client.Cluster(k), client.Jitter(1))
		require.NoError(t, err)
		defer c.Close()
		top, err := c.AwaitTopics(t.Context(), "orders")
		require.NoError(t, err)
		require.Len(t, top.Topic("orders").Partitions, 3)
		require.False(t, top.Topic("orders").ID.IsZero())
		resp, err := c.Request(t.Context(), client.LeaderOf("orders", 0), endOffsets("orders"))
		require.NoError(t, err)
		require.Zero(t, resp.(*message.ListOffsetsResponse).Topics[0].Partitions[0].Offset)
		require.Equal(t, 2, k.Connections())

		require.NoError(t, k.Stop(t.Context()))
		go func() {
			time.Sleep(15 * time.Second)
			k.Restart(context.Background())
		}()
		began := time.Now()
		_, err = c.Request(t.Context(), client.LeaderOf("orders", 0), endOffsets("orders"))
		require.NoError(t, err)
		require.Less(t, time.Since(began), 18*time.Second)
	})
}

func TestLostAndDroppedAnswersAreAskedForAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		c, err := client.New(client.Cluster(k), client.RequestTimeout(5*time.Second))
		require.NoError(t, err)
		defer c.Close()
		for _, rule := range []fault.Rule{
			fault.ListOffsets().DropConnection().Times(1),
			fault.ListOffsets().LoseResponse().Times(1),
			fault.ListOffsets().Hang().Times(1),
			fault.ListOffsets().Delay(2 * time.Second).Times(1),
			fault.Metadata().DropConnection().Times(2),
		} {
			k.Inject(rule)
			c.RefreshMetadata()
			_, err = c.Request(t.Context(), client.LeaderOf("orders", 0), endOffsets("orders"))
			require.NoError(t, err, "%v", rule)
		}
	})
}

func TestRealBrokerCreatesTopicsOnlyWhenAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t)
		shy, err := client.New(client.Cluster(k), client.AutoCreateTopics(false))
		require.NoError(t, err)
		defer shy.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err = shy.AwaitTopics(ctx, "fresh")
		require.ErrorIs(t, err, client.ErrUnknownTopic)
		require.ErrorIs(t, err, errcode.UnknownTopicOrPartition)
		c, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer c.Close()
		_, err = c.AwaitTopics(t.Context(), "fresh")
		require.NoError(t, err)
	})
}

func TestRealBrokerChecksLoginsOverTLS(t *testing.T) {
	cert, ca, _ := certificate(t, "127.0.0.1")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	k := fakebroker.Start(t, fakebroker.Listen("127.0.0.1:0"), fakebroker.TLS(&tls.Config{Certificates: []tls.Certificate{cert}}), fakebroker.User("alice", "wonder"))
	conf := client.TLS(&tls.Config{RootCAs: roots})
	c, err := client.New(client.Seeds(k.Addrs()...), conf, client.SASL(sasl.Plain(sasl.User("alice", "wonder"))))
	require.NoError(t, err)
	defer c.Close()
	_, err = c.Request(t.Context(), client.AnyBroker(), message.NewDescribeClusterRequest())
	require.NoError(t, err)

	err = failure(t, k.Addrs()[0], conf, client.SASL(sasl.Plain(sasl.User("alice", "wrong"))))
	require.ErrorIs(t, err, client.ErrAuth)
	require.ErrorContains(t, err, "sasl.jaas.config")
	require.NotContains(t, err.Error(), "wrong")
	err = failure(t, k.Addrs()[0], client.SASL(sasl.Plain(sasl.User("alice", "wonder"))))
	require.ErrorContains(t, err, "this port speaks TLS")
	err = failure(t, k.Addrs()[0], conf)
	require.ErrorContains(t, err, "SASL login")
}

func TestRealBrokerTakesEveryPassword(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.User("alice", "wonder"))
		for _, m := range []func(func(context.Context) (sasl.Credentials, error)) sasl.Mechanism{sasl.Plain, sasl.SCRAM256, sasl.SCRAM512} {
			c, err := client.New(client.Cluster(k), client.SASL(m(sasl.User("alice", "wonder"))))
			require.NoError(t, err)
			_, err = c.Request(t.Context(), client.AnyBroker(), message.NewDescribeClusterRequest())
			require.NoError(t, err)
			require.NoError(t, c.Close())
		}
	})
}

// An authentication error does not reveal whether the user exists.
func TestWrongPasswordsAndUnknownUsersGetTheSameWords(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Listen("127.0.0.1:0"), fakebroker.User("alice", "wonder"))
	said := func(name string) string {
		err := failure(t, k.Addrs()[0], client.SASL(sasl.Plain(sasl.User(name, "canary"))), client.Logger(nil))
		require.ErrorContains(t, err, "login to "+k.Addrs()[0]+" failed: SASL PLAIN: ")
		require.ErrorContains(t, err, "check the password of "+name+" (client.SASL or sasl.jaas.config), and that this user exists for PLAIN")
		text := err.Error()
		return strings.ReplaceAll(text[strings.Index(text, "login to"):], name, "NAME")
	}
	require.Equal(t, said("alice"), said("carol"))
}

// The broker lists the APIs of Apache Kafka 4.4, and the client knows the broker's range of each.
func TestEveryAPIOfTheBrokerIsNegotiated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := client.New(client.Cluster(fakebroker.Start(t)))
		require.NoError(t, err)
		defer c.Close()
		req := message.NewApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "test", "1" // as Apache Kafka, it refuses empty ones
		resp, err := c.Request(t.Context(), client.AnyBroker(), req)
		require.NoError(t, err)
		want, listed := map[wire.Key][2]int16{}, map[wire.Key][2]int16{}
		for key := range wire.Key(wire.Keys) {
			if low, high, ok := wire.BrokerVersions(key); ok && high >= 0 {
				want[key] = [2]int16{low, high}
			}
		}
		for _, v := range resp.(*message.ApiVersionsResponse).ApiKeys {
			listed[wire.Key(v.ApiKey)] = [2]int16{v.MinVersion, v.MaxVersion}
		}
		require.Contains(t, listed, wire.KeyProduce)
		require.Equal(t, want, listed)

		for key, versions := range listed { // a version that is too new is not sent, and the error has the range
			tooNew := versions[1] + 1
			_, err := c.Request(t.Context(), client.AnyBroker().Versions(tooNew, tooNew), message.NewRequest(key))
			var refused *client.VersionError
			require.ErrorAs(t, err, &refused, "%v", key)
			require.Equal(t, versions, [2]int16{refused.BrokerMin, refused.BrokerMax}, "%v", key)
		}
	})
}

// A new client sends its first FindCoordinator beside its first Metadata request. A silent bootstrap server must not
// keep the lookup for longer than it keeps the metadata.
func TestTheFirstLookupLeavesASilentBootstrapServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3))
		timeOf := func(seed uint64, call func(*client.Client) error) time.Duration {
			c, err := client.New(client.Cluster(k), client.Jitter(seed))
			require.NoError(t, err)
			defer c.Close()
			began := time.Now()
			require.NoError(t, call(c))
			return time.Since(began)
		}
		metadata := func(c *client.Client) error {
			_, err := c.AwaitTopics(t.Context())
			return err
		}
		lookup := func(c *client.Client) error {
			_, errs, err := c.Coordinators(t.Context(), client.GroupCoordinator, "g")
			return errors.Join(err, errs["g"])
		}
		timeOf(1, lookup) // makes the coordinators' topic
		time.Sleep(time.Second)
		k.Net().Drop(fakebroker.Clients, 1)
		var slowest time.Duration
		for seed := range uint64(10) {
			took := timeOf(seed+1, lookup)
			require.Equal(t, timeOf(seed+1, metadata), took, "seed %d", seed+1)
			slowest = max(slowest, took)
		}
		require.Positive(t, slowest, "no client has tried the silent server first")
	})
}
