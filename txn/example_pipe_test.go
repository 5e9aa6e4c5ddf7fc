package txn_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// shop starts a broker in this process with three orders. It returns a client, and a consumer that has not read yet.
func shop(ctx context.Context) (cl *client.Client, c *consumer.Consumer, end func()) {
	k, err := fakebroker.New(fakebroker.Topic("orders", 1), fakebroker.Topic("invoices", 1))
	if err != nil {
		panic(err)
	}
	cl, err = client.New(client.Cluster(k))
	if err != nil {
		panic(err)
	}
	p, _ := producer.New(cl)
	for _, v := range []string{"book", "lamp", "chair"} {
		if _, err := p.Send(ctx, producer.Record{Topic: "orders", Value: []byte(v)}); err != nil {
			panic(err)
		}
	}
	p.Shutdown(ctx)
	c, err = consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
	if err != nil {
		panic(err)
	}
	return cl, c, func() { c.Shutdown(ctx); cl.Shutdown(ctx); k.Shutdown(ctx) }
}

// invoices prints what read_committed readers find.
func invoices(ctx context.Context, cl *client.Client, n int) {
	c, _ := consumer.New(cl, consumer.Assign("invoices", 0), consumer.From(consumer.Earliest))
	defer c.Close()
	for r, err := range c.Records(ctx) {
		if err == nil {
			fmt.Println(string(r.Value))
		}
		if n--; n == 0 || err != nil {
			return
		}
	}
}

// Each order becomes an invoice, exactly once.
func ExampleSession_Pipe() {
	ctx, interrupt := context.WithCancel(context.Background())
	defer interrupt()
	cl, c, end := shop(ctx)
	defer end()
	s, err := txn.New(ctx, cl, "billing-1")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer s.Close()
	err = s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
		return tx.Submit(ctx, producer.Record{Topic: "invoices", Key: r.Key, Value: invoiceOf(r.Value)}, nil)
	}, txn.CommitEvery(30*time.Second), txn.CommitRecords(3), txn.OnCommit(func(records int) {
		fmt.Println(records, "orders are billed")
		interrupt()
	}))
	fmt.Println(errors.Is(err, context.Canceled))
	invoices(context.WithoutCancel(ctx), cl, 3)
	// Output:
	// 3 orders are billed
	// true
	// BOOK
	// LAMP
	// CHAIR
}

// The handler gets many records at once, here to look all of them up with one query.
func ExampleSession_PipeBatches() {
	ctx, interrupt := context.WithCancel(context.Background())
	defer interrupt()
	cl, c, end := shop(ctx)
	defer end()
	s, err := txn.New(ctx, cl, "billing-1")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer s.Close()
	prices := func(rs []consumer.Record) []int { return []int{12, 40, 75}[:len(rs)] }
	err = s.PipeBatches(ctx, c, func(ctx context.Context, tx *txn.Tx, rs []consumer.Record) error {
		for i, price := range prices(rs) {
			if err := tx.Submit(ctx, producer.Record{Topic: "invoices", Value: fmt.Appendf(nil, "%s %d", rs[i].Value, price)}, nil); err != nil {
				return err
			}
		}
		return nil
	}, txn.CommitEvery(30*time.Second), txn.CommitRecords(3), txn.OnCommit(func(int) { interrupt() }), txn.OnAbort(func(cause error) { fmt.Println(cause) }))
	fmt.Println(errors.Is(err, context.Canceled))
	invoices(context.WithoutCancel(ctx), cl, 3)
	// Output:
	// true
	// book 12
	// lamp 40
	// chair 75
}

// A handler with state in memory, the number of orders so far. OnCommit saves it, and OnAbort restores it, because the same
// orders are delivered again.
func ExampleOnAbort() {
	ctx, interrupt := context.WithCancel(context.Background())
	defer interrupt()
	cl, c, end := shop(ctx)
	defer end()
	s, err := txn.New(ctx, cl, "billing-1")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer s.Close()
	number, committed := 0, 0
	err = s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
		number++
		return tx.Submit(ctx, producer.Record{Topic: "invoices", Value: fmt.Appendf(nil, "%d: %s", number, r.Value)}, nil)
	}, txn.OnAbort(func(error) { number = committed }), txn.OnCommit(func(int) {
		if committed = number; committed == 3 {
			interrupt()
		}
	}))
	fmt.Println(err)
	invoices(context.WithoutCancel(ctx), cl, 3)
	// Output:
	// context canceled
	// 1: book
	// 2: lamp
	// 3: chair
}

// A loop of your own. The transaction commits the offsets of the records that c has returned. When it fails, c returns the same records
// again.
func ExampleSession_Consume() {
	ctx := context.Background()
	cl, c, end := shop(ctx)
	defer end()
	s, err := txn.New(ctx, cl, "billing-1")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer s.Close()
	stop, err := s.Consume(c)
	if err != nil {
		fmt.Println(err)
		return
	}
	defer stop()
	for attempt := 1; attempt <= 2; attempt++ {
		orders, err := c.Poll(ctx, 3)
		if err != nil {
			fmt.Println(err)
			return
		}
		err = s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error {
			for _, r := range orders {
				if err := tx.Submit(ctx, producer.Record{Topic: "invoices", Value: r.Value}, nil); err != nil {
					return err
				}
			}
			if attempt == 1 {
				return errors.New("the printer is on fire")
			}
			return nil
		})
		fmt.Println(len(orders), err)
	}
	invoices(ctx, cl, 3)
	// Output:
	// 3 the printer is on fire
	// 3 <nil>
	// book
	// lamp
	// chair
}

// These are the steps that Session.Consume performs for you.
func Example_intake() {
	ctx := context.Background()
	cl, c, end := shop(ctx)
	defer end()
	s, err := txn.New(ctx, cl, "billing-1")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer s.Close()
	in, err := seam.IntakeFor(c, "billing-1")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer in.Release()
	for _, commit := range []bool{false, true} {
		orders, err := c.Poll(ctx, 2)
		if err != nil {
			fmt.Println(err)
			return
		}
		tx, err := s.Begin(ctx)
		if err != nil {
			fmt.Println(err)
			return
		}
		for _, r := range orders {
			tx.Submit(ctx, producer.Record{Topic: "invoices", Value: r.Value}, nil) // Commit reports any failure
		}
		p, err := in.Portion()
		if err == nil {
			err = errors.Join(tx.SendOffsets(ctx, p.Group, p.Generation, p.Offsets), in.Err())
		}
		if commit {
			err = errors.Join(err, tx.Commit(ctx))
			in.Settle(p)
		} else {
			err = errors.Join(err, tx.Abort(ctx), in.Rewind(ctx))
		}
		fmt.Println(len(orders), orders[0].Offset, err)
	}
	have, err := c.Committed(ctx)
	fmt.Println(have[consumer.TopicPartition{Topic: "orders"}].At, err)
	// Output:
	// 2 0 <nil>
	// 2 0 <nil>
	// 2 <nil>
}

// An order becomes an invoice or a dead letter, exactly once.
func ExamplePipeTyped() {
	ctx, interrupt := context.WithCancel(context.Background())
	defer interrupt()
	cl, c, end := shop(ctx)
	defer end()
	if _, err := admin.New(cl).EnsureTopics(ctx, []admin.NewTopic{{Name: "orders-dead", Partitions: 1}}); err != nil {
		fmt.Println(err)
	}
	s, err := txn.New(ctx, cl, "billing-1")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer s.Close()
	orders, left := consumer.NewTyped(c, consumer.String, consumer.String), 3
	txn.PipeTyped(ctx, s, orders, func(ctx context.Context, tx *txn.Tx, r consumer.TypedRecord[string, string]) error {
		if r.Value == "lamp" {
			return consumer.Permanent(errors.New("sold out"))
		}
		return producer.NewTyped(tx, "invoices", producer.String, producer.String).Submit(ctx, r.Key, strings.ToUpper(r.Value), nil)
	}, txn.DeadLetter("orders-dead"), txn.CommitEvery(10*time.Millisecond), txn.OnCommit(func(records int) {
		if left -= records; left == 0 {
			interrupt()
		}
	}))
	invoices(context.Background(), cl, 2)
	// Output:
	// BOOK
	// CHAIR
}

func invoiceOf(order []byte) []byte {
	if order == nil {
		return nil // a tombstone stays one
	}
	return bytes.ToUpper(order)
}

// untilInvoices returns a ctx that is canceled when n invoices have been printed. A service would use a signal instead.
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
		return []producer.Record{{Topic: "invoices", Key: r.Key, Value: invoiceOf(r.Value)}}, nil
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
