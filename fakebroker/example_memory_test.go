package fakebroker_test

import (
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// A test can see what its producers do when the brokers are full. Three replicas of 10 MB reach this limit.
func ExampleMemoryLimit() {
	k, err := fakebroker.New(fakebroker.Brokers(3), fakebroker.MemoryLimit(30_000_000))
	if err != nil {
		panic(err)
	}
	defer k.Close()
	fmt.Println(len(k.Addrs()), "brokers share 30 MB")
	// Output: 3 brokers share 30 MB
}
