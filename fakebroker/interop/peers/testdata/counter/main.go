// Command counter is a stream application that sets no option. It counts the records of each value, in all and for each
// minute. It prints a line once it runs a task. streams_last_release_test.go builds it with this tree and with the last
// release.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/txn/stream"
)

type tally struct{ Records int }

func main() {
	addr, name := os.Args[1], os.Args[2]
	signalled, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	cl, err := client.New(client.Seeds(addr))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()

	app := stream.New(name)
	add := func(t tally, _ string) tally { return tally{t.Records + 1} }
	byValue := stream.KeyBy(stream.From[string, string](app, name+"-in"), "values", strings.ToLower)
	// The records are an hour old, so a version that compared their rows with the clock would delete them.
	stream.Fold(byValue, "totals", add).Expire(30 * time.Minute).Changes().To(name + "-totals")
	stream.Window(byValue, "minutes", stream.Windows{Size: time.Minute}, add).To(name + "-minutes")
	go func() { // ends with the process
		for !app.Ready() || len(app.Status()) == 0 {
			time.Sleep(50 * time.Millisecond)
		}
		fmt.Println("working")
	}()
	if err := app.Run(signalled, cl); signalled.Err() == nil || !errors.Is(err, context.Cause(signalled)) {
		log.Fatal(err)
	}
}
