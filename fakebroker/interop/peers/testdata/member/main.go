// Command member reads a topic in a group of the same name, and sets nothing else but a dead-letter topic. It fails for
// the value "bad", and prints each other one.
// groups_last_release_test.go builds it with this tree and with the last release.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

func main() {
	addr, name := os.Args[1], os.Args[2]
	signalled, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	cl, err := client.New(client.Seeds(addr))
	if err != nil {
		log.Fatal(err)
	}
	c, err := consumer.New(cl, consumer.Group(name), consumer.Topics(name))
	if err != nil {
		log.Fatal(err)
	}

	context.AfterFunc(signalled, func() { _ = c.Close() }) // the client's Close has the same error
	err = c.Run(context.Background(), func(_ context.Context, r consumer.Record) error {
		time.Sleep(20 * time.Millisecond) // so that each rebalance meets records in progress
		if string(r.Value) == "bad" {
			return errors.New("the record is bad")
		}
		_, err := fmt.Println(string(r.Value))
		return err
	}, consumer.DeadLetter(name+"-dead"))
	if signalled.Err() == nil {
		log.Fatal(errors.Join(errors.New("the call of Run has ended without a signal"), err))
	}
	if err := cl.Close(); err != nil {
		log.Fatal(err)
	}
}
