// Command enrich joins the orders of a database with their customers by a foreign key. It reads the topics of change
// data capture (CDC): a record is a row after its change, and a null value is a delete. A result changes when its order
// or its customer does. Run as many as you like.
//
//	ottla dev --topic orders:3 --topic customers:3 --topic enriched --topic enrich-dead
//	echo '{"id":1}={"name":"Ann"}' | ottla produce customers -k =
//	echo '{"id":7}={"customer_id":1,"item":"book"}' | ottla produce orders -k =
//	ottla consume enriched -o start -f '%k %s\n'
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
)

// Key is the primary key of a row.
type Key struct {
	ID int64 `json:"id"`
}

// Order is a row of the table orders.
type Order struct {
	CustomerID int64  `json:"customer_id"` // zero for NULL
	Item       string `json:"item"`
}

// Customer is a row of the table customers.
type Customer struct {
	Name string `json:"name"`
}

// Enriched is an order with its customer, if that exists.
type Enriched struct {
	Order
	Customer *Customer `json:"customer"`
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cl, err := client.New(client.Seeds("localhost:9092"), client.CloseTimeout(4*time.Second)) // it applies to each Close
	if err != nil {
		log.Fatal(err)
	}

	err = enrich().Run(ctx, cl)
	if err == context.Cause(ctx) { // only a signal; errors.Is would also hide a last commit that has failed
		err = nil
	}
	if err := errors.Join(err, cl.Close()); err != nil {
		log.Fatal(err)
	}
}
