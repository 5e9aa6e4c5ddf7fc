package interop

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Package consumer has these scenarios in virtual time. Here they meet Apache Kafka, too.
func TestClusterChangesBelowConsumers(t *testing.T) {
	for _, by := range []string{byKafka, byOttla} {
		t.Run(by, func(t *testing.T) {
			c := newTrio(t)
			c.settingsOf = func(id int) []string {
				return []string{"auto.create.topics.enable=false", fmt.Sprint("broker.rack=rack-", id), "log.retention.check.interval.ms=500",
					"log.initial.task.delay.ms=0", "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector"}
			}
			c.begin(by)
			for name, scenario := range map[string]func(changing){
				"adopted": adoptedTopic, "sought": seekIntoANewTopic, "follower": emptyFollower, "elections": electionsAtTheEnd, "old": oldDeadLetter,
			} {
				t.Run(name, func(t *testing.T) {
					ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
					defer cancel()
					scenario(changing{t, ctx, c, name})
				})
			}
		})
	}
}

// changing is a topic of one partition that a scenario changes.
type changing struct {
	t     *testing.T
	ctx   context.Context
	c     *trio
	topic string
}

func (s changing) create(configs map[string]string, replicas ...int32) {
	eventually(s.t, "the topic is created", func() bool {
		_, err := s.c.adm.CreateTopics(s.ctx, admin.NewTopic{Name: s.topic, Assignment: map[int32][]int32{0: replicas}, Configs: configs})
		require.True(s.t, err == nil || errors.Is(err, errcode.TopicAlreadyExists), "%v", err)
		return err == nil
	})
	s.c.awaitLeaderEverywhere(s.topic, replicas[0])
}

func (s changing) recreate(replicas ...int32) {
	_, err := s.c.adm.DeleteTopics(s.ctx, s.topic)
	require.NoError(s.t, err)
	s.create(nil, replicas...)
}

// move gives the partition to replicas that do not include its leader.
func (s changing) move(replicas ...int32) {
	_, err := s.c.adm.Reassign(s.ctx, map[admin.TopicPartition][]int32{{Topic: s.topic}: replicas})
	require.NoError(s.t, err)
	s.c.awaitLeaderEverywhere(s.topic, replicas[0])
}

func (s changing) write(n int, r producer.Record) {
	p, err := producer.New(newClient(s.t, s.c.addr(1)))
	require.NoError(s.t, err)
	r.Topic = s.topic
	for range n {
		require.NoError(s.t, p.Submit(s.ctx, r, nil))
	}
	require.NoError(s.t, p.Shutdown(s.ctx))
}

func (s changing) consume(rack string, opts ...consumer.Option) *consumer.Consumer {
	c, err := consumer.New(newClient(s.t, s.c.addr(1), client.Rack(rack)), opts...)
	require.NoError(s.t, err)
	return c
}

// next is the offset of the next record.
func (s changing) next(c *consumer.Consumer) int64 {
	list, err := c.Poll(s.ctx, 1)
	require.NoError(s.t, err)
	return list[0].Offset
}

func adoptedTopic(s changing) {
	s.create(nil, 1, 2)
	s.write(100, producer.Record{Value: []byte("old")})
	c := s.consume("", consumer.Group(s.topic), consumer.Topics(s.topic), consumer.GroupProtocol("consumer"),
		consumer.From(consumer.Earliest), consumer.OnTopicReplaced(consumer.ReplacedAdopt))
	var old atomic.Int32
	var fresh [200]atomic.Bool
	go c.Run(s.ctx, func(_ context.Context, r consumer.Record) error { // ends with s.ctx
		if string(r.Value) == "new" {
			fresh[r.Offset].Store(true)
		} else {
			old.Add(1)
			time.Sleep(200 * time.Millisecond)
		}
		return nil
	}, consumer.Concurrency(1))
	eventually(s.t, "some records are done", func() bool { return old.Load() >= 5 })
	s.recreate(2, 3)
	s.write(len(fresh), producer.Record{Value: []byte("new")})
	eventually(s.t, "the last record is done", fresh[len(fresh)-1].Load)
	for offset := range fresh {
		require.True(s.t, fresh[offset].Load(), "offset %d was skipped", offset)
	}
}

func seekIntoANewTopic(s changing) {
	s.create(nil, 1, 2)
	s.move(2, 3)
	s.write(1, producer.Record{})
	c := s.consume("", consumer.Assign(s.topic, 0), consumer.From(consumer.Earliest))
	s.next(c)
	s.recreate(1, 3)
	s.write(1, producer.Record{})
	_, err := c.Poll(s.ctx, 1)
	require.ErrorIs(s.t, err, consumer.ErrTopicReplaced)
	require.NoError(s.t, c.SeekToBeginning())
	require.Zero(s.t, s.next(c))
}

func emptyFollower(s changing) {
	s.create(nil, 1, 2)
	c := s.consume("rack-2", consumer.Assign(s.topic, 0))
	eventually(s.t, "it has fetched", func() bool { return c.Client().Metrics().FetchLatency.Count > 0 })
	began := time.Now()
	time.Sleep(5 * time.Second)
	require.Less(s.t, float64(c.Client().Metrics().FetchLatency.Count), 5*time.Since(began).Seconds(), "two a second would do")
	s.write(1, producer.Record{})
	require.Zero(s.t, s.next(c))
}

func electionsAtTheEnd(s changing) {
	s.create(nil, 1, 2)
	s.write(5, producer.Record{})
	s.move(2, 3)
	c := s.consume("", consumer.Assign(s.topic, 0), consumer.From(consumer.Fail))
	require.NoError(s.t, c.SeekToEnd())
	eventually(s.t, "it is at the end", func() bool { return c.Partitions()[0].Position == 5 })
	s.move(3, 1)
	eventually(s.t, "it knows the new leader", func() bool { return c.Partitions()[0].Leader == 3 })
	s.write(1, producer.Record{})
	require.EqualValues(s.t, 5, s.next(c))
}

func oldDeadLetter(s changing) {
	dead := s
	dead.topic += "-dead"
	dead.create(nil, 1, 2)
	s.create(map[string]string{"retention.ms": "-1"}, 1, 2)
	s.write(1, producer.Record{Timestamp: time.Now().Add(-8 * 24 * time.Hour)})
	c := s.consume("", consumer.Group(s.topic), consumer.Topics(s.topic), consumer.From(consumer.Earliest), consumer.UntilEnd())
	require.NoError(s.t, c.Run(s.ctx, func(context.Context, consumer.Record) error {
		return consumer.Permanent(errors.New("no"))
	}, consumer.DeadLetter(dead.topic)))
	time.Sleep(3 * time.Second) // retention looks six times
	require.Zero(s.t, s.next(s.consume("", consumer.Assign(dead.topic, 0), consumer.From(consumer.Earliest))))
}
