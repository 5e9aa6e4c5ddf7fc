package fakebroker_test

import (
	"context"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
)

func TestOrders(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1)) // closes when the test ends
	cl, err := client.New(client.Cluster(k))                // instead of client.Seeds("localhost:9092")
	require.NoError(t, err)
	defer cl.Close() // closes the producer and the consumer, too
	p, err := producer.New(cl)
	require.NoError(t, err)
	k.Inject(fault.Produce().LoseResponse().Times(1)) // the network fails after the first write
	_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("book")})
	require.NoError(t, err)
	c, err := consumer.New(cl, consumer.Topics("orders"), consumer.From(consumer.Earliest))
	require.NoError(t, err)
	records, err := c.Poll(t.Context(), 10)
	require.NoError(t, err)
	require.Len(t, records, 1) // sent twice, written once
}

func TestSend(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1)) // closes when the test ends
	cl, err := client.New(client.Cluster(k))                // instead of client.Seeds("localhost:9092")
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	_, err = p.Send(ctx, producer.Record{Topic: "orders", Value: []byte("book")})
	require.NoError(t, err)
	records, err := k.TopicRecords(ctx, "orders", 1) // waits for one record
	require.NoError(t, err)
	require.Equal(t, "book", string(records[0].Value))
}

func TestNewLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
		old := k.Leader("orders", 0)
		require.NoError(t, k.Kill(t.Context(), old))
		leader, err := k.AwaitLeader(t.Context(), "orders", 0)
		require.NoError(t, err)
		require.NotEqual(t, old, leader)
	})
}

func TestShop(t *testing.T) {
	seeded := fakebroker.Start(t, fakebroker.Topic("orders", 1))
	seed(t, seeded) // once for all tests
	for name, test := range map[string]func(*testing.T, *fakebroker.Cluster){"order": testOrder, "cancel": testCancel} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, seeded.Fork(t)) // other tests do not see what this test writes
		})
	}
}

func seed(t *testing.T, k *fakebroker.Cluster) { require.NoError(t, send(k, "orders", 0, "book")) }

func testOrder(t *testing.T, k *fakebroker.Cluster) {
	require.NoError(t, send(k, "orders", 0, "pen"))
	require.Equal(t, []string{"book", "pen"}, texts(t, k, "orders", 0))
}

func testCancel(t *testing.T, k *fakebroker.Cluster) {
	require.NoError(t, send(k, "orders", 0, "no book"))
	require.Equal(t, []string{"book", "no book"}, texts(t, k, "orders", 0))
}

// The examples in doc.go and docs/testing.md are the tests above.
func TestDocumentedExamplesRun(t *testing.T) {
	read := func(file string) string {
		b, err := os.ReadFile(file)
		require.NoError(t, err)
		return string(b)
	}
	body := func(text, name string) string {
		_, code, _ := strings.Cut(text, "\nfunc "+name+"(")
		code, _, _ = strings.Cut(code, "\n}\n")
		require.NotEmpty(t, code, name)
		return strings.Join(strings.Fields(code), " ")
	}
	tests, guide := read("doc_test.go"), read("docs/testing.md")
	comment := strings.ReplaceAll(read("doc.go"), "\n//\t", "\n")
	require.Equal(t, body(tests, "TestOrders"), body(comment, "TestOrders"))
	for _, name := range []string{"TestSend", "TestNewLeader", "TestShop"} {
		require.Equal(t, body(tests, name), body(guide, name))
	}
}
