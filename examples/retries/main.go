// Command retries posts each order to a payment API. It follows the API's rate limit, waits while the API is down, and
// retries a failed order after a minute and after an hour. When the cause of dead letters is fixed,
// "ottla redrive billing-dead --execute" sends them back.
//
//	ottla dev --topic orders:3 --topic billing-retry-1m:3 --topic billing-retry-1h:3 --topic billing-dead:1
//	go run ./examples/retries http://localhost:8000/charges
package main

import (
	"context"
	"errors"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: retries URL")
	}
	if err := run(payments{&http.Client{Timeout: 20 * time.Second}, os.Args[1]}); err != nil {
		log.Fatal(err)
	}
}

// run works until an error, Ctrl-C or SIGTERM. After a signal, the running handlers finish and are committed.
func run(api payments) error {
	cl, err := client.New(client.Seeds("localhost:9092"), client.CloseTimeout(4*time.Second))
	if err != nil {
		return err
	}
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
	if err != nil {
		return errors.Join(err, cl.Close())
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err = bill(ctx, c, api)
	return errors.Join(err, cl.Close())
}
