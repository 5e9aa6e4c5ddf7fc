package fakebroker_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// Groups, transactions and partitions are at different brokers, and the methods of a Cluster find them.
func TestMethodsFindTheirBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		authority := fakebroker.NewAuthority()
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.TopicWith(fakebroker.TopicSpec{Name: "orders", Partitions: 6, Configs: map[string]string{"cleanup.policy": "compact"}}),
			fakebroker.User("app", "secret"), fakebroker.AuditACLs(),
			fakebroker.Quota(fakebroker.QuotaSpec{User: "app", ProducerByteRate: 1e9}), fakebroker.TLS(authority.Server()))
		cl, err := client.New(client.Cluster(k), client.TLS(authority.Trust()), client.SASL(sasl.SCRAM256(sasl.User("app", "secret"))))
		require.NoError(t, err)
		defer cl.Close()
		var ids []string
		for i := range 6 {
			id := fmt.Sprintf("%c", 'a'+i)
			ids = append(ids, id)
			s, err := txn.New(t.Context(), cl, id)
			require.NoError(t, err)
			require.NoError(t, s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error {
				_, err := tx.Send(ctx, producer.Record{Topic: "orders", Key: []byte("k"), Value: []byte(id)}.To(int32(i)))
				return err
			}))
			require.NoError(t, s.Close())
			done, err := k.AwaitTransaction(t.Context(), id, fakebroker.TransactionCommits(1), fakebroker.TransactionIs(fakebroker.TransactionCompleteCommit))
			require.NoError(t, err)
			require.Equal(t, id, done.ID)

			c, err := consumer.New(cl, consumer.Group(id), consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.AutoCommit(time.Millisecond))
			require.NoError(t, err)
			go func() { // ends with the consumer
				for {
					if _, err := c.Poll(t.Context(), 10); err != nil {
						return
					}
				}
			}()
			g, err := k.AwaitGroup(t.Context(), id, fakebroker.GroupHas(1), fakebroker.GroupIs("Stable"))
			require.NoError(t, err)
			require.NoError(t, k.ForceRebalance(t.Context(), g.ID))
			require.NoError(t, k.AwaitCommitted(t.Context(), id, "orders"))
			require.NoError(t, k.ReloadCoordinator(t.Context(), id))
			require.NoError(t, c.Close())
		}
		groups, err := k.Groups(t.Context())
		require.NoError(t, err)
		require.Equal(t, ids, groups)
		all, err := k.Transactions(t.Context())
		require.NoError(t, err)
		require.Len(t, all, 6)
		records, err := k.TopicRecords(t.Context(), "orders", 6)
		require.NoError(t, err)
		require.Len(t, records, 6)
		for p := range int32(6) {
			_, err := k.HangTransaction(t.Context(), "orders", p, time.Now())
			require.NoError(t, err)
			o, err := k.Offsets("orders", p)
			require.NoError(t, err)
			require.Less(t, o.LastStable, o.LogEnd)
		}
		require.NoError(t, k.Roll(t.Context(), "orders"))
		require.NoError(t, k.Compact(t.Context(), "orders"))
		require.NoError(t, k.ApplyRetention(t.Context(), "orders"))
		for _, d := range k.Denied() {
			require.Equal(t, "User:app", d.Principal, "brokers may do everything")
		}
		require.Contains(t, k.Needed().String(), "User:app")
	})
}
