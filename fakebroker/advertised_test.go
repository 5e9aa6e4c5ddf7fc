package fakebroker_test

import (
	"context"
	"fmt"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// onlyBy works with a cluster by one host, as a client in another network has to. It fails when it is sent to another one.
func onlyBy(t *testing.T, k *fakebroker.Cluster, host string, opts ...client.Option) {
	_, port, err := net.SplitHostPort(k.Addrs()[0])
	require.NoError(t, err)
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	cl, err := client.New(append(opts, client.Seeds(net.JoinHostPort(host, port)), client.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		if told, _, _ := net.SplitHostPort(addr); told != host {
			cancel(fmt.Errorf("a client that came by %s was sent to %s", host, addr))
			return nil, net.ErrClosed
		}
		return k.DialContext(ctx, network, addr)
	}))...)
	require.NoError(t, err)
	defer cl.Close()
	cluster, err := admin.New(cl).DescribeCluster(ctx)
	require.NoError(t, err)
	require.Len(t, cluster.Brokers, len(k.Addrs()))
	for _, b := range cluster.Brokers {
		require.Equal(t, host, b.Host)
	}
	p, err := producer.New(cl)
	require.NoError(t, err)
	_, err = p.Send(ctx, producer.Record{Topic: "orders"})
	require.NoError(t, err)
	c, err := consumer.New(cl, consumer.Group(host), consumer.Topics("orders"), consumer.From(consumer.Earliest))
	require.NoError(t, err)
	_, err = c.Poll(ctx, 1)
	require.NoError(t, err)
}

func TestEachClientIsToldTheHostThatItConnectedTo(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Brokers(2), fakebroker.Listen("0.0.0.0:0"), fakebroker.Topic("orders", 2), fakebroker.Config("offsets.topic.num.partitions", "1"))
	for _, host := range []string{"127.0.0.1", "127.0.0.2", "::1"} {
		if l, err := net.Listen("tcp", net.JoinHostPort(host, "0")); err == nil { // not every machine has all of them
			l.Close()
			onlyBy(t, k, host)
		}
	}
}

func TestAClientWithTLSIsToldTheNameThatItAskedFor(t *testing.T) {
	ca := fakebroker.NewAuthority()
	k := fakebroker.Start(t, fakebroker.Listen(":0"), fakebroker.TLS(ca.Server(fakebroker.ForHosts("localhost"))), fakebroker.Topic("orders", 1))
	onlyBy(t, k, "localhost", client.TLS(ca.Trust()))
}
