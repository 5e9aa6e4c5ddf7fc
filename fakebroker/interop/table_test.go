package interop

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// TestATableThatWasCutOffLosesItsDeletedRow lets Apache Kafka remove a tombstone that the table has never seen.
func TestATableThatWasCutOffLosesItsDeletedRow(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for two rounds of Apache Kafka's log cleaner")
	}
	t.Parallel()
	const topic = "table-cut-off"
	cl := newClient(t, kafkaAddr)
	createTopic(t, cl, admin.NewTopic{Name: topic, Partitions: 1, Replicas: 1, Configs: map[string]string{
		"cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0.01",
		"delete.retention.ms": "12000"}})
	p, err := producer.New(cl)
	require.NoError(t, err)
	defer p.Close()
	put := func(key string, value []byte) {
		_, err := p.Send(t.Context(), producer.Record{Topic: topic, Key: []byte(key), Value: value})
		require.NoError(t, err)
	}
	put("bob", []byte("here"))

	var mu sync.Mutex
	var conns []net.Conn
	off := false
	far := newClient(t, kafkaAddr, client.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		mu.Lock()
		defer mu.Unlock()
		if off {
			return nil, errors.New("cut off")
		}
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err == nil {
			conns = append(conns, conn)
		}
		return conn, err
	}))
	cut := func(now bool) {
		mu.Lock()
		defer mu.Unlock()
		off = now
		for _, conn := range conns {
			conn.Close()
		}
	}
	table, err := consumer.NewTable(t.Context(), far, topic, consumer.String, consumer.String)
	require.NoError(t, err)
	defer table.Close()
	require.Equal(t, 1, table.Len())

	cut(true)
	put("bob", nil)
	round := 0
	eventually(t, "the tombstone is removed", func() bool {
		round++
		put("cat", fmt.Append(nil, round)) // so that segments roll
		time.Sleep(time.Second)
		return !slices.Contains(readToEnd(t, cl, topic), "")
	})
	cut(false)
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	require.NoError(t, table.CaughtUp(ctx))
	_, found := table.Get("bob")
	require.False(t, found)
	require.NoError(t, table.Err())
}
