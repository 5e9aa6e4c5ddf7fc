package groupmember_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
)

// byMember gives all partitions to the member with the smallest id. The others take over when it ends.
type byMember struct{}

func (byMember) Name() string      { return "one-works" }
func (byMember) Cooperative() bool { return false }

func (byMember) UserData([]groupmember.TopicPartition, int32) []byte { return nil }

func (byMember) Assign(topics []groupmember.TopicRacks, members []groupmember.Subscription) (map[string][]groupmember.TopicPartition, error) {
	first := members[0].MemberID // members come by id
	out := map[string][]groupmember.TopicPartition{}
	for _, t := range topics {
		for p := range t.Racks {
			out[first] = append(out[first], groupmember.TopicPartition{Topic: t.Name, Partition: int32(p)})
		}
	}
	return out, nil
}

// An assignor of your own. All members of the group need it.
func ExampleAssignors() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	k, err := fakebroker.New(fakebroker.Topic("orders", 3))
	if err != nil {
		log.Fatal(err)
	}
	defer k.Close()
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()

	m, err := groupmember.Join(ctx, cl, groupmember.Group("billing"), groupmember.Topics("orders"), groupmember.Assignors(byMember{}))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(m.Generation().Protocol, m.Assignment())
	m.Shutdown(ctx)
	// Output: classic [orders-0 orders-1 orders-2]
}

// Assignors are pure functions, so you can try them out.
func ExampleRange() {
	topics := []groupmember.TopicRacks{{Name: "t", Racks: make([][]string, 10)}}
	members := []groupmember.Subscription{{MemberID: "a", Topics: []string{"t"}}, {MemberID: "b", Topics: []string{"t"}}, {MemberID: "c", Topics: []string{"t"}}}
	for _, a := range []groupmember.Assignor{groupmember.Range(), groupmember.RoundRobin()} {
		got, err := a.Assign(topics, members)
		fmt.Println(a.Name(), got["a"], err)
	}
	// Output:
	// range [t-0 t-1 t-2 t-3] <nil>
	// roundrobin [t-0 t-3 t-6 t-9] <nil>
}

// The configuration of a Java service.
func ExampleProperties() {
	cfg := groupmember.DefaultConfig()
	groupmember.Properties(map[string]string{
		"bootstrap.servers":             "broker:9092",
		"group.id":                      "billing",
		"session.timeout.ms":            "10000",
		"partition.assignment.strategy": "org.apache.kafka.clients.consumer.CooperativeStickyAssignor",
	})(&cfg)
	fmt.Println(cfg.GroupID, cfg.SessionTimeout, cfg.Assignors[0].Name())
	// Output: billing 10s cooperative-sticky
}
