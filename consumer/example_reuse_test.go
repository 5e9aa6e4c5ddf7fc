package consumer_test

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/consumer"
)

// A loop that is done with a record before it requests the next one needs half the CPU time with ReuseMemory. Copy what
// must live longer; converting a value to a string does that.
func ExampleReuseMemory() {
	k := start()
	defer k.Close()
	ctx := context.Background()
	cl := connect(k)
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Assign("fruit", 0), consumer.From(consumer.Earliest), consumer.ReuseMemory())
	if err != nil {
		fmt.Println(err)
		return
	}
	defer c.Close()
	var names []string
	for r, err := range c.Records(ctx) {
		if err != nil {
			fmt.Println(err)
			return
		}
		if names = append(names, string(r.Value)); r.Offset == 2 {
			break
		}
	}
	fmt.Println(names)
	// Output: [apple pear plum]
}
