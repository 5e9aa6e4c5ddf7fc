package fakebroker_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// Three brokers, one of which stops and comes back.
func ExampleBrokers() {
	k, err := fakebroker.New(fakebroker.Brokers(3), fakebroker.Topic("orders", 6))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer k.Close()
	ctx := context.Background()
	fmt.Println(k.Addrs(), "controller:", k.Controller())
	first := k.Leader("orders", 0)
	fmt.Println(k.Stop(ctx, first))
	next, err := k.AwaitLeader(ctx, "orders", 0) // at once; after k.Kill it takes 9 s
	fmt.Println(next != first, err)
	// ... what does your code do now? ...
	fmt.Println(k.Restart(ctx, first), k.AwaitISR(ctx, "orders", 0))
	// Output:
	// [ottla-1:9092 ottla-2:9092 ottla-3:9092] controller: 1
	// <nil>
	// true <nil>
	// <nil> <nil>
}

// The faults print as the code that makes them, so a test can say what it has done.
func ExampleCluster_Net() {
	k, err := fakebroker.New(fakebroker.Brokers(3))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer k.Close()
	for _, f := range []*fakebroker.NetFault{
		k.Net().Split(1),                        // the other brokers do not reach broker 1; clients do
		k.Net().OneWay(fakebroker.Clients, 2),   // broker 2 does not get what clients send
		k.Net().Delay(20 * time.Millisecond),    // everything is slow
		k.Net().Split(2, 3, fakebroker.Clients), // neither brokers nor clients reach broker 1
	} {
		fmt.Println(f)
		f.Heal()
	}
	// Output:
	// k.Net().Split(1)
	// k.Net().OneWay(fakebroker.Clients, 2)
	// k.Net().Delay(20*time.Millisecond)
	// k.Net().Split(2, 3, fakebroker.Clients)
}

// A request of 20 kB needs a fifth of a second on a link of 100 kB/s. Inside testing/synctest that takes no real time.
func ExampleNet_Bandwidth() {
	k, err := fakebroker.New(fakebroker.Topic("orders", 1))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer k.Close()
	thin := k.Net().Bandwidth(100_000, fakebroker.Clients)
	defer thin.Heal()

	cl, err := client.New(client.Cluster(k))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer cl.Close()
	p, err := producer.New(cl)
	if err != nil {
		fmt.Println(err)
		return
	}
	began := time.Now()
	_, err = p.Send(context.Background(), producer.Record{Topic: "orders", Value: make([]byte, 20_000)})
	fmt.Println(thin)
	fmt.Println(err, time.Since(began) >= 200*time.Millisecond)
	// Output:
	// k.Net().Bandwidth(100000, fakebroker.Clients)
	// <nil> true
}

// Broker 3 is away for a moment. Inside testing/synctest, minutes take no time.
func ExampleCluster_Play() {
	k, err := fakebroker.New(fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer k.Close()
	wait := k.Play(context.Background(), fakebroker.Schedule{{For: 10 * time.Millisecond, Broker: 3, Is: fakebroker.Killed}})
	// ... what does your code do meanwhile? ...
	fmt.Println(wait())
	// Output: <nil>
}

// A seed draws outages. If the test fails with them, Shrink finds those that are necessary, and they print as code.
func ExampleRandomSchedule() {
	fails := func(s fakebroker.Schedule) bool { // your test: start a cluster, Play the schedule, check the result
		return slices.ContainsFunc(s, func(o fakebroker.Outage) bool { return o.Is == fakebroker.Paused && o.For > 9*time.Second })
	}
	for seed := range uint64(100) {
		if s := fakebroker.RandomSchedule(seed, 3, time.Minute); fails(s) {
			fmt.Println(s.Shrink(fails))
			break
		}
	}
	// Output:
	// fakebroker.Schedule{
	// 	{At: 13894*time.Millisecond, For: 11*time.Second, Broker: 3, Is: fakebroker.Paused},
	// }
}

func ExampleCluster_Events() {
	k, err := fakebroker.New(fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer k.Close()
	fmt.Println(k.Stop(context.Background(), 3))
	fmt.Println(k.Events()[0])
	// Output:
	// <nil>
	// broker 3 has ended
}

func ExampleCluster_Metrics_replicas() {
	k, err := fakebroker.New(fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer k.Close()
	ctx := context.Background()
	fmt.Println(k.Stop(ctx, 3), k.AwaitISR(ctx, "orders", 0, 1, 2))
	h, err := k.Metrics(ctx)
	fmt.Println(len(h.Brokers), "brokers,", h.UnderReplicated, "of", h.Partitions, "partitions under-replicated", err)
	// Output:
	// <nil> <nil>
	// 2 brokers, 1 of 1 partitions under-replicated <nil>
}
