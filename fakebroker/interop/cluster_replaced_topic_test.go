package interop

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A topic whose leader has moved is deleted and created again. The new one has another leader and a lower epoch, and
// the producers get no metadata in between.
func TestClusterReplacesATopicBelowProducers(t *testing.T) {
	for _, by := range []string{byKafka, byOttla} {
		t.Run(by, func(t *testing.T) {
			c := startTrio(t, by, "auto.create.topics.enable=false")
			ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
			defer cancel()
			tp := admin.TopicPartition{Topic: "replaced"}
			create := func(replicas ...int32) {
				eventually(t, "the topic is created", func() bool {
					_, err := c.adm.CreateTopics(ctx, admin.NewTopic{Name: tp.Topic, Assignment: map[int32][]int32{0: replicas}})
					require.True(t, err == nil || errors.Is(err, errcode.TopicAlreadyExists), "%v", err)
					return err == nil
				})
			}
			create(1, 2)
			_, err := c.adm.Reassign(ctx, map[admin.TopicPartition][]int32{tp: {2, 3}})
			require.NoError(t, err)

			cl := newClient(t, c.addr(1))
			p, err := producer.New(cl)
			require.NoError(t, err)
			s, err := txn.New(ctx, cl, "replaced")
			require.NoError(t, err)
			send := func() (offset int64) { // a plain record, and then one in a transaction
				ack, err := p.Send(ctx, producer.Record{Topic: tp.Topic})
				require.NoError(t, err)
				require.NoError(t, s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error {
					return tx.Submit(ctx, producer.Record{Topic: tp.Topic}, nil)
				}))
				return ack.Offset
			}
			require.NoError(t, p.Warm(ctx, tp.Topic))
			eventually(t, "the client knows that the leader has moved", func() bool {
				cl.RefreshMetadata()
				leader, epoch, _ := cl.Topology().Leader(tp.Topic, 0)
				return leader == 2 && epoch > 0
			})
			send()
			// A marker that reaches the new topic could cost an abort.
			eventually(t, "the marker is written", func() bool {
				ends, err := c.adm.ListOffsets(ctx, admin.Latest, tp)
				return err == nil && ends[0].Offset == 3
			})

			_, err = c.adm.DeleteTopics(ctx, tp.Topic)
			require.NoError(t, err)
			create(1, 3)
			c.awaitLeaderEverywhere(tp.Topic, 1)
			require.Zero(t, send())
			require.Positive(t, send())
		})
	}
}

// awaitLeaderEverywhere waits until each node names this leader for the first partition of a topic.
func (c *trio) awaitLeaderEverywhere(topic string, leader int32) {
	for _, addr := range c.addrs() {
		eventually(c.t, "every node knows the leader", func() bool {
			req := message.NewMetadataRequest()
			req.Topics, req.AllowAutoTopicCreation = []message.MetadataRequestTopic{{Name: &topic}}, false
			resp, err := ask(addr, req, 5*time.Second)
			if err != nil {
				return false
			}
			partitions := resp.(*message.MetadataResponse).Topics[0].Partitions
			return len(partitions) > 0 && partitions[0].LeaderId == leader
		})
	}
}
