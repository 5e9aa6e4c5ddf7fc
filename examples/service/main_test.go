//go:build explore

package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// listener has connections in memory, because a socket would stop virtual time.
type listener chan net.Conn

func (l listener) Accept() (net.Conn, error) {
	if conn, open := <-l; open {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l listener) Close() error {
	close(l)
	return nil
}

func (listener) Addr() net.Addr { return &net.TCPAddr{} }

func TestASlowRequestLeavesTheConsumerTimeToLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		cl, err := client.New(client.Cluster(k), client.Logger(nil))
		require.NoError(t, err)
		p, err := producer.New(cl)
		require.NoError(t, err)
		c, err := consumer.New(cl, consumer.Group("shipping"), consumer.Topics("orders"))
		require.NoError(t, err)

		srv, conns := &http.Server{Handler: accept(p)}, make(listener)
		ctx, signal := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- serve(ctx, srv, conns, c) }()
		upload, served := net.Pipe()
		defer upload.Close()
		conns <- served
		_, err = io.WriteString(upload, "POST /orders HTTP/1.1\r\nHost: shop\r\nContent-Length: 100\r\n\r\nbo")
		require.NoError(t, err)

		observer, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer observer.Close()
		members := func() int {
			groups, err := admin.New(observer).DescribeGroups(t.Context(), "shipping")
			require.NoError(t, err)
			return len(groups[0].Members)
		}
		time.Sleep(10 * time.Second)
		require.Equal(t, 1, members())

		signal()
		time.Sleep(time.Second)
		require.Zero(t, members())
		require.ErrorIs(t, <-ended, context.DeadlineExceeded)
		require.NoError(t, cl.Close())
	})
}
