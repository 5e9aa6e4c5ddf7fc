// Command pipeline reads a topic and writes each record in capitals to another topic, exactly once.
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

	err = capitals(ctx, cl)
	if err := errors.Join(err, cl.Close()); err != nil {
		log.Fatal(err)
	}
}
