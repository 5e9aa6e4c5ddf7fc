package fakebroker_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// started starts a cluster for an example. Your tests use fakebroker.Start(t, opts...) instead.
func started(opts ...fakebroker.Option) (ctx context.Context, k *fakebroker.Cluster, end func()) {
	ctx = context.Background()
	k, err := fakebroker.New(opts...)
	if err != nil {
		panic(err)
	}
	return ctx, k, func() { k.Shutdown(ctx) }
}

// write sends values with the key "k" in one batch. It makes only one attempt, so that the examples can show errors.
func write(k *fakebroker.Cluster, topic string, partition int32, values ...string) error {
	cl, err := client.New(client.Cluster(k), client.Logger(nil))
	if err != nil {
		return err
	}
	defer cl.Close()
	p, err := producer.New(cl, producer.Linger(time.Second), func(c *producer.Config) { c.Retries = 0 })
	if err != nil {
		return err
	}

	for _, v := range values {
		r := producer.Record{Topic: topic, Key: []byte("k"), Value: []byte(v)}
		if err := p.Submit(context.Background(), r.To(partition), nil); err != nil {
			return err
		}
	}
	return p.Close() // sends the batch, and reports lost records
}

// Read what is in a topic, without a consumer.
func ExampleCluster_Records() {
	_, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	write(k, "orders", 0, "one", "two", "three")
	records, err := k.Records("orders", 0, 1) // from offset 1
	for _, r := range records {
		fmt.Println(r.Offset, string(r.Key), string(r.Value))
	}
	fmt.Println(err)
	// Output:
	// 1 k two
	// 2 k three
	// <nil>
}

// Read the offsets of a partition.
func ExampleCluster_Offsets() {
	_, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	write(k, "orders", 0, "one", "two")
	o, err := k.Offsets("orders", 0)
	fmt.Printf("%+v %v\n", o, err)
	_, err = k.Offsets("orders", 7)
	fmt.Println(err)
	// Output:
	// {LogStart:0 LastStable:2 HighWatermark:2 LogEnd:2} <nil>
	// fakebroker: partition orders-7 does not exist
}

// See which requests the broker got, and how long they took.
func ExampleCluster_Metrics() {
	ctx, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	k.InjectDisk(fakebroker.DiskFault{Op: fakebroker.DiskWrite, Delay: 20 * time.Millisecond}) // shows in Local
	write(k, "orders", 0, "one")
	write(k, "orders", 0, "two")
	k.AwaitRequests(ctx, wire.KeyProduce, 2) // a request counts once its response is written
	all, _ := k.Metrics(ctx)
	for _, m := range all.Requests {
		if m.Key == wire.KeyProduce {
			fmt.Println(m.Key, m.Requests, m.RequestBytes > 100, m.Local > 0, m.Throttle)
		}
	}
	// Output: Produce 2 true true 0s
}

// Print what Prometheus would get.
func ExampleCluster_WriteMetrics() {
	ctx, k, end := started(fakebroker.Topic("orders", 3))
	defer end()
	var page strings.Builder
	if err := k.WriteMetrics(ctx, &page); err != nil {
		fmt.Println(err)
		return
	}
	for line := range strings.Lines(page.String()) {
		if strings.HasPrefix(line, "kafka_topic_partitions") {
			fmt.Print(line)
		}
	}
	// Output: kafka_topic_partitions{topic="orders"} 3
}

// Wait until the tested program has created a topic, instead of sleeping.
func ExampleCluster_AwaitTopic() {
	ctx, k, end := started()
	defer end()
	go k.CreateTopic(ctx, fakebroker.TopicSpec{Name: "orders", Partitions: 3})
	fmt.Println(k.AwaitTopic(ctx, "orders"))
	// Output: <nil>
}

// Wait until the tested program has sent two requests.
func ExampleCluster_AwaitRequests() {
	ctx, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	go func() {
		write(k, "orders", 0, "one")
		write(k, "orders", 0, "two")
	}()
	fmt.Println(k.AwaitRequests(ctx, wire.KeyProduce, 2), k.Requests(wire.KeyProduce))
	// Output: <nil> 2
}

// A stopped broker refuses connections. After Restart its data is back.
func ExampleCluster_Stop() {
	ctx, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	write(k, "orders", 0, "one")
	fmt.Println(k.Stop(ctx))
	_, err := k.DialContext(ctx, "tcp", k.Addrs()[0])
	fmt.Println(errors.Is(k.AwaitTopic(ctx, "orders"), fakebroker.ErrStopped), err != nil)
	k.Restart(ctx)
	o, err := k.Offsets("orders", 0)
	fmt.Println(o.HighWatermark, err)
	// Output:
	// <nil>
	// true true
	// 1 <nil>
}

// After a crash the broker recovers the data that it had written.
func ExampleCluster_Kill() {
	ctx, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	write(k, "orders", 0, "one", "two") // acknowledged
	fmt.Println(k.Kill(ctx), k.Restart(ctx))
	o, err := k.Offsets("orders", 0)
	fmt.Println(o.HighWatermark, err)
	// Output:
	// <nil> <nil>
	// 2 <nil>
}

// Keep the data of a cluster, and start others with it.
func ExampleCluster_Snapshot() {
	ctx, first, end := started(fakebroker.Topic("orders", 1))
	write(first, "orders", 0, "one", "two")
	seeded, err := first.Snapshot(ctx)
	end()
	fmt.Println(err)

	for range 2 {
		_, k, end := started(fakebroker.From(seeded))
		defer end()
		write(k, "orders", 0, "three")
		o, err := k.Offsets("orders", 0)
		fmt.Println(o.HighWatermark, err)
	}
	// Output:
	// <nil>
	// 3 <nil>
	// 3 <nil>
}

// Keep the data of a cluster in a file, such as testdata/seeded.tar.gz.
func ExampleSnapshot_Save() {
	dir, err := os.MkdirTemp("", "ottla")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	ctx, first, end := started(fakebroker.Topic("orders", 1))
	write(first, "orders", 0, "one", "two")
	s, err := first.Snapshot(ctx)
	end()
	if err == nil {
		err = s.Save(filepath.Join(dir, "seeded.tar.gz"))
	}
	fmt.Println(err)

	seeded, err := fakebroker.LoadSnapshot(filepath.Join(dir, "seeded.tar.gz")) // in another run
	_, k, end := started(fakebroker.From(seeded))
	defer end()
	records, _ := k.Records("orders", 0, 0)
	fmt.Println(len(records), err)
	// Output:
	// <nil>
	// 2 <nil>
}

// Disconnect is a short network failure: clients must connect again.
func ExampleCluster_Disconnect() {
	_, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	fmt.Println(write(k, "orders", 0, "one"))
	k.Disconnect()
	fmt.Println(write(k, "orders", 0, "two"))
	// Output:
	// <nil>
	// <nil>
}

// Other clients can connect in memory, too, if they accept a dial function.
func ExampleCluster_DialContext() {
	ctx, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	lost := k.Inject(fault.Produce().LoseResponse().Times(1))
	err := write(k, "orders", 0, "one") // client.Cluster(k) dials with k.DialContext
	if e, ok := errors.AsType[*producer.LostError](err); ok {
		fmt.Println("outcome unknown:", e.Unknown, "lost responses:", lost.Hits())
	}

	elsewhere, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer elsewhere.Close()
	conn, err := k.DialContext(ctx, "tcp", elsewhere.Addr().String())
	fmt.Println(conn != nil, err) // an address outside the cluster is dialed normally
	// Output:
	// outcome unknown: 1 lost responses: 1
	// true <nil>
}

// The next cluster with the same directory has the data, even if it is Apache Kafka.
func ExampleDir() {
	dir, err := os.MkdirTemp("", "ottla")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	ctx, k, _ := started(fakebroker.Dir(dir), fakebroker.Topic("orders", 2))
	write(k, "orders", 1, "one", "two")
	fmt.Println(k.Shutdown(ctx))

	_, k, end := started(fakebroker.Dir(dir))
	defer end()
	o, err := k.Offsets("orders", 1)
	fmt.Println(o.HighWatermark, err)
	// Output:
	// <nil>
	// 2 <nil>
}

// Broker configurations have Kafka's names.
func ExampleConfig() {
	_, k, end := started(fakebroker.Config("message.max.bytes", "1000"), fakebroker.Topic("orders", 1))
	defer end()
	err := write(k, "orders", 0, strings.Repeat("x", 2000))
	code, _ := errors.AsType[errcode.Code](err)
	fmt.Println(code.Error())
	// Output: MESSAGE_TOO_LARGE (10): the batch is larger than max.message.bytes of the topic
}

// Create a topic with configurations.
func ExampleTopicWith() {
	_, k, end := started(fakebroker.TopicWith(fakebroker.TopicSpec{
		Name: "small", Partitions: 1, Configs: map[string]string{"max.message.bytes": "500"},
	}))
	defer end()
	err := write(k, "small", 0, strings.Repeat("x", 600))
	fmt.Println(errors.Is(err, errcode.MessageTooLarge))
	// Output: true
}

// Wait until the tested program has written a record. The error says how far it came.
func ExampleCluster_AwaitRecords() {
	_, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	go write(k, "orders", 0, "one", "two") // the program
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	fmt.Println(k.AwaitRecords(ctx, "orders", 0, 2))
	records, err := k.Records("orders", 0, 0)
	fmt.Println(len(records), err)
	// Output:
	// <nil>
	// 2 <nil>
}

// For a broker whose clock is a month ahead, a new record is older than retention.ms.
func ExampleCluster_SkewClock() {
	k, err := fakebroker.New(fakebroker.Topic("orders", 1))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer k.Close()
	fmt.Println(write(k, "orders", 0, "book"), k.SkewClock(30*24*time.Hour), k.ApplyRetention(context.Background(), "orders"))
	fmt.Println(k.Records("orders", 0, 0))
	// Output:
	// <nil> <nil> <nil>
	// [] <nil>
}

// Test how your consumers behave when a transaction never ends.
func ExampleCluster_HangTransaction() {
	ctx, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	write(k, "orders", 0, "one")
	h, err := k.HangTransaction(ctx, "orders", 0, time.Now().Add(-time.Hour))
	write(k, "orders", 0, "two")
	o, _ := k.Offsets("orders", 0)
	fmt.Println(h.StartOffset, err, o.LastStable, o.HighWatermark)
	// Output: 1 <nil> 1 3
}

// Compact a topic to see what a consumer finds there later.
func ExampleCluster_Compact() {
	ctx, k, end := started(fakebroker.TopicWith(fakebroker.TopicSpec{Name: "prices", Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}}))
	defer end()
	write(k, "prices", 0, "10", "11", "12") // all with the key k
	err := k.Compact(ctx, "prices")
	records, _ := k.Records("prices", 0, 0)
	for _, r := range records {
		fmt.Println(r.Offset, string(r.Key), string(r.Value))
	}
	fmt.Println(err)
	// Output:
	// 2 k 12
	// <nil>
}

// Delete old records, as a broker does after retention.ms.
func ExampleCluster_ApplyRetention() {
	ctx, k, end := started(fakebroker.TopicWith(fakebroker.TopicSpec{Name: "orders", Partitions: 1, Configs: map[string]string{"retention.ms": "1"}}))
	defer end()
	write(k, "orders", 0, "old")
	time.Sleep(5 * time.Millisecond)
	err := k.ApplyRetention(ctx, "orders")
	offsets, _ := k.Offsets("orders", 0)
	fmt.Println(offsets.LogStart, err)
	// Output: 1 <nil>
}

// Retention deletes whole segments. With Roll, newer records are not in the segment of older ones.
func ExampleCluster_Roll() {
	ctx, k, end := started(fakebroker.TopicWith(fakebroker.TopicSpec{Name: "orders", Partitions: 1, Configs: map[string]string{"retention.bytes": "10"}}))
	defer end()
	write(k, "orders", 0, "one", "two", "three")
	k.Roll(ctx, "orders")
	write(k, "orders", 0, "four", "five", "six")
	err := k.ApplyRetention(ctx, "orders")
	records, _ := k.Records("orders", 0, 0)
	for _, r := range records {
		fmt.Println(r.Offset, string(r.Value))
	}
	fmt.Println(err)
	// Output:
	// 3 four
	// 4 five
	// 5 six
	// <nil>
}

// A full disk rejects records until there is free space again.
func ExampleCluster_InjectDisk() {
	_, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	full := k.InjectDisk(fakebroker.DiskFault{Op: fakebroker.DiskWrite, Err: syscall.ENOSPC})
	err := write(k, "orders", 0, "one") // one attempt; a producer tries again for two minutes
	fmt.Println(err != nil)
	full.Heal()
	fmt.Println(write(k, "orders", 0, "one"))
	// Output:
	// true
	// <nil>
}

// Two disks: when the second one fails, its partitions are gone until it is repaired and the broker starts again.
func ExampleAddLogDir() {
	ctx, k, end := started(fakebroker.AddLogDir("/disk2"), fakebroker.Topic("orders", 2))
	defer end()
	broken := k.InjectDisk(fakebroker.DiskFault{Dir: "/disk2", Err: syscall.EIO})
	fmt.Println(write(k, "orders", 0, "one"))
	fmt.Println(write(k, "orders", 1, "two") != nil)
	broken.Heal()
	k.Restart(ctx)
	fmt.Println(write(k, "orders", 1, "two"))
	// Output:
	// <nil>
	// true
	// <nil>
}

// With one disk the broker stops, as Apache Kafka does.
func ExampleCluster_AwaitStopped() {
	ctx, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	k.InjectDisk(fakebroker.DiskFault{Op: fakebroker.DiskWrite, Err: syscall.EIO})
	fmt.Println(write(k, "orders", 0, "one") != nil)
	fmt.Println(errors.Is(k.AwaitStopped(ctx), syscall.EIO))
	// Output:
	// true
	// true
}

// Does the program survive a disk that needs two seconds for each fsync?
func ExampleDiskFault() {
	ctx, k, end := started(fakebroker.TopicWith(fakebroker.TopicSpec{Name: "orders", Partitions: 1, Configs: map[string]string{"flush.messages": "1"}}))
	defer end()
	slow := k.InjectDisk(fakebroker.DiskFault{Op: fakebroker.DiskSync, Delay: 2 * time.Second})
	go func() {
		_ = slow.Await(ctx, 1)
		slow.Heal() // or let it be slow, in virtual time
	}()
	fmt.Println(write(k, "orders", 0, "one"))
	// Output: <nil>
}
