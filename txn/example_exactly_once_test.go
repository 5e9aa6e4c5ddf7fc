package txn_test

import (
	"bytes"
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// billing turns each order into an invoice, exactly once, until ctx is done.
func billing(ctx context.Context, cl *client.Client) error {
	s, err := txn.New(ctx, cl, "billing-1")
	if err != nil {
		return err
	}
	defer s.Close()
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
	if err != nil {
		return err
	}
	defer c.Close()
	return s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
		return tx.Submit(ctx, producer.Record{Topic: "invoices", Key: r.Key, Value: capitals(r.Value)}, nil)
	})
}

func capitals(value []byte) []byte {
	if value == nil {
		return nil // a tombstone stays one
	}
	return bytes.ToUpper(value)
}

// The function billing is a whole exactly-once pipeline.
func Example_exactlyOnce() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	cl, _, end := shop(context.Background()) // with three orders
	defer end()
	go func() {
		invoices(ctx, cl, 3)
		stop()
	}()
	fmt.Println(billing(ctx, cl))
	// Output:
	// BOOK
	// LAMP
	// CHAIR
	// context canceled
}
