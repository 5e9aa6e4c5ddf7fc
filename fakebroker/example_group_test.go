package fakebroker_test

import (
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// groupOfOne starts a cluster, and a consumer in the group billing. It returns when that member reads its partitions.
func groupOfOne() (k *fakebroker.Cluster, memberID string, stop func()) {
	k, err := fakebroker.New(fakebroker.Topic("orders", 3))
	if err != nil {
		panic(err)
	}
	cl, err := client.New(client.Cluster(k), client.Logger(nil))
	if err != nil {
		panic(err)
	}
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
	if err != nil {
		panic(err)
	}

	ctx := context.Background()
	go c.Run(ctx, func(context.Context, consumer.Record) error { return nil }) // ends when the client is closed
	g, err := k.AwaitGroup(ctx, "billing", fakebroker.GroupIs("Stable"), fakebroker.GroupHas(1))
	if err != nil {
		panic(err)
	}
	return k, g.Members[0].ID, func() { cl.Close(); k.Close() }
}

// Wait until the consumers have their partitions, instead of sleeping.
func ExampleCluster_AwaitGroup() {
	k, _, stop := groupOfOne()
	defer stop()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	g, err := k.AwaitGroup(ctx, "billing", fakebroker.GroupIs("Stable"), fakebroker.GroupHas(1))
	fmt.Println(g.State, g.Members[0].Assigned, err)
	// Output: Stable [{orders 0} {orders 1} {orders 2}] <nil>
}

// The history shows why a group rebalanced.
func ExampleCluster_Group() {
	k, memberID, stop := groupOfOne()
	defer stop()
	ctx := context.Background()
	fmt.Println(k.ExpireSession(ctx, "billing", memberID))
	g, err := k.Group(ctx, "billing")
	for _, e := range g.History[:3] { // the consumer may have joined again since
		fmt.Println(e.Cause, e.Member == memberID)
	}
	fmt.Println(err)
	// Output:
	// <nil>
	// member joined true
	// balanced false
	// session timeout true
	// <nil>
}

func ExampleCluster_Groups() {
	k, _, stop := groupOfOne()
	defer stop()
	fmt.Println(k.Groups(context.Background()))
	// Output: [billing] <nil>
}

func ExampleCluster_ForceRebalance() {
	k, _, stop := groupOfOne()
	defer stop()
	ctx := context.Background()
	fmt.Println(k.ForceRebalance(ctx, "billing"))
	g, err := k.AwaitGroup(ctx, "billing", fakebroker.GroupSaw(fakebroker.CauseForced))
	fmt.Println(g.Generation, err)
	fmt.Println(k.ForceRebalance(ctx, "nobody"))
	// Output:
	// <nil>
	// 3 <nil>
	// fakebroker: group nobody: GROUP_ID_NOT_FOUND (69): the group does not exist
}

func ExampleCluster_FenceMember() {
	k, memberID, stop := groupOfOne()
	defer stop()
	ctx := context.Background()
	fmt.Println(k.FenceMember(ctx, "billing", memberID))
	g, err := k.AwaitGroup(ctx, "billing", fakebroker.GroupIs("Stable"), fakebroker.GroupHas(1)) // the consumer joins again
	fmt.Println(fakebroker.GroupSaw(fakebroker.CauseMemberFenced)(g), err)
	// Output:
	// <nil>
	// true <nil>
}

func ExampleCluster_ExpireSession() {
	k, _, stop := groupOfOne()
	defer stop()
	fmt.Println(k.ExpireSession(context.Background(), "billing", "stranger"))
	// Output: fakebroker: group billing: UNKNOWN_MEMBER_ID (25): the coordinator does not know the member
}

// Offsets in __consumer_offsets survive.
func ExampleCluster_ReloadCoordinator() {
	k, memberID, stop := groupOfOne()
	defer stop()
	ctx := context.Background()
	fmt.Println(k.ReloadCoordinator(ctx, "billing"))
	g, err := k.AwaitGroup(ctx, "billing", fakebroker.GroupHas(1))
	fmt.Println(g.Members[0].ID == memberID, err)
	// Output:
	// <nil>
	// true <nil>
}

// A check is a function of a group. You can write your own.
func ExampleGroupIs() {
	g := &fakebroker.Group{State: "Stable"}
	fmt.Println(fakebroker.GroupIs("Stable")(g), fakebroker.GroupIs("Empty")(g))
	// Output: true false
}

func ExampleGroupHas() {
	g := &fakebroker.Group{Members: make([]fakebroker.GroupMember, 2)}
	fmt.Println(fakebroker.GroupHas(2)(g))
	// Output: true
}

func ExampleGroupSaw() {
	g := &fakebroker.Group{History: []fakebroker.GroupEvent{{Cause: fakebroker.CauseMemberJoined}}}
	fmt.Println(fakebroker.GroupSaw(fakebroker.CauseMemberJoined)(g), fakebroker.GroupSaw(fakebroker.CauseSessionTimeout)(g))
	// Output: true false
}

func ExampleGroupCommitted() {
	committed := fakebroker.GroupOffset{Offset: 100}
	committed.Topic, committed.Partition = "orders", 2
	g := &fakebroker.Group{Offsets: []fakebroker.GroupOffset{committed}}
	fmt.Println(fakebroker.GroupCommitted("orders", 2, 100)(g), fakebroker.GroupCommitted("orders", 2, 101)(g))
	// Output: true false
}
