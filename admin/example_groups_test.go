package admin_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// clusterForGroups starts a broker in this process, and returns an admin client for it.
func clusterForGroups(opts ...fakebroker.Option) (adm *admin.Admin, stop func()) {
	k, err := fakebroker.New(opts...)
	if err != nil {
		panic(err)
	}
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		panic(err)
	}
	return admin.New(cl), func() { cl.Close(); k.Close() }
}

// sendOrders writes records to partition 0 of the topic orders.
func sendOrders(adm *admin.Admin, values ...string) {
	ctx := context.Background()
	p, err := producer.New(adm.Client())
	if err != nil {
		panic(err)
	}
	defer p.Close()
	for i, v := range values {
		p.Send(ctx, producer.Record{Topic: "orders", Value: []byte(v), Timestamp: time.Unix(1_700_000_000+int64(i), 0)}.To(0))
	}
}

// commit creates a group with a committed offset.
func commit(adm *admin.Admin, group, topic string, offset int64) {
	ctx := context.Background()
	_, err := adm.AlterGroupOffsets(ctx, group, map[admin.TopicPartition]admin.NewOffset{{Topic: topic, Partition: 0}: {Offset: offset}})
	if err != nil {
		panic(err)
	}
}

func ExampleAdmin_ListGroups() {
	ctx := context.Background()
	adm, stop := clusterForGroups(fakebroker.Topic("orders", 1))
	defer stop()
	commit(adm, "billing", "orders", 0)

	rows, err := adm.ListGroups(ctx, admin.GroupFilter{States: []admin.GroupState{admin.GroupEmpty}})
	for _, g := range rows {
		fmt.Println(g.ID, g.State, g.Type)
	}
	fmt.Println(err)
	// Output:
	// billing Empty Classic
	// <nil>
}

// DescribeGroups returns members with their subscriptions and partitions, for classic and consumer groups.
func ExampleAdmin_DescribeGroups() {
	ctx := context.Background()
	adm, stop := clusterForGroups(fakebroker.Topic("orders", 1))
	defer stop()
	commit(adm, "billing", "orders", 0)

	rows, err := adm.DescribeGroups(ctx, "billing", "biling")
	fmt.Println(rows[0].State, len(rows[0].Members))
	fmt.Println(err)
	// Output:
	// Empty 0
	// describe group biling: GROUP_ID_NOT_FOUND: Group biling not found.
}

func ExampleAdmin_DeleteGroups() {
	ctx := context.Background()
	adm, stop := clusterForGroups(fakebroker.Topic("orders", 1))
	defer stop()
	commit(adm, "billing", "orders", 0)

	_, err := adm.DeleteGroups(ctx, "billing")
	left, _ := adm.ListGroups(ctx, admin.GroupFilter{})
	fmt.Println(len(left), err)
	// Output: 0 <nil>
}

// Remove a static member that will not return, without waiting for its session timeout.
func ExampleAdmin_RemoveMembers() {
	ctx := context.Background()
	adm, stop := clusterForGroups(fakebroker.Topic("orders", 1))
	defer stop()
	commit(adm, "billing", "orders", 0)

	_, err := adm.RemoveMembers(ctx, "billing", "its machine is gone", admin.MemberIdentity{InstanceID: "till-1"})
	fmt.Println(err)
	// Output: remove from group billing the member till-1: UNKNOWN_MEMBER_ID: the group has no such member now: use DescribeGroups to see its members
}

func ExampleAdmin_RemoveAllMembers() {
	ctx := context.Background()
	adm, stop := clusterForGroups(fakebroker.Topic("orders", 1))
	defer stop()
	commit(adm, "billing", "orders", 0)

	rows, err := adm.RemoveAllMembers(ctx, "billing", "maintenance")
	fmt.Println(len(rows), err)
	// Output: 0 <nil>
}

func ExampleAdmin_ListGroupOffsets() {
	ctx := context.Background()
	adm, stop := clusterForGroups(fakebroker.Topic("orders", 1))
	defer stop()
	commit(adm, "billing", "orders", 42)

	rows, err := adm.ListGroupOffsets(ctx, "billing")
	fmt.Println(rows, err)
	// Output: [orders-0@42] <nil>
}

func ExampleAdmin_AlterGroupOffsets() {
	ctx := context.Background()
	adm, stop := clusterForGroups(fakebroker.Topic("orders", 1))
	defer stop()

	_, err := adm.AlterGroupOffsets(ctx, "billing", map[admin.TopicPartition]admin.NewOffset{
		{Topic: "orders", Partition: 0}: {Offset: 7, Metadata: "moved by hand"}})
	rows, _ := adm.ListGroupOffsets(ctx, "billing")
	fmt.Println(rows[0], rows[0].Metadata, err)
	// Output: orders-0@7 moved by hand <nil>
}

func ExampleAdmin_DeleteGroupOffsets() {
	ctx := context.Background()
	adm, stop := clusterForGroups(fakebroker.Topic("orders", 1))
	defer stop()
	commit(adm, "billing", "orders", 42)

	_, err := adm.DeleteGroupOffsets(ctx, "billing", admin.TopicPartition{Topic: "orders", Partition: 0})
	rows, _ := adm.ListGroupOffsets(ctx, "billing")
	fmt.Println(rows, err)
	// Output: [] <nil>
}

// Print the plan, then execute it.
func ExampleAdmin_PlanReset() {
	ctx := context.Background()
	adm, stop := clusterForGroups(fakebroker.Topic("orders", 1))
	defer stop()
	sendOrders(adm, "a", "b", "c")
	commit(adm, "billing", "orders", 3)

	plan, err := adm.PlanReset(ctx, "billing", admin.At(time.Unix(1_700_000_001, 0)))
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Print(plan)
	_, err = plan.Execute(ctx, adm)
	rows, _ := adm.ListGroupOffsets(ctx, "billing")
	fmt.Println(rows, err)
	// Output:
	// GROUP    TOPIC   PARTITION  COMMITTED  NEW-OFFSET  LAG  NOTE
	// billing  orders  0          3          1           2
	// [orders-0@1] <nil>
}

func ExampleAdmin_ResetGroupOffsets() {
	ctx := context.Background()
	adm, stop := clusterForGroups(fakebroker.Topic("orders", 1))
	defer stop()
	sendOrders(adm, "a", "b", "c")
	commit(adm, "billing", "orders", 1)

	for _, to := range []admin.Where{admin.Latest, admin.ShiftBy(-2), admin.AtOffset(17), admin.Earliest} {
		plan, err := adm.ResetGroupOffsets(ctx, "billing", to)
		fmt.Println(to, plan.Rows[0].Offset, plan.Rows[0].Clamped, err)
	}
	// Output:
	// latest 3 false <nil>
	// committed-2 1 false <nil>
	// offset 17 3 true <nil>
	// earliest 0 false <nil>
}

func ExampleAdmin_Lag() {
	ctx := context.Background()
	adm, stop := clusterForGroups(fakebroker.Topic("orders", 1))
	defer stop()
	sendOrders(adm, "a", "b", "c")
	commit(adm, "billing", "orders", 1)

	groups, err := adm.Lag(ctx, "billing")
	for _, p := range groups[0].Partitions {
		fmt.Println(p.TopicPartition, p.Committed, p.End, p.Lag, p.Member == nil)
	}
	fmt.Println(groups[0].Total(), err)
	// Output:
	// orders-0 1 3 2 true
	// 2 <nil>
}

// A plan with errors changes nothing. Drop the failed rows to execute the rest.
func ExampleResetPlan_Execute() {
	ctx := context.Background()
	adm, stop := clusterForGroups(fakebroker.Topic("orders", 1))
	defer stop()
	sendOrders(adm, "a", "b", "c")

	there, missing := admin.TopicPartition{Topic: "orders", Partition: 0}, admin.TopicPartition{Topic: "orders", Partition: 7}
	plan, err := adm.PlanReset(ctx, "billing", admin.Latest, there, missing)
	fmt.Println(err != nil, len(plan.Rows))
	plan.Rows = slices.DeleteFunc(plan.Rows, func(r admin.ResetRow) bool { return r.Err != nil })
	rows, err := plan.Execute(ctx, adm)
	fmt.Println(rows[0].TopicPartition, err)
	// Output:
	// true 2
	// orders-0 <nil>
}

// Places can be printed.
func ExampleWhere() {
	noon := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	for _, to := range []admin.Where{admin.Earliest, admin.Committed, admin.At(noon), admin.ByDuration(36 * time.Hour), admin.ShiftBy(-10), admin.AtOffset(42)} {
		fmt.Println(to)
	}
	// Output:
	// earliest
	// committed
	// time 2026-01-31T12:00:00Z
	// now - 36h0m0s
	// committed-10
	// offset 42
}
