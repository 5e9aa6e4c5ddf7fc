package consumer_test

import (
	"context"
	"fmt"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// moving is a name service: seeds lead to where the broker is now, or nowhere; addresses are what they say.
type moving struct{ to atomic.Value }

func (m *moving) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if strings.HasSuffix(addr, ".test:9092") {
		now := m.to.Load().([2]string)
		if addr != now[0] {
			return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
		}
		addr = now[1]
	}
	var d net.Dialer
	return d.DialContext(ctx, network, addr)
}

// On TCP, a broker with its data moves to another address and name under producer and consumer: every record is there
// once and in order, for the reader too; and when all is closed no goroutine is left.
func TestBrokerReplacedAtAnotherAddress(t *testing.T) {
	before := runtime.NumGoroutine()
	func() {
		dir, ctx := t.TempDir(), t.Context()
		var net moving
		at := func(name string) *fakebroker.Cluster {
			k, err := fakebroker.New(fakebroker.Dir(dir), fakebroker.Topic("orders", 1),
				fakebroker.Listen("127.0.0.1:0"))
			require.NoError(t, err)
			net.to.Store([2]string{name, k.Addrs()[0]})
			return k
		}
		k := at("old.test:9092")
		cl, err := client.New(client.Seeds("old.test:9092", "new.test:9092"), client.Dialer(net.dial),
			client.ReconnectBackoff(5*time.Millisecond, 20*time.Millisecond),
			client.RetryBackoff(5*time.Millisecond, 20*time.Millisecond))
		require.NoError(t, err)
		p, err := producer.New(cl, producer.BatchSize(200))
		require.NoError(t, err)
		c, err := consumer.New(cl, consumer.Assign("orders", 0), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		submit := func(from, to int) {
			for i := from; i < to; i++ {
				r := producer.Record{Topic: "orders", Value: []byte(fmt.Sprint(i))}
				done := func(_ producer.Ack, err error) { assert.NoError(t, err, "record %d", i) }
				require.NoError(t, p.Submit(ctx, r, done))
			}
		}
		read := make(chan int, 1)
		go func() {
			n := 0
			for r, err := range c.Records(ctx) {
				if err != nil || string(r.Value) != fmt.Sprint(n) {
					t.Errorf("record %d: %q, %v", n, r.Value, err)
				}
				if n++; n == 300 {
					break
				}
			}
			read <- n
		}()
		submit(0, 100)
		require.NoError(t, p.Flush(ctx))
		submit(100, 200)
		require.NoError(t, k.Kill(ctx))
		require.NoError(t, k.Shutdown(ctx))
		submit(200, 300)
		old := k.Addrs()
		k = at("new.test:9092")
		require.NotEqual(t, old, k.Addrs())
		require.NoError(t, p.Flush(ctx))
		require.Equal(t, 300, <-read)
		stored, err := k.Records("orders", 0, 0)
		require.NoError(t, err)
		require.Len(t, stored, 300)
		for i, r := range stored {
			require.Equal(t, fmt.Sprint(i), string(r.Value))
		}
		require.Equal(t, k.Addrs()[0], cl.Topology().Brokers[1].Addr())
		require.NoError(t, c.Shutdown(ctx))
		require.NoError(t, p.Shutdown(ctx))
		require.NoError(t, cl.Shutdown(ctx))
		require.NoError(t, k.Shutdown(ctx))
	}()
	for i := 0; runtime.NumGoroutine() > before && i < 30_000; i++ {
		time.Sleep(time.Millisecond) // a goroutine that has done its last work needs a moment to be gone
	}
	require.LessOrEqual(t, runtime.NumGoroutine(), before)
}
