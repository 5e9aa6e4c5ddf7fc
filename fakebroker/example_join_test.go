package fakebroker_test

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// A controller and a broker. Each of them could be in another process, or be Apache Kafka.
func ExampleJoin() {
	ctx := context.Background()
	controller, err := fakebroker.Join(ctx, fakebroker.Properties(map[string]string{
		"node.id":                             "1",
		"process.roles":                       "controller",
		"listeners":                           "CONTROLLER://127.0.0.1:0",
		"controller.quorum.bootstrap.servers": "127.0.0.1:0", // only itself: a new cluster
	}))
	if err != nil {
		panic(err)
	}
	defer controller.Close()
	broker, err := fakebroker.Join(ctx, fakebroker.Topic("orders", 1), fakebroker.Properties(map[string]string{
		"node.id":                             "2",
		"process.roles":                       "broker",
		"listeners":                           "PLAINTEXT://127.0.0.1:0",
		"controller.quorum.bootstrap.servers": controller.ListenerAddr("CONTROLLER"),
	}))
	if err != nil {
		panic(err)
	}
	defer broker.Close()
	fmt.Println("the leader is broker", broker.Leader("orders", 0))
	// Output: the leader is broker 2
}
