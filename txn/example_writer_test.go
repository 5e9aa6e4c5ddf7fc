package txn_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// Each call is committed whole or not at all. A service calls Send from all its HTTP handlers.
func ExampleWriter() {
	ctx := context.Background()
	k, err := fakebroker.New(fakebroker.Topic("payments", 2), fakebroker.Topic("audit", 1))
	if err != nil {
		log.Fatal(err)
	}
	defer k.Close()
	cl, err := client.New(client.Cluster(k), client.Logger(nil))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()

	w, err := txn.NewWriter(cl, "checkout")
	if err != nil {
		log.Fatal(err)
	}
	defer w.Close()

	payment := producer.Record{Topic: "payments", Key: []byte("4711"), Value: []byte("12.00")}
	fmt.Println(w.Send(ctx, payment, producer.Record{Topic: "audit", Value: []byte("order 4711 was paid")}))

	err = w.Send(ctx, payment, producer.Record{Topic: "audit", Value: make([]byte, 2<<20)})
	fmt.Println(errors.Is(err, producer.ErrNotWritten), errors.Is(err, producer.ErrRecordTooLarge))
	// Output:
	// <nil>
	// true true
}
