// Command pipeline reads a topic and writes each record in capitals to another topic, exactly once.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/ottla-kafka/ottla/client"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		log.Fatal(err)
	}

	err = capitals(ctx, cl)
	if errors.Is(err, context.Cause(ctx)) { // a signal has stopped it, and finished work is committed
		err = nil
	}
	if err := errors.Join(err, cl.Close()); err != nil {
		log.Fatal(err)
	}
}
