// Command pipeline reads a topic and writes each record in capitals to another topic, exactly once.
package main

import (
	"bytes"
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		log.Fatal(err)
	}
	if err := errors.Join(capitals(ctx, cl), cl.Close()); err != nil {
		log.Fatal(err)
	}
}

func capitals(ctx context.Context, cl *client.Client) error {
	c, err := consumer.New(cl, consumer.Group("capitals"), consumer.Topics("in"))
	if err != nil {
		return err
	}
	defer c.Close()
	host, err := os.Hostname()
	if err != nil {
		return err
	}
	s, err := txn.New(ctx, cl, "capitals-"+host) // each running instance needs its own id
	if err != nil {
		return err
	}
	defer s.Close()
	return s.Transform(ctx, c, func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
		out := producer.Record{Topic: "out", Key: r.Key}
		if r.Value != nil { // keeps tombstones
			out.Value = bytes.ToUpper(r.Value)
		}
		return []producer.Record{out}, nil
	}, consumer.GracePeriod(10*time.Second))
}
