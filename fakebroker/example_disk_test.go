package fakebroker_test

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// A full disk rejects records until there is free space again.
func ExampleCluster_InjectDisk() {
	_, k, end := started(fakebroker.Topic("orders", 1))
	defer end()
	full := k.InjectDisk(fakebroker.DiskFault{Op: fakebroker.DiskWrite, Err: syscall.ENOSPC})
	err := send(k, "orders", 0, "one") // one attempt; a producer tries again for two minutes
	fmt.Println(err != nil)
	full.Heal()
	fmt.Println(send(k, "orders", 0, "one"))
	// Output:
	// true
	// <nil>
}

// Two disks: when the second one fails, its partitions are gone until it is repaired and the broker starts again.
func ExampleAddLogDir() {
	ctx, k, end := started(fakebroker.AddLogDir("/disk2"), fakebroker.Topic("orders", 2))
	defer end()
	broken := k.InjectDisk(fakebroker.DiskFault{Dir: "/disk2", Err: syscall.EIO})
	fmt.Println(send(k, "orders", 0, "one"))
	fmt.Println(send(k, "orders", 1, "two") != nil)
	broken.Heal()
	k.Restart(ctx)
	fmt.Println(send(k, "orders", 1, "two"))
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
	fmt.Println(send(k, "orders", 0, "one") != nil)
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
	fmt.Println(send(k, "orders", 0, "one"))
	// Output: <nil>
}
