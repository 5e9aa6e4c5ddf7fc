package fakebroker_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
)

// send writes values with one raw request. Your tests use package producer instead.
func send(k *fakebroker.Cluster, topic string, partition int32, values ...string) error {
	b := record.NewBuilder(nil)
	for _, v := range values {
		b.Append(time.Now().UnixMilli(), []byte("k"), []byte(v), nil)
	}
	nc, err := k.DialContext(context.Background(), "tcp", k.Addrs()[0])
	if err != nil {
		return err
	}
	defer nc.Close()
	id := "example"
	frame := wire.AppendRequestHeader(make([]byte, 4), wire.KeyProduce, 12, 1, &id)
	frame, err = produceRequest(topic, partition, -1, b.Seal(record.NoProducer())).AppendTo(frame, 12)
	if err != nil {
		return err
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	if _, err := nc.Write(frame); err != nil {
		return err
	}
	var size [4]byte
	if _, err := io.ReadFull(nc, size[:]); err != nil {
		return err
	}
	response := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(nc, response); err != nil {
		return err
	}
	r := wire.NewReader(response)
	if _, err := wire.ReadResponseHeader(r, wire.KeyProduce, 12); err != nil {
		return err
	}
	var resp message.ProduceResponse
	if err := resp.ReadFrom(r, 12); err != nil {
		return err
	}
	return errcode.Code(resp.Responses[0].PartitionResponses[0].ErrorCode).Err()
}

// Read what is in a topic, without a consumer.
func ExampleCluster_Records() {
	_, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	send(k, "orders", 0, "one", "two", "three")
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
	send(k, "orders", 0, "one", "two")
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
	send(k, "orders", 0, "one")
	send(k, "orders", 0, "two")
	k.AwaitRequests(ctx, wire.KeyProduce, 2) // a request counts once its response is written
	all, _ := k.Metrics(ctx)
	for _, m := range all.Requests {
		fmt.Println(m.Key, m.Requests, m.RequestBytes > 100, m.Local > 0, m.Throttle)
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
		send(k, "orders", 0, "one")
		send(k, "orders", 0, "two")
	}()
	fmt.Println(k.AwaitRequests(ctx, wire.KeyProduce, 2), k.Requests(wire.KeyProduce))
	// Output: <nil> 2
}

// A stopped broker refuses connections. After Restart its data is back.
func ExampleCluster_Stop() {
	ctx, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	send(k, "orders", 0, "one")
	fmt.Println(k.Stop(ctx))
	fmt.Println(errors.Is(k.AwaitTopic(ctx, "orders"), fakebroker.ErrStopped), send(k, "orders", 0, "two") != nil)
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
	send(k, "orders", 0, "one", "two") // acknowledged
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
	send(first, "orders", 0, "one", "two")
	seeded, err := first.Snapshot(ctx)
	end()
	fmt.Println(err)

	for range 2 {
		_, k, end := started(fakebroker.From(seeded))
		defer end()
		send(k, "orders", 0, "three")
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
	send(first, "orders", 0, "one", "two")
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
	fmt.Println(send(k, "orders", 0, "one"))
	k.Disconnect()
	fmt.Println(send(k, "orders", 0, "two"))
	// Output:
	// <nil>
	// <nil>
}

// Other clients can connect in memory, too, if they accept a dial function.
func ExampleCluster_DialContext() {
	ctx, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	lost := k.Inject(fault.Produce().LoseResponse().Times(1))
	fmt.Println(send(k, "orders", 0, "one"), lost.Hits())

	elsewhere, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer elsewhere.Close()
	conn, err := k.DialContext(ctx, "tcp", elsewhere.Addr().String())
	fmt.Println(conn != nil, err) // what is no address of the cluster is dialled as it is
	// Output:
	// EOF 1
	// true <nil>
}
