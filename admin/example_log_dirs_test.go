package admin_test

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// Which partitions take up the space on a disk?
func ExampleAdmin_DescribeLogDirs() {
	ctx := context.Background()
	k, err := fakebroker.New(fakebroker.AddLogDir("/disk2"), fakebroker.Topic("orders", 2))
	if err != nil {
		panic(err)
	}
	defer k.Close()
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		panic(err)
	}
	defer cl.Close()
	adm := admin.New(cl)

	p, err := producer.New(cl)
	if err != nil {
		panic(err)
	}
	p.Send(ctx, producer.Record{Topic: "orders", Value: []byte("book")}.To(0))
	dirs, err := adm.DescribeLogDirs(ctx)
	for _, d := range dirs {
		for _, r := range d.Replicas {
			fmt.Println(d.Path, r.TopicPartition, r.Bytes > 0)
		}
	}
	fmt.Println(err)
	// Output:
	// /disk2 orders-1 false
	// /kafka-logs orders-0 true
	// <nil>
}

// Move a partition from a full disk to another one.
func ExampleAdmin_AlterReplicaLogDirs() {
	ctx := context.Background()
	k, err := fakebroker.New(fakebroker.AddLogDir("/disk2"), fakebroker.Topic("orders", 2))
	if err != nil {
		panic(err)
	}
	defer k.Close()
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		panic(err)
	}
	defer cl.Close()
	adm := admin.New(cl)

	rows, err := adm.AlterReplicaLogDirs(ctx, 1, map[admin.TopicPartition]string{{Topic: "orders", Partition: 0}: "/disk2"})
	fmt.Println(rows, err)
	// Output: [orders-0 to /disk2] <nil>
}
