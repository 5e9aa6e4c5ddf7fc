package changes

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/producer"
)

// world has a cluster with the topic "t", and the network between it and its clients.
type world struct {
	*testing.T
	ctx context.Context
	k   *fakebroker.Cluster // the first cluster

	dials atomic.Int64

	mu      sync.Mutex
	behind  map[string]*fakebroker.Cluster // by address, if it is no longer k
	conns   []*conn
	logged  strings.Builder
	handled []string
}

func inWorld(t *testing.T, opts []fakebroker.Option, f func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, ctx: t.Context(), behind: map[string]*fakebroker.Cluster{}}
		w.k = w.cluster(opts...)
		f(w)
	})
}

func (w *world) cluster(opts ...fakebroker.Option) *fakebroker.Cluster {
	k := fakebroker.Start(w, append([]fakebroker.Option{days.IdleCheaply, days.KafkasGroupDelay, fakebroker.Topic("t", 3)}, opts...)...)
	k.Net().Delay(time.Millisecond, fakebroker.Clients)
	w.Cleanup(func() { _ = k.Kill(context.Background()) })
	return k
}

var threeBrokers = []fakebroker.Option{fakebroker.Brokers(3)}

// conn drops what is written to it once it is dead, as behind a NAT that has forgotten it.
type conn struct {
	net.Conn
	addr string
	dead atomic.Bool
}

func (c *conn) Write(b []byte) (int, error) {
	if c.dead.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (w *world) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	w.dials.Add(1)
	w.mu.Lock()
	k := w.behind[addr]
	w.mu.Unlock()
	if k == nil {
		k = w.k
	}
	nc, err := k.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	c := &conn{Conn: nc, addr: addr}
	w.conns = append(w.conns, c)
	return c, nil
}

// route gives addresses to a cluster, and closes their connections.
func (w *world) route(k *fakebroker.Cluster, addrs ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, addr := range addrs {
		w.behind[addr] = k
		for _, c := range w.conns {
			if c.addr == addr {
				c.Close()
			}
		}
	}
}

func (w *world) forgetConnections() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.conns {
		c.dead.Store(true)
	}
}

// Write collects the log.
func (w *world) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.logged.Write(line)
}

func (w *world) log() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.logged.String()
}

// client returns a client whose only bootstrap server is broker 1.
func (w *world) client(opts ...client.Option) *client.Client {
	log := slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelWarn}))
	opts = append([]client.Option{client.Seeds(w.k.Addrs()[0]), client.Dialer(w.dial), client.Logger(log)}, opts...)
	cl, err := client.New(opts...)
	require.NoError(w, err)
	w.Cleanup(func() { _ = cl.Close() })
	return cl
}

func (w *world) producer(cl *client.Client, opts ...producer.Option) *producer.Producer {
	p, err := producer.New(cl, opts...)
	require.NoError(w, err)
	return p
}

func (w *world) within(d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(w.ctx, d)
	w.Cleanup(cancel)
	return ctx
}

func (w *world) send(p *producer.Producer, partition int32, value string, limit time.Duration) error {
	_, err := p.Send(w.within(limit), producer.Record{Topic: "t", Value: []byte(value)}.To(partition))
	return err
}

// sendToAll writes the value to each partition.
func (w *world) sendToAll(p *producer.Producer, value string) {
	w.Helper()
	for partition := range int32(3) {
		require.NoError(w, w.send(p, partition, value, time.Minute))
	}
}

// run starts a member of the group "g". The channel gets the result of Run.
func (w *world) run(cl *client.Client) (*consumer.Consumer, <-chan error) {
	c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("t"), consumer.From(consumer.Earliest))
	require.NoError(w, err)
	ended := make(chan error, 1)
	go func() {
		ended <- c.Run(w.ctx, func(_ context.Context, r consumer.Record) error {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.handled = append(w.handled, string(r.Value))
			return nil
		})
	}()
	return c, ended
}

// count returns how often the handler has got a value.
func (w *world) count(value string) (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, v := range w.handled {
		if v == value {
			n++
		}
	}
	return n
}

func (w *world) stored(k *fakebroker.Cluster, partition int32) (values []string) {
	records, err := k.Records("t", partition, 0)
	require.NoError(w, err)
	for _, r := range records {
		values = append(values, string(r.Value))
	}
	return values
}

func numbers(n int) (all []string) {
	for i := range n {
		all = append(all, fmt.Sprint(i))
	}
	return all
}

// follower makes a broker that is not the controller the leader of t-0, and returns it.
func (w *world) follower() int32 {
	id := w.k.Controller()%3 + 1
	require.NoError(w, w.k.MoveLeader(w.ctx, "t", 0, id))
	return id
}

func timed(f func()) time.Duration {
	began := time.Now()
	f()
	return time.Since(began)
}
