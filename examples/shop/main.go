// Command shop joins orders with customers, adds up the revenue of each country by the hour, and sends a reminder for
// each order that is not paid within 30 minutes. All of that is exactly once. Run as many as you like.
//
//	ottla dev --topic orders:3 --topic customers:3 --topic revenue --topic reminders --topic shop-dead
//	echo 'ann={"Country":"NZ"}' | ottla produce customers -k =
//	echo 'ann={"ID":"7","Cents":900,"Paid":true}' | ottla produce orders -k =
//	ottla consume revenue reminders -f '%t %k %s\n'
//
// An hour's revenue comes two minutes after its end.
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

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cl, err := client.New(client.Seeds("localhost:9092"), client.CloseTimeout(4*time.Second)) // it applies to each Close
	if err != nil {
		log.Fatal(err)
	}

	err = shop().Run(ctx, cl)
	if err == context.Cause(ctx) { // only a signal; errors.Is would also hide a last commit that has failed
		err = nil
	}
	if err := errors.Join(err, cl.Close()); err != nil {
		log.Fatal(err)
	}
}
