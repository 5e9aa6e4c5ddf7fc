package interop

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// shareWorkerEnv makes this test binary a member of a share group: "MAKE BROKER NAME". NAME is that of topic and group.
//
// A worker prints "took VALUE:COUNT ..." before it answers, and then whether the broker has confirmed the answers. It releases the
// value "poison" and accepts all others.
const shareWorkerEnv = "OTTLA_INTEROP_SHARE_WORKER"

func shareWork(spec string) error {
	words := strings.Fields(spec)
	if words[0] == "franz-go" {
		return franzShareWork(context.Background(), words[1], words[2])
	}
	return ottlaShareWork(context.Background(), words[1], words[2])
}

func franzShareWork(ctx context.Context, addr, name string) error {
	var failed atomic.Bool
	c, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ShareGroup(name), kgo.ConsumeTopics(name), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			for _, r := range results {
				failed.CompareAndSwap(false, r.Err != nil)
			}
		}))
	for err == nil {
		records, line := c.PollFetches(ctx).Records(), []byte("took")
		for _, r := range records {
			line = fmt.Appendf(line, " %s:%d", r.Value, r.DeliveryCount())
		}
		fmt.Printf("%s\n", line)
		for _, r := range records {
			if string(r.Value) == "poison" {
				r.Ack(kgo.AckRelease)
			} else {
				r.Ack(kgo.AckAccept)
			}
		}
		err = c.FlushAcks(ctx)
		fmt.Println(err == nil && !failed.Swap(false))
	}
	return err
}

func ottlaShareWork(ctx context.Context, addr, name string) error {
	cl, err := client.New(client.Seeds(addr))
	if err != nil {
		return err
	}
	c, err := consumer.New(cl, consumer.ShareGroup(name), consumer.Topics(name))
	if err != nil {
		return err
	}
	waiting := make(chan consumer.Delivery, 500)
	go func() { // ends with the process
		for first := range waiting {
			some, line := []consumer.Delivery{first}, []byte("took")
			for range len(waiting) {
				some = append(some, <-waiting)
			}
			for _, d := range some {
				line = fmt.Appendf(line, " %s:%d", d.Value, d.Count)
			}
			fmt.Printf("%s\n", line)
			for _, d := range some {
				if string(d.Value) == "poison" {
					d.Release()
				} else {
					d.Accept()
				}
			}
			fmt.Println(c.Confirm(ctx) == nil)
		}
	}()
	for d, err := range c.Deliveries(ctx) {
		if err != nil {
			return err
		}
		waiting <- d
	}
	return nil
}
