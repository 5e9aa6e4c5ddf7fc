package producer_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/partition"
)

// connect starts a broker in this process, with a topic of two partitions, and returns a client for it.
func connect() (cl *client.Client, stop func()) {
	k, err := fakebroker.New(fakebroker.Topic("orders", 2))
	if err != nil {
		log.Fatal(err)
	}
	if cl, err = client.New(client.Cluster(k)); err != nil {
		log.Fatal(err)
	}
	return cl, func() {
		cl.Shutdown(context.Background())
		k.Shutdown(context.Background())
	}
}

func Example() {
	cl, stop := connect()
	defer stop()
	ctx := context.Background()
	p, err := producer.New(cl)
	if err != nil {
		log.Fatal(err)
	}
	ack, err := p.Send(ctx, producer.Record{Topic: "orders", Key: []byte("42"), Value: []byte("book")})
	fmt.Println(ack.Topic, ack.Offset, err)
	fmt.Println(p.Close())
	// Output:
	// orders 0 <nil>
	// <nil>
}

func ExampleNew() {
	cl, stop := connect()
	defer stop()
	p, err := producer.New(cl, producer.Linger(20*time.Millisecond), producer.Compression(producer.Zstd), producer.Durable())
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()
	fmt.Println(p.Config().DeliveryTimeout, p.Config().Compression)
	// Output: 10m0s zstd
}

func ExampleNew_mistakes() {
	cl, stop := connect()
	defer stop()
	_, err := producer.New(cl, producer.Idempotent(true), producer.Acks(producer.AcksLeader),
		producer.Linger(-time.Second))
	fmt.Println(err)
	// Output:
	// acks=1: idempotence needs acks=all; set it, or enable.idempotence=false
	// linger.ms=-1s: must not be negative
}

// The configuration of a Java service.
func ExampleProperties() {
	cl, stop := connect()
	defer stop()
	p, err := producer.New(cl, producer.Properties(map[string]string{
		"bootstrap.servers": "broker1:9092", // for the client
		"linger.ms":         "50",
		"value.serializer":  "org.apache.kafka.common.serialization.StringSerializer",
	}))
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()
	_, err = producer.Any(p, "orders").Send(context.Background(), nil, "book")
	fmt.Println(p.Config().Linger, err)
	// Output: 50ms <nil>
}

func ExampleProperties_mistakes() {
	cl, stop := connect()
	defer stop()
	_, err := producer.New(cl, producer.Properties(map[string]string{
		"linger":            "5",
		"partitioner.class": "org.apache.kafka.clients.producer.internals.DefaultPartitioner",
	}))
	fmt.Println(err)
	// Output:
	// linger: is not a configuration key of this client; did you mean linger.ms?
	// partitioner.class=org.apache.kafka.clients.producer.internals.DefaultPartitioner: was removed in Kafka 4.0 (KIP-794): leave partitioner.class out, the default does the same
}

func ExampleProducer_Submit() {
	cl, stop := connect()
	defer stop()
	ctx := context.Background()
	p, _ := producer.New(cl)
	for _, v := range []string{"book", "lamp", "chair"} {
		err := p.Submit(ctx, producer.Record{Topic: "orders", Value: []byte(v)}.To(1), func(a producer.Ack, err error) {
			fmt.Println(v, a.Offset, err)
		})
		if err != nil {
			log.Fatal(err)
		}
	}
	p.Shutdown(ctx)
	// Output:
	// book 0 <nil>
	// lamp 1 <nil>
	// chair 2 <nil>
}

func ExampleProducer_TrySubmit() {
	cl, stop := connect()
	defer stop()
	ctx := context.Background()
	p, _ := producer.New(cl, producer.BufferMemory(64<<10), producer.Linger(time.Hour), producer.DeliveryTimeout(2*time.Hour))
	defer p.Close()
	if err := p.Warm(ctx, "orders"); err != nil {
		log.Fatal(err)
	}
	var err error
	for err == nil {
		err = p.TrySubmit(producer.Record{Topic: "orders", Value: make([]byte, 3000)}.To(0), nil)
	}
	fmt.Println(errors.Is(err, producer.ErrBufferFull), errors.Is(err, producer.ErrNotWritten))
	// Output: true true
}

func ExampleProducer_SendAll() {
	cl, stop := connect()
	defer stop()
	ctx := context.Background()
	p, _ := producer.New(cl)
	defer p.Close()
	n, err := p.SendAll(ctx, slices.Values([]producer.Record{
		{Topic: "orders", Value: []byte("book")},
		{Topic: "orders", Value: []byte("lamp")},
	}))
	fmt.Println(n, err)
	// Output: 2 <nil>
}

func ExampleProducer_Flush() {
	cl, stop := connect()
	defer stop()
	ctx := context.Background()
	p, _ := producer.New(cl, producer.Linger(time.Minute))
	defer p.Close()
	p.Submit(ctx, producer.Record{Topic: "orders", Value: []byte("book")}, func(producer.Ack, error) { fmt.Println("written") })
	fmt.Println(p.Flush(ctx))
	// Output:
	// written
	// <nil>
}

// After an error, check whether the record was written before you send it again.
func ExampleProducer_Send_failed() {
	cl, stop := connect()
	defer stop()
	ctx := context.Background()
	p, _ := producer.New(cl)
	defer p.Close()
	_, err := p.Send(ctx, producer.Record{Topic: "orders", Value: make([]byte, 2<<20)})
	switch {
	case err == nil:
		fmt.Println("it is there")
	case errors.Is(err, producer.ErrNotWritten):
		fmt.Println("it is not there, and may be sent again:", errors.Is(err, producer.ErrRecordTooLarge))
	default:
		fmt.Println("it may be there")
	}
	// Output: it is not there, and may be sent again: true
}

func ExampleRecord_To() {
	r := producer.Record{Topic: "orders", Value: []byte("book")}
	_, chosen := r.Partition()
	partition, ok := r.To(0).Partition()
	fmt.Println(chosen, partition, ok)
	// Output: false 0 true
}

func ExampleNewTyped() {
	cl, stop := connect()
	defer stop()
	ctx := context.Background()
	p, _ := producer.New(cl)
	defer p.Close()
	type order struct{ Item string }
	orders := producer.NewTyped(p, "orders", producer.Int64, producer.JSON[order])
	ack, err := orders.Send(ctx, 42, order{"book"})
	fmt.Println(ack.Offset, err)
	// Output: 0 <nil>
}

func ExamplePartitioner() {
	cl, stop := connect()
	defer stop()
	ctx := context.Background()
	p, _ := producer.New(cl, producer.Partitioner(partition.RoundRobin()))
	defer p.Close()
	for range 4 {
		ack, _ := p.Send(ctx, producer.Record{Topic: "orders"})
		fmt.Println(ack.Partition)
	}
	// Output:
	// 0
	// 1
	// 0
	// 1
}

type stamp struct{}

func (stamp) OnSend(ctx context.Context, r *producer.Record) (context.Context, error) {
	r.Headers = append(r.Headers, producer.Header{Key: "sent-by", Value: []byte("example")})
	return ctx, nil
}

func (stamp) OnEnd(_ context.Context, r *producer.Record, a producer.Ack, err error) {
	fmt.Println("ended", r.Topic, a.Offset, err)
}

func ExampleIntercept() {
	cl, stop := connect()
	defer stop()
	ctx := context.Background()
	p, _ := producer.New(cl, producer.Intercept(stamp{}))
	defer p.Close()
	p.Send(ctx, producer.Record{Topic: "orders", Value: []byte("book")})
	// Output: ended orders 0 <nil>
}

func ExampleProducer_Send() {
	cl, stop := connect()
	defer stop()
	p, _ := producer.New(cl)
	defer p.Close()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	ack, err := p.Send(ctx, producer.Record{Topic: "orders", Value: []byte("book"), Headers: []producer.Header{{Key: "shop", Value: []byte("7")}}}.To(1))
	fmt.Println(ack.Partition, ack.Offset, err)
	// Output: 1 0 <nil>
}

// Shutdown has a time limit of your own. Its error counts the records that were lost.
func ExampleProducer_Shutdown() {
	k, _ := fakebroker.New(fakebroker.Topic("orders", 1))
	cl, _ := client.New(client.Cluster(k))
	defer cl.Close()
	p, _ := producer.New(cl)
	p.Warm(context.Background(), "orders")
	k.Shutdown(context.Background()) // the broker never returns
	p.Submit(context.Background(), producer.Record{Topic: "orders", Value: []byte("book")}, nil)
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	var lost *producer.LostError
	if errors.As(p.Shutdown(ctx), &lost) {
		fmt.Println("not written:", lost.NotWritten, "unknown:", lost.Unknown)
	}
	// Output: not written: 1 unknown: 0
}

func ExampleProducer_Warm() {
	cl, stop := connect()
	defer stop()
	ctx := context.Background()
	p, _ := producer.New(cl)
	defer p.Close()
	fmt.Println(p.Warm(ctx, "orders"))
	n, _ := p.Partitions(ctx, "orders")
	fmt.Println(n, p.TrySubmit(producer.Record{Topic: "orders", Value: []byte("book")}, nil))
	// Output:
	// <nil>
	// 2 <nil>
}

// The properties name the encodings, as in a Java program.
func ExampleAny() {
	cl, stop := connect()
	defer stop()
	p, err := producer.New(cl, producer.Properties(map[string]string{
		"key.serializer":   "org.apache.kafka.common.serialization.LongSerializer",
		"value.serializer": "json",
	}))
	if err != nil {
		log.Fatal(err)
	}
	defer p.Close()
	_, err = producer.Any(p, "orders").Send(context.Background(), 42, map[string]any{"item": "book"})
	fmt.Println(err)
	// Output: <nil>
}

func ExampleJSON() {
	b, null, err := producer.JSON(nil, map[string]int{"n": 1})
	fmt.Println(string(b), null, err)
	// Output: {"n":1} false <nil>
}

func ExampleRecord() {
	cl, stop := connect()
	defer stop()
	p, _ := producer.New(cl)
	defer p.Close()
	r := producer.Record{
		Topic:     "orders",
		Key:       []byte("42"),
		Value:     []byte("book"),
		Headers:   producer.Headers{{Key: "shop", Value: []byte("7")}},
		Timestamp: time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC),
	}
	ack, err := p.Send(context.Background(), r.To(1)) // to partition 1
	fmt.Println(ack.Partition, ack.Timestamp.UTC(), err)
	// Output: 1 2026-07-01 12:00:00 +0000 UTC <nil>
}

func ExampleHeaders_Get() {
	h := producer.Headers{{Key: "trace", Value: []byte("a1")}, {Key: "shop", Value: []byte("7")}}
	fmt.Printf("%s %v\n", h.Get("shop"), h.Get("user") == nil)
	// Output: 7 true
}

func ExampleHeaders_Set() {
	read := producer.Headers{{Key: "trace", Value: []byte("a1")}, {Key: "shop", Value: []byte("7")}}
	r := producer.Record{Topic: "orders", Headers: read}
	r.Headers.Set("trace", []byte("b2"))
	fmt.Printf("%s\n%s\n", r.Headers, read)
	// Output:
	// [{shop 7} {trace b2}]
	// [{trace a1} {shop 7}]
}

func ExampleProducer_SendEach() {
	cl, stop := connect()
	defer stop()
	p, _ := producer.New(cl)
	defer p.Close()
	results, _ := p.SendEach(context.Background(), []producer.Record{
		{Topic: "orders", Key: []byte("42"), Value: []byte("book")},
		{Topic: "orders", Key: []byte("42"), Value: make([]byte, 2<<20)},
		{Topic: "orders", Key: []byte("42"), Value: []byte("pen")},
	})
	for _, r := range results {
		fmt.Println(r.Offset, errors.Is(r.Err, producer.ErrRecordTooLarge))
	}
	// Output:
	// 0 false
	// -1 true
	// 1 false
}

// A record without a callback costs nothing extra. If it is lost, that is logged and reported by Close.
func ExampleProducer_Submit_withoutCallback() {
	cl, stop := connect()
	defer stop()
	p, _ := producer.New(cl)
	for range 1000 {
		if err := p.Submit(context.Background(), producer.Record{Topic: "orders", Value: []byte("book")}, nil); err != nil {
			fmt.Println(err)
		}
	}
	fmt.Println(p.Close())
	// Output: <nil>
}

// Close sends the remaining records, even though the program's context has been canceled.
func ExampleProducer_Close() {
	cl, stop := connect()
	defer stop()
	ctx, cancel := context.WithCancel(context.Background()) // as signal.NotifyContext does at a signal
	p, _ := producer.New(cl, producer.Linger(time.Minute))
	p.Submit(ctx, producer.Record{Topic: "orders", Value: []byte("book")}, func(a producer.Ack, err error) {
		fmt.Println("offset", a.Offset, err)
	})
	cancel()
	fmt.Println(p.Close())
	// Output:
	// offset 0 <nil>
	// <nil>
}

// Abandon is for tests of what happens when a program dies.
func ExampleProducer_Abandon() {
	cl, stop := connect()
	defer stop()
	ctx := context.Background()
	p, _ := producer.New(cl, producer.Linger(time.Minute))
	p.Submit(ctx, producer.Record{Topic: "orders", Value: []byte("book")}, func(_ producer.Ack, err error) {
		fmt.Println("lost:", err != nil)
	})
	p.Abandon()
	// Output: lost: true
}

func ExampleProducer_Partitions() {
	cl, stop := connect()
	defer stop()
	ctx := context.Background()
	p, _ := producer.New(cl)
	defer p.Close()
	n, err := p.Partitions(ctx, "orders")
	fmt.Println(n, err)
	// Output: 2 <nil>
}
