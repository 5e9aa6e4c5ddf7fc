package harness_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/fakebroker/history"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// start starts a cluster with records in topic in.
func start(records ...string) (*fakebroker.Cluster, *client.Client, func()) {
	ctx := context.Background()
	k, err := fakebroker.New(fakebroker.Topic("in", 2), fakebroker.Topic("out", 2))
	if err != nil {
		panic(err)
	}
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		panic(err)
	}
	write(cl, "in", records...)
	return k, cl, func() {
		_ = cl.Shutdown(ctx)
		_ = k.Shutdown(ctx)
	}
}

func write(cl *client.Client, topic string, values ...string) {
	p, err := producer.New(cl)
	if err != nil {
		panic(err)
	}
	for i, v := range values {
		r := producer.Record{Topic: topic, Value: []byte(v)}
		if err := p.Submit(context.Background(), r.To(int32(i%2)), nil); err != nil {
			panic(err)
		}
	}
	if err := p.Shutdown(context.Background()); err != nil {
		panic(err)
	}
}

// tb stands for the *testing.T of a test.
type tb struct{}

func (tb) Helper()                           {}
func (tb) Context() context.Context          { return context.Background() }
func (tb) Fatalf(format string, args ...any) { fmt.Printf("FAIL: "+format+"\n", args...) }
func (tb) Logf(format string, args ...any)   { fmt.Printf(format+"\n", args...) }

// One line at the end of a test proves that the pipeline works, whatever failed before.
func ExampleCheckExactlyOnce() {
	k, cl, stop := start("a", "b", "c", "d")
	defer stop()
	ctx, cancel := context.WithCancel(context.Background())
	s, _ := txn.New(ctx, cl, "upper")
	c, _ := consumer.New(cl, consumer.Group("g"), consumer.Topics("in"))
	n := 0
	_ = s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
		return tx.Submit(ctx, producer.Record{Topic: "out", Key: r.Key, Value: bytes.ToUpper(r.Value)}, nil)
	}, txn.OnCommit(func(records int) {
		if n += records; n == 4 {
			cancel() // the test has seen enough
		}
	}))
	_, _ = c.Shutdown(context.Background()), s.Shutdown(context.Background())

	harness.CheckExactlyOnce(tb{}, k, "in", "out", harness.Group("g"),
		harness.OutIdentity(func(r consumer.Record) string { return strings.ToLower(string(r.Value)) }))
	// Output:
	// CheckExactlyOnce: in → out: in 4 · out 4 · duplicates 0 · lost 0
}

// The error names the records that differ.
func ExampleExactlyOnce() {
	_, cl, stop := start("a", "b", "c")
	defer stop()
	write(cl, "out", "a", "c", "a", "x")
	r, err := harness.ExactlyOnce(context.Background(), cl, "in", "out")
	if err != nil {
		panic(err)
	}
	fmt.Println(strings.Count(r.Err().Error(), "\n"), "findings:", r)
	// Output:
	// 3 findings: in 3 · out 4 · duplicates 1 · lost 1 · unexpected 1
}

// Check a pipeline that makes several records from one, or none.
func ExampleExpect() {
	_, cl, stop := start("to be", "or", "not to be", "")
	defer stop()
	write(cl, "out", "to", "be", "or", "not", "to", "be")
	r, err := harness.ExactlyOnce(context.Background(), cl, "in", "out", harness.AnyOrder(),
		harness.Expect(func(in consumer.Record) []string { return strings.Fields(string(in.Value)) }))
	fmt.Println(r, r.Err(), err)
	// Output:
	// in 4 · out 6 · duplicates 0 · lost 0 <nil> <nil>
}

// Check topics of a running cluster.
func ExampleSeeds() {
	cluster := harness.Seeds("kafka-1:9092", "kafka-2:9092")
	fmt.Println(cluster.Addrs())
	// harness.CheckExactlyOnce(t, cluster, "in", "out", harness.Group("billing"), harness.Client(client.TLS(...)))

	// Output:
	// [kafka-1:9092 kafka-2:9092]
}

// Record what a producer and a consumer do, and check it.
func ExampleRecord() {
	_, cl, stop := start()
	defer stop()
	ctx := context.Background()
	log := history.New()

	shop := harness.Record(log, "shop")
	p, _ := producer.New(cl)
	for _, v := range []string{"a", "b", "c"} {
		r := producer.Record{Topic: "in", Value: []byte(v)}
		_, _ = shop.Send(ctx, p, r.To(0))
	}
	_ = p.Shutdown(ctx)

	reader := harness.Record(log, "reader")
	c, _ := consumer.New(cl, append(reader.Consumer("", consumer.ReadCommitted), consumer.Assign("in", 0), consumer.From(consumer.Earliest), consumer.MaxWait(10*time.Millisecond))...)
	for n := 0; n < 3; {
		list, _ := c.Poll(ctx, 0)
		n += len(list)
	}
	_ = c.Shutdown(ctx)

	report, err := history.Check(log, history.Drained("in"))
	fmt.Println(report, err)
	// Output:
	// 6 operations: 3 sends, 3 records read, 0 transactions committed, 0 aborted, 0 open; no anomalies <nil>
}

// Record a pipeline with its transactions, and check it.
func ExampleRecorder_Pipe() {
	_, cl, stop := start("a", "b", "c", "d")
	defer stop()
	ctx, cancel := context.WithCancel(context.Background())
	log := history.New()
	w := harness.Record(log, "worker-1")
	s, _ := txn.New(ctx, cl, "upper")
	c, _ := consumer.New(cl, append(w.Consumer("g", consumer.ReadCommitted), consumer.Topics("in"))...)
	n := 0
	_ = w.Pipe(ctx, s, c, func(ctx context.Context, tx *harness.Tx, r consumer.Record) error {
		return tx.Submit(ctx, producer.Record{Topic: "out", Value: r.Value}, nil)
	}, txn.OnCommit(func(records int) {
		if n += records; n == 4 {
			cancel()
		}
	}))
	_, _ = c.Shutdown(context.Background()), s.Shutdown(context.Background())
	report, err := history.Check(log)
	fmt.Println(report.Sends, "sends,", report.Reads, "reads, aborted", report.Aborted, report.Err(), err)
	// Output:
	// 4 sends, 4 reads, aborted 0 <nil> <nil>
}

// Kill a pipeline at each of its steps. In a test, t is its argument.
func ExampleEveryCrash() {
	var t *testing.T
	k := fakebroker.Start(t, fakebroker.Topic("orders", 2), fakebroker.Topic("invoices", 2))
	// write a few orders here
	harness.EveryCrash(t, k, func(ctx context.Context, k *fakebroker.Cluster) error {
		cl, err := client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
		if err != nil {
			return err
		}
		defer cl.Close()
		s, err := txn.New(ctx, cl, "billing-1")
		if err != nil {
			return err
		}
		defer s.Close()
		c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
		if err != nil {
			return err
		}
		return s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
			return tx.Submit(ctx, r.Forward("invoices"), nil)
		})
	}, "orders", "invoices", harness.Group("billing"))
}

// In a test, t is its argument.
func ExampleChaos() {
	var t *testing.T
	send := func(ctx context.Context, k client.ClusterSource, ids <-chan string, done func(string, error)) error {
		cl, err := client.New(client.Cluster(k), client.Logger(nil))
		if err != nil {
			return err
		}
		defer cl.Close()
		p, err := producer.New(cl)
		if err != nil {
			return err
		}
		for id := range ids {
			_, err := p.Send(ctx, producer.Record{Topic: "orders", Value: []byte(id)})
			done(id, err)
		}
		return nil
	}
	harness.Chaos(t, 100, harness.ProducerWorkload("orders", send), fakebroker.Topic("orders", 3))
}

func ExampleEveryDay() {
	var t *testing.T
	order := func(id string) producer.Record { return producer.Record{Topic: "orders", Value: []byte(id)} }
	harness.EveryDay(t, order, func(ctx context.Context, k client.ClusterSource, done func(id string)) error {
		cl, err := client.New(client.Cluster(k), client.Logger(nil))
		if err != nil {
			return err
		}
		defer cl.Close()
		c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
		if err != nil {
			return err
		}
		return c.Run(ctx, func(_ context.Context, r consumer.Record) error {
			done(string(r.Value)) // in place of the write to the database
			return nil
		})
	})
}

// Run a test with faults that seeds 1 to 100 draw. In a test, t is its argument.
func ExampleRandomFaults() {
	var t *testing.T
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
	harness.RandomFaults(t, k, 100, func(ctx context.Context, k *fakebroker.Cluster) error {
		cl, err := client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
		if err != nil {
			return err
		}
		defer cl.Close()
		p, err := producer.New(cl)
		if err != nil {
			return err
		}
		if _, err := p.Send(ctx, producer.Record{Topic: "orders", Value: []byte("book")}); err != nil {
			return err
		}
		orders, err := k.TopicRecords(ctx, "orders", 1)
		if err == nil && len(orders) != 1 {
			err = fmt.Errorf("%d orders instead of one", len(orders))
		}
		return err
	})
}
