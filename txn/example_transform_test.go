package txn_test

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// untilInvoices returns a ctx that ends when n invoices have been printed, as that of a service does with a signal.
func untilInvoices(cl *client.Client, n int) context.Context {
	ctx, interrupt := context.WithCancel(context.Background())
	go func() {
		defer interrupt()
		invoices(ctx, cl, n)
	}()
	return ctx
}

// Each order becomes an invoice, exactly once. The calls run at the same time, and their output keeps its order.
func ExampleSession_Transform() {
	cl, c, end := shop(context.Background())
	defer end()
	ctx := untilInvoices(cl, 3)
	s, err := txn.New(ctx, cl, "billing-1", txn.TransformCommitEvery(10*time.Millisecond))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer s.Close()

	err = s.Transform(ctx, c, func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
		return []producer.Record{{Topic: "invoices", Key: r.Key, Value: bytes.ToUpper(r.Value)}}, nil
	}, consumer.Concurrency(64), consumer.GracePeriod(20*time.Second))
	fmt.Println(err)
	// Output:
	// BOOK
	// LAMP
	// CHAIR
	// <nil>
}

// The handler returns one list for each order. An order without a price has no output.
func ExampleSession_TransformBatches() {
	cl, c, end := shop(context.Background())
	defer end()
	ctx := untilInvoices(cl, 2)
	s, err := txn.New(ctx, cl, "billing-1")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer s.Close()

	err = s.TransformBatches(ctx, c, func(ctx context.Context, batch []consumer.Record) ([][]producer.Record, error) {
		prices := map[string]int{"book": 12, "chair": 80} // one query for the whole batch
		lists := make([][]producer.Record, len(batch))
		for i, r := range batch {
			if price, found := prices[string(r.Value)]; found {
				lists[i] = []producer.Record{{Topic: "invoices", Value: fmt.Appendf(nil, "%s: %d", r.Value, price)}}
			}
		}
		return lists, nil
	}, consumer.BatchWait(10*time.Millisecond), consumer.GracePeriod(20*time.Second))
	fmt.Println(err)
	// Output:
	// book: 12
	// chair: 80
	// <nil>
}

func ExampleTransformTyped() {
	cl, c, end := shop(context.Background())
	defer end()
	ctx := untilInvoices(cl, 3)
	s, err := txn.New(ctx, cl, "billing-1")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer s.Close()

	type Invoice struct{ Item string }
	orders := consumer.NewTyped(c, consumer.String, consumer.String)
	encoder := producer.NewTyped(nil, "invoices", producer.String, producer.JSON[Invoice])
	err = txn.TransformTyped(ctx, s, orders, func(ctx context.Context, r consumer.TypedRecord[string, string]) ([]producer.Record, error) {
		invoice, err := encoder.Record(r.Key, Invoice{Item: r.Value})
		return []producer.Record{invoice}, err
	}, consumer.GracePeriod(20*time.Second))
	fmt.Println(err)
	// Output:
	// {"Item":"book"}
	// {"Item":"lamp"}
	// {"Item":"chair"}
	// <nil>
}
