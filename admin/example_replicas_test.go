package admin_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// clusterForReplicas starts a broker in this process, and returns an admin client for it.
func clusterForReplicas(opts ...fakebroker.Option) (adm *admin.Admin, stop func()) {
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

var orders0 = admin.TopicPartition{Topic: "orders", Partition: 0}

// Move a partition to the brokers 2 and 3.
func ExampleAdmin_Reassign() {
	ctx := context.Background()
	adm, stop := clusterForReplicas(fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
	defer stop()
	fmt.Println(adm.Reassign(ctx, map[admin.TopicPartition][]int32{orders0: {2, 3}}))
	// Output: [orders-0: changed] <nil>
}

func ExampleAdmin_ListReassignments() {
	ctx := context.Background()
	adm, stop := clusterForReplicas()
	defer stop()
	moving, err := adm.ListReassignments(ctx)
	fmt.Println(len(moving), "partitions are moving", err)
	// Output: 0 partitions are moving <nil>
}

// It is no error if the partition has arrived already.
func ExampleAdmin_CancelReassignments() {
	ctx := context.Background()
	adm, stop := clusterForReplicas(fakebroker.Topic("orders", 1))
	defer stop()
	fmt.Println(adm.CancelReassignments(ctx, orders0))
	// Output: [orders-0: unchanged] <nil>
}

// Make broker 2 the leader: put it first, then elect the preferred replica.
func ExampleAdmin_ElectLeaders() {
	ctx := context.Background()
	adm, stop := clusterForReplicas(fakebroker.Brokers(2))
	defer stop()
	adm.CreateTopics(ctx, admin.NewTopic{Name: "orders", Assignment: map[int32][]int32{0: {1, 2}}})
	adm.Reassign(ctx, map[admin.TopicPartition][]int32{orders0: {2, 1}})
	fmt.Println(adm.ElectLeaders(ctx, admin.PreferredElection, orders0))
	fmt.Println(adm.ElectLeaders(ctx, admin.PreferredElection, orders0))
	// Output:
	// [orders-0: changed] <nil>
	// [orders-0: unchanged] <nil>
}

func ExampleAdmin_DescribeQuorum() {
	ctx := context.Background()
	adm, stop := clusterForReplicas(fakebroker.Brokers(2))
	defer stop()
	q, err := adm.DescribeQuorum(ctx)
	fmt.Println("leader", q.Leader, "voters", len(q.Voters), "observers", len(q.Observers), err)
	// Output: leader 1 voters 1 observers 1 <nil>
}

func ExampleAdmin_UnregisterBroker() {
	ctx := context.Background()
	adm, stop := clusterForReplicas()
	defer stop()
	err := adm.UnregisterBroker(ctx, 4)
	fmt.Println(errors.Is(err, errcode.BrokerIdNotRegistered))
	// Output: true
}

// The voters of a static quorum cannot change. Raise kraft.version first.
func ExampleAdmin_AddVoter() {
	ctx := context.Background()
	adm, stop := clusterForReplicas(fakebroker.Brokers(3))
	defer stop()
	dir, _ := wire.ParseUUID("MkU3OEVBNTcwNTJENDM2Qg") // DescribeQuorum has it, among the observers
	err := adm.AddVoter(ctx, admin.Voter{ID: 4, DirectoryID: dir, Addr: "kafka-4:9093"})
	fmt.Println(err)
	// Output: add voter 4: UNSUPPORTED_VERSION: Cluster doesn't support adding voter because the kraft.version feature is 0
}

// The last voter cannot be removed.
func ExampleAdmin_RemoveVoter() {
	ctx := context.Background()
	adm, stop := clusterForReplicas()
	defer stop()
	q, _ := adm.DescribeQuorum(ctx)
	err := adm.RemoveVoter(ctx, q.Voters[0].Voter)
	fmt.Println(errors.Is(err, errcode.VoterNotFound))
	// Output: true
}

// Which features could have a higher level?
func ExampleAdmin_DescribeFeatures() {
	ctx := context.Background()
	adm, stop := clusterForReplicas(fakebroker.Feature("transaction.version", 1))
	defer stop()
	features, err := adm.DescribeFeatures(ctx)
	for _, f := range features {
		if f.Level < f.Max {
			fmt.Println(f.Name, f.Level, "of", f.Max, err)
		}
	}
	// Output: transaction.version 1 of 2 <nil>
}

func ExampleAdmin_UpdateFeatures() {
	ctx := context.Background()
	adm, stop := clusterForReplicas(fakebroker.Feature("transaction.version", 1))
	defer stop()
	fmt.Println(adm.UpdateFeatures(ctx, admin.FeatureChange{Name: "transaction.version", Level: 2}))
	// Output: <nil>
}

func ExampleAdmin_ValidateFeatures() {
	ctx := context.Background()
	adm, stop := clusterForReplicas()
	defer stop()
	err := adm.ValidateFeatures(ctx, admin.FeatureChange{Name: "kraft.version", Level: 0, Downgrade: true})
	fmt.Println(errors.Is(err, errcode.InvalidUpdateVersion))
	// Output: true
}
