package admin_test

import (
	"fmt"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// Which partitions take up the space on a disk?
func ExampleAdmin_DescribeLogDirs() {
	adm, stop := cluster(fakebroker.AddLogDir("/disk2"), fakebroker.Topic("orders", 2))
	defer stop()
	send(adm, "orders", "book")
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
	adm, stop := cluster(fakebroker.AddLogDir("/disk2"), fakebroker.Topic("orders", 2))
	defer stop()
	rows, err := adm.AlterReplicaLogDirs(ctx, 1, map[admin.TopicPartition]string{{Topic: "orders", Partition: 0}: "/disk2"})
	fmt.Println(rows, err)
	// Output: [orders-0 to /disk2] <nil>
}
