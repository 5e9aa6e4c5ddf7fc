package harness_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// three starts a cluster of three nodes, each of them broker and controller.
func three(t testing.TB, opts ...fakebroker.Option) (nodes [3]*fakebroker.Cluster) {
	mesh := new(network.Mesh)
	errs := make(chan error, len(nodes))
	for i := range nodes {
		go func() { // ends with the start
			k, err := fakebroker.New(append(slices.Clip(opts), fakebroker.ClusterID("AAECAwQFBgcICQoLDA0ODw"), fakebroker.NodeID(int32(i+1)), func(s *fakebroker.Settings) {
				lab := hooks.Of(s)
				lab.Mesh, lab.Voters = mesh, "1@ottla-1:9093,2@ottla-2:9093,3@ottla-3:9093"
			})...)
			nodes[i] = k
			errs <- err
		}()
	}
	for range nodes {
		require.NoError(t, <-errs)
	}
	return nodes
}

// TestAPipelineOnThreeBrokers: partitions, the group, the transactions and the active controller are on different nodes.
func TestAPipelineOnThreeBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := three(t)
		cl, err := client.New(client.Cluster(nodes[0]))
		require.NoError(t, err)
		adm := admin.New(cl)
		for _, topic := range []string{"in", "out"} {
			_, err := adm.CreateTopics(t.Context(), admin.NewTopic{Name: topic, Partitions: 6})
			require.NoError(t, err)
		}
		require.Equal(t, []int32{1, 2, 3}, leadersOf(t, adm, "in"))
		const n = 60
		p, err := producer.New(cl)
		require.NoError(t, err)
		for i := range n {
			r := producer.Record{Topic: "in", Value: fmt.Appendf(nil, "line %d", i)}
			_, err := p.Send(t.Context(), r.To(int32(i%6)))
			require.NoError(t, err)
		}
		require.NoError(t, p.Close())

		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		s, err := txn.New(ctx, cl, "upper")
		require.NoError(t, err)
		c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("in"), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))
		require.NoError(t, err)
		done := 0
		err = s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
			return tx.Submit(ctx, producer.Record{Topic: "out", Key: r.Key, Value: bytes.ToUpper(r.Value)}, nil)
		}, txn.OnCommit(func(records int) {
			if done += records; done == n {
				cancel()
			}
		}))
		require.ErrorIs(t, err, context.Canceled)
		require.NoError(t, c.Close())
		require.NoError(t, s.Close())
		harness.CheckExactlyOnce(t, nodes[1], "in", "out", harness.Group("g"), harness.AnyOrder(),
			harness.OutIdentity(func(r consumer.Record) string { return strings.ToLower(string(r.Value)) }))
		require.NoError(t, cl.Close())
		end(t, nodes)
	})
}

// leadersOf returns the brokers that lead partitions of a topic.
func leadersOf(t testing.TB, adm *admin.Admin, topic string) (ids []int32) {
	synctest.Wait() // until all nodes have read the last change
	found, err := adm.DescribeTopics(t.Context(), topic)
	require.NoError(t, err)
	for _, p := range found[0].Partitions {
		ids = append(ids, p.Leader)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// end ends all nodes at once, as a test that needs them no more does.
func end(t testing.TB, nodes [3]*fakebroker.Cluster) {
	for _, k := range nodes {
		require.NoError(t, k.Kill(context.Background()))
		require.NoError(t, k.Close())
	}
}

// TestTheActiveControllerDiesAndComesBack: its broker's partitions are gone meanwhile, everything else goes on.
func TestTheActiveControllerDiesAndComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := three(t)
		cl, err := client.New(client.Cluster(nodes[1]))
		require.NoError(t, err)
		adm := admin.New(cl)
		_, err = adm.CreateTopics(t.Context(), admin.NewTopic{Name: "before", Partitions: 6})
		require.NoError(t, err)
		p, err := producer.New(cl)
		require.NoError(t, err)
		for i := range int32(6) {
			_, err := p.Send(t.Context(), producer.Record{Topic: "before", Value: []byte("x")}.To(i))
			require.NoError(t, err)
		}
		require.NoError(t, nodes[0].Kill(t.Context()))

		_, err = adm.CreateTopics(t.Context(), admin.NewTopic{Name: "after", Partitions: 6})
		require.NoError(t, err)
		time.Sleep(10 * time.Second) // broker.session.timeout.ms
		require.Equal(t, []int32{-1, 2, 3}, leadersOf(t, adm, "before"))

		require.NoError(t, nodes[0].Restart(t.Context()))
		require.Equal(t, []int32{1, 2, 3}, leadersOf(t, adm, "before"))
		for i := range int32(6) {
			ack, err := p.Send(t.Context(), producer.Record{Topic: "before", Value: []byte("y")}.To(i))
			require.NoError(t, err)
			require.EqualValues(t, 1, ack.Offset)
		}
		require.NoError(t, nodes[2].Stop(t.Context()))
		require.NoError(t, nodes[2].Restart(t.Context()))
		require.Equal(t, []int32{1, 2, 3}, leadersOf(t, adm, "before"))
		require.NoError(t, p.Close())
		require.NoError(t, cl.Close())
		end(t, nodes)
	})
}
