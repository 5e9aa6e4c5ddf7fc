package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// From(Latest) skips what was there before the group. A partition that is younger than the group has nothing of that kind.

// fresh makes a consumer that starts at the end, and counts in the background what it reads.
func (fl *fleet) fresh(protocol string, opts ...consumer.Option) (c *consumer.Consumer, seen *counts) {
	fl.t.Helper()
	c = fl.member(append([]consumer.Option{consumer.GroupProtocol(protocol), consumer.From(consumer.Latest)}, opts...)...)
	seen = &counts{}
	ctx, cancel := context.WithCancel(context.Background())
	var group sync.WaitGroup
	group.Go(func() {
		for r, err := range c.Records(ctx) {
			if ctx.Err() != nil || errors.Is(err, consumer.ErrClosed) {
				return
			}
			if err == nil {
				seen.of(r.Topic, r.Partition).Add(1)
			}
		}
	})
	fl.t.Cleanup(func() { cancel(); group.Wait() })
	time.Sleep(5 * time.Second)
	return c, seen
}

// counts has the number of records of each partition.
type counts struct{ m sync.Map }

func (c *counts) of(topic string, partition int32) *atomic.Int64 {
	n, _ := c.m.LoadOrStore(fmt.Sprint(topic, "-", partition), &atomic.Int64{})
	return n.(*atomic.Int64)
}

// grow gives "orders" more partitions and writes n records to the last of them at once.
func (fl *fleet) grow(partitions int, n int) {
	fl.t.Helper()
	_, err := fl.admin().CreatePartitions(fl.t.Context(), admin.MorePartitions{Topic: "orders", Total: partitions})
	require.NoError(fl.t, err)
	fl.writeTo("orders", int32(partitions-1), n)
}

// writeTo writes n records to one partition, with a client that knows nothing of the past.
func (fl *fleet) writeTo(topic string, partition int32, n int) {
	fl.t.Helper()
	cl, err := client.New(client.Cluster(fl.k))
	require.NoError(fl.t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(fl.t, err)
	defer p.Close()
	for i := range n {
		_, err := p.Send(fl.t.Context(), producer.Record{Topic: topic, Value: fmt.Append(nil, i)}.To(partition))
		require.NoError(fl.t, err)
	}
}

func (fl *fleet) admin() *admin.Admin {
	return admin.New(fl.cl)
}

func TestAPartitionBornUnderAGroupIsReadFromItsStart(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol+"/running", func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.writeTo("orders", 0, 10)
				_, seen := fl.fresh(protocol, quiet)
				fl.grow(2, 100)
				time.Sleep(10 * time.Minute)
				require.EqualValues(t, 100, seen.of("orders", 1).Load())
				require.Zero(t, seen.of("orders", 0).Load(), "older than the group")
			})
		})
		t.Run(protocol+"/down", func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.writeTo("orders", 0, 10)
				c, _ := fl.fresh(protocol)
				require.NoError(t, c.Close())
				fl.grow(2, 100)
				_, seen := fl.fresh(protocol)
				time.Sleep(time.Minute)
				require.EqualValues(t, 100, seen.of("orders", 1).Load())
				require.Zero(t, seen.of("orders", 0).Load())
			})
		})
		t.Run(protocol+"/new member", func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.writeTo("orders", 0, 10)
				a, before := fl.fresh(protocol)
				fl.grow(2, 100)
				b, seen := fl.fresh(protocol, quiet)
				require.NoError(t, a.Close())
				time.Sleep(10 * time.Minute)
				require.Len(t, b.Membership().Claims, 2)
				require.EqualValues(t, 100, before.of("orders", 1).Load()+seen.of("orders", 1).Load(), "a may have had the partition for a moment")
				require.Zero(t, seen.of("orders", 0).Load())
			})
		})
	}
}

func TestATopicBornUnderAGroupIsReadFromItsStart(t *testing.T) {
	subscriptions := map[string]consumer.Option{
		"names":   consumer.Topics("orders", "late"),
		"pattern": func(c *consumer.Config) { c.Topics, c.Pattern = nil, "orders|late" },
	}
	for protocol, name := range pairs(t, groupProtocols, namesOf(subscriptions)) {
		opt := subscriptions[name]
		t.Run(protocol+"/"+name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.writeTo("orders", 0, 10)
				_, seen := fl.fresh(protocol, opt, quiet)
				require.NoError(t, fl.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "late", Partitions: 1}))
				fl.writeTo("late", 0, 100)
				time.Sleep(10 * time.Minute)
				require.EqualValues(t, 100, seen.of("late", 0).Load())
				require.Zero(t, seen.of("orders", 0).Load())
			}, fakebroker.Config("auto.create.topics.enable", "false"))
		})
	}
}

// With ReplacedStop the member halts: see TestMemberHaltsAtATopicThatWasAwayForAWhile.
func TestATopicCreatedAgainIsReadFromItsStart(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.writeTo("orders", 0, 10)
				_, seen := fl.fresh(protocol, consumer.OnTopicReplaced(consumer.ReplacedAdopt), quiet)
				_, err := fl.admin().DeleteTopics(t.Context(), "orders")
				require.NoError(t, err)
				time.Sleep(10 * time.Second)
				require.NoError(t, fl.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "orders", Partitions: 1}))
				fl.writeTo("orders", 0, 70)
				time.Sleep(10 * time.Minute)
				require.EqualValues(t, 70, seen.of("orders", 0).Load())
			}, fakebroker.Config("auto.create.topics.enable", "false"))
		})
	}
}

// A new group with several members skips the older records of all partitions, whichever member commits first.
func TestANewGroupSkipsWhatIsOlder(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			withFleet(t, 6, func(t *testing.T, fl *fleet) {
				for p := range int32(6) {
					fl.writeTo("orders", p, 10)
				}
				var all []*counts
				var group sync.WaitGroup
				for i := range 3 {
					c := fl.member(consumer.GroupProtocol(protocol), consumer.From(consumer.Latest))
					seen := &counts{}
					all = append(all, seen)
					group.Go(func() {
						time.Sleep(time.Duration(i) * time.Millisecond)
						for r, err := range c.Records(within(t, time.Minute)) {
							if err != nil {
								return
							}
							seen.of(r.Topic, r.Partition).Add(1)
						}
					})
				}
				group.Wait()
				for _, seen := range all {
					for p := range int32(6) {
						require.Zero(t, seen.of("orders", p).Load(), "partition %d", p)
					}
				}
			})
		})
	}
}
