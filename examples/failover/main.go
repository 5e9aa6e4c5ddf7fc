// Command failover starts three brokers, kills the leader of a partition while a producer writes, and prints what happens when.
//
//	go run ./examples/failover
//
// It takes about 15 s, because the brokers have Apache Kafka's timeouts. Its test does the same in virtual time, within milliseconds.
package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func main() {
	if err := run(context.Background(), os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "failover:", err)
		os.Exit(1)
	}
}

const orders = 30

func run(ctx context.Context, out io.Writer) error {
	k, err := fakebroker.New(fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
	if err != nil {
		return err
	}
	defer k.Close()
	cl, err := client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
	if err != nil {
		return err
	}
	defer cl.Close()
	p, err := producer.New(cl) // acks=all and idempotent, by default
	if err != nil {
		return err
	}

	leader, line := k.Leader("orders", 0), &timeline{k: k, out: out, began: time.Now()}
	line.say("broker %d leads orders-0, and is killed in a second; broker %d is the active controller", leader, k.Controller())
	wait := k.Play(ctx, fakebroker.Schedule{{At: time.Second, For: 14 * time.Second, Broker: leader, Is: fakebroker.Killed}})
	for i := range orders {
		sent := time.Now()
		if _, err := p.Send(ctx, producer.Record{Topic: "orders", Value: fmt.Append(nil, i)}); err != nil {
			return err
		}
		if took := time.Since(sent); took > time.Second {
			line.say("order %d is acknowledged after %.1f s", i, took.Seconds())
		}
		time.Sleep(100 * time.Millisecond)
	}
	if err := wait(); err != nil {
		return err
	}
	if err := k.AwaitISR(ctx, "orders", 0); err != nil {
		return err
	}

	records, err := k.Records("orders", 0, 0)
	if err != nil {
		return err
	}
	line.say("%d orders were sent, and the topic has %d", orders, len(records))
	return nil
}

// timeline prints lines with their times, among the events of a cluster.
type timeline struct {
	k     *fakebroker.Cluster
	out   io.Writer
	began time.Time
	shown int // how many events were printed
}

func (l *timeline) say(format string, args ...any) {
	for _, e := range l.k.Events()[l.shown:] {
		fmt.Fprintf(l.out, "%5.1f s  %s\n", e.At.Sub(l.began).Seconds(), e)
		l.shown++
	}
	fmt.Fprintf(l.out, "%5.1f s  %s\n", time.Since(l.began).Seconds(), fmt.Sprintf(format, args...))
}
