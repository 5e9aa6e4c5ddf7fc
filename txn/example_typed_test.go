package txn_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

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
