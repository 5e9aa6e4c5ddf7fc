// Command retries posts each order to a payment API. It waits while the API is down, and retries a failed order after a minute and
// after an hour. When the cause of dead letters is fixed, "ottla redrive billing-dead --execute" sends them back.
//
//	ottla dev --topic orders:3 --topic billing-retry-1m:3 --topic billing-retry-1h:3 --topic billing-dead:1
//	go run ./examples/retries http://localhost:8000/charges
package main

import (
	"context"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: retries URL")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()
	log.Print("stopped: ", bill(ctx, cl, payments{&http.Client{Timeout: 30 * time.Second}, os.Args[1]}))
}
