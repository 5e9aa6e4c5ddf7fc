package consumer_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A port is a consumer of the page on migration. write stores records, or none of them if it fails.
type port func(ctx context.Context, cl *client.Client, write writeFunc) error

type writeFunc func(context.Context, ...consumer.Record) error

func fromSarama(ctx context.Context, cl *client.Client, write writeFunc) error {
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error {
		for r, err := range claim.Records(ctx) {
			if err != nil {
				continue // the partition cannot be read for now; this is logged, and Health reports it
			}
			if err := write(ctx, r); err != nil {
				return err
			}
		}
		return nil
	})
}

func fromFranzGo(ctx context.Context, cl *client.Client, write writeFunc) error {
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.ManualCommit())
	if err != nil {
		return err
	}
	defer c.Close()
	for ctx.Err() == nil {
		records, err := c.Poll(ctx, 10)
		if op, ok := errors.AsType[*client.OpError](err); ok && op.Op == "Fetch" && op.Topic != "" {
			continue // op.Topic is set if the error affects only one partition; it is already logged
		}
		if err != nil {
			return err
		}
		if err := write(ctx, records...); err != nil {
			return err
		}
		if err := c.Commit(ctx); err != nil { // after a rebalance, the new owner repeats these records
			slog.Warn("not committed", "error", err)
		}
	}
	return ctx.Err()
}

func fromKafkaGo(ctx context.Context, cl *client.Client, write writeFunc) error {
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
	if err != nil {
		return err
	}
	defer c.Close()
	jobs := make(chan consumer.Delivery)
	var workers sync.WaitGroup
	defer workers.Wait()
	defer close(jobs)
	for range 4 {
		workers.Go(func() {
			for d := range jobs {
				if write(ctx, d.Record) == nil {
					d.Accept() // instead of CommitMessages
				} else {
					d.Release()
				}
			}
		})
	}
	for d, err := range c.Deliveries(ctx) { // instead of FetchMessage
		if err != nil && d.Topic != "" {
			continue // d.Topic is set if the error affects only one partition; it is already logged
		}
		if err != nil {
			return err
		}
		jobs <- d
	}
	return nil
}

var ports = map[string]port{"fromSarama": fromSarama, "fromFranzGo": fromFranzGo, "fromKafkaGo": fromKafkaGo}

func TestTheMigrationPageHasThePorts(t *testing.T) {
	source, err := os.ReadFile("ports_test.go")
	require.NoError(t, err)
	page, err := os.ReadFile("../client/docs/migration.md")
	require.NoError(t, err)
	for name := range ports {
		_, rest, _ := strings.Cut(string(source), "\nfunc "+name+"(")
		_, rest, _ = strings.Cut(rest, "{")
		body, _, found := strings.Cut(rest, "\n}\n")
		require.True(t, found, name)
		require.Contains(t, string(page), "```go"+strings.ReplaceAll(body, "\n\t", "\n")+"\n```", name)
	}
}

// A mortal connects a client to a cluster. Once it is killed, nothing more reaches the cluster.
type mortal struct {
	client.ClusterSource
	killed atomic.Bool
}

type mortalConn struct {
	net.Conn
	of *mortal
}

func (m *mortal) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := m.ClusterSource.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return mortalConn{conn, m}, nil
}

func (c mortalConn) Write(b []byte) (int, error) {
	if c.of.killed.Load() {
		return 0, net.ErrClosed
	}
	return c.Conn.Write(b)
}

// runPort runs a port until ctx ends. A write takes a second, and stores nothing if ctx ends meanwhile.
func runPort(ctx context.Context, t *testing.T, p port, from client.ClusterSource, id string, stored *sync.Map) {
	cl, err := client.New(client.Cluster(from), client.ClientID(id), client.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	defer cl.Close()
	err = p(ctx, cl, func(ctx context.Context, records ...consumer.Record) error {
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		for _, r := range records {
			stored.Store(string(r.Value), true)
		}
		return nil
	})
	require.Error(t, ctx.Err(), "the port has ended by itself: %v", err)
}

// The process is killed, or asked to stop, at its first request, its second, and so on, until it gets through. The
// quick sample takes every sixth request, and ends each port in one of the two ways.
func TestNoPortLosesARecord(t *testing.T) {
	wiretest.LongTest(t)
	stride := wiretest.Effort(t, 6, 1)
	for name, kill := range pairs(t, namesOf(ports), []bool{true, false}) {
		p := ports[name]
		last := 0
		for !t.Failed() && endPortAt(t, p, last+stride, kill) {
			last += stride
		}
		require.GreaterOrEqual(t, last, 12, name)
	}
}

// endPortAt ends a port at its nth request, and lets a second process do the rest. It reports whether there was such a
// request.
func endPortAt(t *testing.T, p port, nth int, kill bool) (ended bool) {
	const n = 30
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		_, err := admin.New(fl.cl).AlterGroupOffsets(t.Context(), "billing", map[admin.TopicPartition]admin.NewOffset{
			{Topic: "orders", Partition: 0}: {}, {Topic: "orders", Partition: 1}: {}, // as the old client has left them
		})
		require.NoError(t, err)
		write(t, fl.cl, "orders", 0, n)
		var stored sync.Map

		first := &mortal{ClusterSource: fl.k}
		ctx, stop := context.WithCancelCause(within(t, 7*time.Second))
		defer stop(nil)
		end := fl.k.Inject(fault.Any().Client("first").Nth(nth).OnAnswer(func(fault.Point) {
			first.killed.Store(kill)
			stop(errors.New("the process ends"))
		}))
		runPort(ctx, t, p, first, "first", &stored)
		ended = end.Hits() > 0

		rest, finish := context.WithCancelCause(within(t, 5*time.Minute))
		go func() { finish(fl.k.AwaitCommitted(rest, "billing", "orders")) }()
		runPort(rest, t, p, fl.k, "second", &stored)
		require.ErrorIs(t, context.Cause(rest), context.Canceled, "request %d", nth)
		count := 0
		for range stored.Range {
			count++
		}
		require.Equal(t, n, count, "request %d, killed: %v", nth, kill)
	})
	return ended
}

// The consumer reports a partition that has been unreadable for a minute, and keeps trying.
func TestNoPortEndsAtAnUnreadablePartition(t *testing.T) {
	for name, p := range ports {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 2, func(t *testing.T, fl *fleet) {
				fl.k.Inject(fault.Fetch().Topic("orders").Partition(1).Error(errcode.KafkaStorageError))
				runPort(within(t, 90*time.Second), t, p, fl.k, "only", new(sync.Map))
			})
		})
	}
}
