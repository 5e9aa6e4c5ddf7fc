package producer_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/producer"
)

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

// A record without a callback costs nothing extra. If it is lost, the log and the error of Close say so.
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

// Close sends what is left, although the context of the program has ended.
func ExampleProducer_Close() {
	cl, stop := connect()
	defer stop()
	ctx, cancel := context.WithCancel(context.Background()) // as signal.NotifyContext makes it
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
