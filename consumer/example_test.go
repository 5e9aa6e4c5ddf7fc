package consumer_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// start starts a broker in this process. Its topic fruit has one batch of three records in partition 0, and one record
// in partition 1.
func start() *fakebroker.Cluster {
	k, err := fakebroker.New(fakebroker.Topic("fruit", 2))
	if err != nil {
		panic(err)
	}
	cl := connect(k)
	defer cl.Close()
	p, err := producer.New(cl, producer.Linger(time.Second)) // Close sends the records together
	if err != nil {
		panic(err)
	}
	for partition, names := range [][]string{{"apple", "pear", "plum"}, {"lime"}} {
		for i, name := range names {
			r := producer.Record{Topic: "fruit", Key: []byte{byte('a' + i)}, Value: []byte(name), Timestamp: time.Unix(int64(i), 0)}
			p.Submit(context.Background(), r.To(int32(partition)), nil)
		}
	}
	if err := p.Close(); err != nil {
		panic(err)
	}
	return k
}

// connect returns a client for the broker. A program would pass client.Seeds instead.
func connect(k *fakebroker.Cluster) *client.Client {
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		panic(err)
	}
	return cl
}

func ExampleTopics() {
	k := start()
	defer k.Close()
	cl := connect(k)
	defer cl.Close()
	// Without a group the consumer reads all partitions of its topics.
	c, err := consumer.New(cl, consumer.Topics("fruit"), consumer.From(consumer.Earliest))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer c.Close()
	var names []string
	for len(names) < 4 {
		records, err := c.Poll(context.Background(), 0)
		if err != nil {
			fmt.Println(err)
			return
		}
		for _, r := range records {
			names = append(names, string(r.Value))
		}
	}
	slices.Sort(names)
	fmt.Println(names)
	// Output: [apple lime pear plum]
}

func ExampleConsumer_Records() {
	k := start()
	defer k.Close()
	ctx := context.Background()
	cl := connect(k)
	defer cl.Close()
	c, _ := consumer.New(cl, consumer.Assign("fruit", 0), consumer.From(consumer.Earliest))
	defer c.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for r, err := range c.Records(ctx) {
		if err != nil {
			fmt.Println(err) // ctx was canceled; no record is lost
			break
		}
		fmt.Println(r.Timestamp.UTC().Format("05.0"), string(r.Value))
		if string(r.Value) == "plum" {
			cancel() // as a signal would, in a program
		}
	}
	// Output:
	// 00.0 apple
	// 01.0 pear
	// 02.0 plum
	// context canceled
}

func ExampleNew() {
	k := start()
	defer k.Close()
	ctx := context.Background()
	cl := connect(k) // one client for everything: connections and memory are shared
	defer cl.Close()
	for p := range int32(2) {
		c, err := consumer.New(cl, consumer.Assign("fruit", p), consumer.From(consumer.Latest))
		fmt.Println(c != nil, err)
		c.Shutdown(ctx) // before the client
	}
	_, err := consumer.New(cl, consumer.Assign("fruit", 0), consumer.MaxBytes(-1))
	fmt.Println(err)
	// Output:
	// true <nil>
	// true <nil>
	// consumer: fetch.max.bytes=-1: must be from 0 to 2147483647
}

func ExampleConsumer_OffsetsForTimes() {
	k := start()
	defer k.Close()
	ctx := context.Background()
	cl := connect(k)
	defer cl.Close()
	c, _ := consumer.New(cl, consumer.Topics("fruit"))
	defer c.Close()
	tp := consumer.TopicPartition{Topic: "fruit", Partition: 0}
	found, err := c.OffsetsForTimes(ctx, map[consumer.TopicPartition]time.Time{tp: time.UnixMilli(500)})
	fmt.Println(found[tp].Offset, found[tp].Timestamp.UnixMilli(), err)
	// Output: 1 1000 <nil>
}

func ExampleAny() {
	k := start()
	defer k.Close()
	ctx := context.Background()
	cl := connect(k)
	defer cl.Close()
	c, _ := consumer.New(cl, consumer.Assign("fruit", 1), consumer.From(consumer.Earliest), consumer.Properties(map[string]string{ // of a Java service
		"value.deserializer": "org.apache.kafka.common.serialization.StringDeserializer",
	}))
	defer c.Close()
	for r, err := range consumer.Any(c).Records(ctx) {
		fmt.Printf("%T %T %v %v\n", r.Key, r.Value, r.Value, err)
		break
	}
	// Output: []uint8 string lime <nil>
}

func ExampleOnEvent() {
	k := start()
	defer k.Close()
	ctx := context.Background()
	cl := connect(k)
	defer cl.Close()
	c, _ := consumer.New(cl, consumer.AssignAt("fruit", 1, consumer.AtOffset(70)), consumer.From(consumer.Earliest),
		consumer.OnEvent(func(e consumer.Event) {
			if e.Kind == consumer.EventReset {
				fmt.Println(e.TopicPartition, e.Old.Offset, "->", e.New.Offset, e.Reason)
			}
		}))
	defer c.Close()
	rs, _ := c.Poll(ctx, 1)
	fmt.Println(string(rs[0].Value))
	// Output:
	// fruit-1 70 -> 0 the offset is out of range
	// lime
}

func ExampleConsumer_Batches() {
	k := start()
	defer k.Close()
	ctx := context.Background()
	cl := connect(k)
	defer cl.Close()
	c, _ := consumer.New(cl, consumer.AssignAt("fruit", 0, consumer.AtOffset(1)))
	defer c.Close()
	for b, err := range c.Batches(ctx) {
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Printf("offsets %d to %d, codec %s\n", b.FirstOffset, b.LastOffset, b.Codec)
		for r := range b.Records() {
			fmt.Println(r.Offset, string(r.Value))
		}
		break
	}
	// Output:
	// offsets 0 to 2, codec none
	// 1 pear
	// 2 plum
}

func ExampleConsumer_Poll() {
	k := start()
	defer k.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	cl := connect(k)
	defer cl.Close()
	c, _ := consumer.New(cl, consumer.Assign("fruit", 0), consumer.From(consumer.At(time.UnixMilli(900))))
	defer c.Close()
	rs, err := c.Poll(ctx, 10)
	fmt.Println(len(rs), err)
	fmt.Println(string(rs[0].Value), rs[0].Timestamp.UTC().Format(time.TimeOnly))
	// Output:
	// 2 <nil>
	// pear 00:00:01
}

func ExampleConsumer_Seek() {
	k := start()
	defer k.Close()
	ctx := context.Background()
	cl := connect(k)
	defer cl.Close()
	c, _ := consumer.New(cl, consumer.Assign("fruit", 0), consumer.From(consumer.Earliest))
	defer c.Close()
	n := 0
	for r, err := range c.Records(ctx) {
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(string(r.Value))
		if n++; n == 2 {
			c.Seek(r.TopicPartition(), consumer.Earliest) // the next record is the first again
		}
		if n == 3 {
			break
		}
	}
	// Output:
	// apple
	// pear
	// apple
}

func ExampleConsumer_Pause() {
	k := start()
	defer k.Close()
	ctx := context.Background()
	cl := connect(k)
	defer cl.Close()
	c, _ := consumer.New(cl, consumer.Assign("fruit", 0, 1), consumer.From(consumer.Earliest))
	defer c.Close()
	c.Pause(consumer.TopicPartition{Topic: "fruit", Partition: 0})
	rs, err := c.Poll(ctx, 10)
	fmt.Println(len(rs), string(rs[0].Value), err)
	// Output: 1 lime <nil>
}

// startDamaged starts a broker whose topic fruit has three batches. The second one has been damaged on the disk.
func startDamaged(dir string) *fakebroker.Cluster {
	k, err := fakebroker.New(fakebroker.Dir(dir), fakebroker.Topic("fruit", 1))
	if err != nil {
		panic(err)
	}
	cl := connect(k)
	p, _ := producer.New(cl)
	for _, name := range []string{"apple", "pear", "plum"} {
		p.Send(context.Background(), producer.Record{Topic: "fruit", Value: []byte(name)})
	}
	cl.Close()
	k.Close()

	segment := filepath.Join(dir, "fruit-0", "00000000000000000000.log")
	data, err := os.ReadFile(segment)
	if err != nil {
		panic(err)
	}
	data = bytes.Replace(data, []byte("pear"), []byte("bear"), 1) // the checksum is wrong now
	if err := os.WriteFile(segment, data, 0o600); err != nil {
		panic(err)
	}

	k, err = fakebroker.New(fakebroker.Dir(dir))
	if err != nil {
		panic(err)
	}
	return k
}

// A damaged batch halts its partition. This program skips it and continues.
func ExampleCorruptError() {
	dir, err := os.MkdirTemp("", "ottla")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	k := startDamaged(dir)
	defer k.Close()
	cl := connect(k)
	defer cl.Close()
	c, _ := consumer.New(cl, consumer.Assign("fruit", 0), consumer.From(consumer.Earliest))
	defer c.Close()
	for r, err := range c.Records(context.Background()) {
		var damaged *consumer.CorruptError
		switch {
		case errors.As(err, &damaged) && damaged.Next >= 0:
			fmt.Println("left out:", damaged.TopicPartition, "offsets", damaged.Offset, "to", damaged.Next-1)
			c.Seek(damaged.TopicPartition, consumer.AtOffset(damaged.Next))
		case err != nil:
			fmt.Println(err)
			return
		default:
			fmt.Println(string(r.Value))
		}
		if r.Offset == 2 {
			break
		}
	}
	// Output:
	// apple
	// left out: fruit-0 offsets 1 to 1
	// plum
}

func ExampleConsumer_Add() {
	k := start()
	defer k.Close()
	ctx := context.Background()
	cl := connect(k)
	defer cl.Close()
	c, _ := consumer.New(cl, consumer.Assign("fruit", 0))
	defer c.Close()
	c.Add(consumer.Assignment{TopicPartition: consumer.TopicPartition{Topic: "fruit", Partition: 1}, Start: consumer.Earliest})
	rs, _ := c.Poll(ctx, 10)
	fmt.Println(string(rs[0].Value))
	for _, p := range c.Partitions() {
		fmt.Println(p, "lag", p.Lag())
	}
	// Output:
	// lime
	// fruit-0 position 3 end 3 lag 0
	// fruit-1 position 1 end 1 lag 0
}

func ExampleConsumer_EndOffsets() {
	k := start()
	defer k.Close()
	ctx := context.Background()
	cl := connect(k)
	defer cl.Close()
	c, _ := consumer.New(cl, consumer.Topics("fruit"))
	defer c.Close()
	tp := consumer.TopicPartition{Topic: "fruit", Partition: 0}
	begin, _ := c.BeginningOffsets(ctx, tp)
	end, _ := c.EndOffsets(ctx, tp)
	at, _ := c.OffsetsForTimes(ctx, map[consumer.TopicPartition]time.Time{tp: time.UnixMilli(1500)})
	fmt.Println(begin[tp], end[tp], at[tp].Offset)
	// Output: 0 3 2
}

func ExampleConsumer_Lag() {
	k := start()
	defer k.Close()
	ctx := context.Background()
	cl := connect(k)
	defer cl.Close()
	c, _ := consumer.New(cl, consumer.Assign("fruit", 0), consumer.From(consumer.Earliest))
	defer c.Close()
	c.Poll(ctx, 1)
	lag, err := c.Lag(ctx)
	fmt.Println(lag, err)
	// Output: map[fruit-0:2] <nil>
}

// Readiness fails with any problem. Liveness fails only where a restart helps: when handlers hang.
func ExampleConsumer_Health() {
	k := start()
	defer k.Close()
	cl := connect(k)
	defer cl.Close()
	c, _ := consumer.New(cl, consumer.Assign("fruit", 0), consumer.From(consumer.Earliest))
	c.Poll(context.Background(), 1)
	h := c.Health()
	fmt.Println("ready:", h.OK && h.Joined, "live:", h.Stuck < 10*time.Minute || h.Outage > 0)
	c.Close()
	fmt.Println(c.Health().Problems)
	// Output:
	// ready: true live: true
	// [the consumer is closed]
}

func ExampleNewTyped() {
	k := start()
	defer k.Close()
	ctx := context.Background()
	cl := connect(k)
	defer cl.Close()
	c, _ := consumer.New(cl, consumer.Assign("fruit", 0), consumer.From(consumer.Earliest))
	defer c.Close()
	length := func(_ string, _ consumer.Headers, data []byte) (int, error) {
		if len(data) == 5 {
			return 0, errors.New("no fruit of five letters")
		}
		return len(data), nil
	}
	typed := consumer.NewTyped(c, consumer.String, length)
	for r, err := range typed.Records(ctx) {
		fmt.Println(r.Key, r.Value, err)
		if r.Raw.Offset == 1 {
			break
		}
	}
	// Output:
	// a 0 fruit-0 offset 0: decoding the value: no fruit of five letters
	// b 4 <nil>
}

// The configuration of a Java service.
func ExampleProperties() {
	c := consumer.DefaultConfig()
	consumer.Topics("orders")(&c)
	consumer.Properties(map[string]string{
		"bootstrap.servers": "localhost:9092", "fetch.min.bytes": "1024", "auto.offset.reset": "earliest", "isolation.level": "read_committed",
	})(&c)
	fmt.Println(c.MinBytes, c.From, c.Isolation, c.Validate())
	consumer.Properties(map[string]string{"fetch.min.byte": "1024"})(&c)
	fmt.Println(c.Validate())
	// Output:
	// 1024 earliest read_committed <nil>
	// fetch.min.byte: is not a configuration key of this client; did you mean fetch.min.bytes?
}

// A loop that is done with a record before it requests the next one needs half the CPU time with ReuseMemory. Copy what
// must live longer; converting a value to a string does that.
func ExampleReuseMemory() {
	k := start()
	defer k.Close()
	ctx := context.Background()
	cl := connect(k)
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Assign("fruit", 0), consumer.From(consumer.Earliest), consumer.ReuseMemory())
	if err != nil {
		fmt.Println(err)
		return
	}
	defer c.Close()
	var names []string
	for r, err := range c.Records(ctx) {
		if err != nil {
			fmt.Println(err)
			return
		}
		if names = append(names, string(r.Value)); r.Offset == 2 {
			break
		}
	}
	fmt.Println(names)
	// Output: [apple pear plum]
}
