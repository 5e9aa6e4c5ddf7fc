package harness_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// The error of a denied call names the operation and the resource that need an ACL.
func TestARefusalNamesThePermission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Topic("hidden", 1), fakebroker.Topic("open", 1), fakebroker.User("alice", "secret"), fakebroker.Logger(nil),
			fakebroker.ACLs(acl.Allow("User:alice", acl.Topic("orders"), acl.Describe), acl.Allow("User:alice", acl.Topic("open"), acl.Read, acl.Write), acl.Allow("User:alice", acl.Group("seen"), acl.Describe)))
		cl, err := client.New(client.Cluster(k), client.SASL(sasl.Plain(sasl.User("alice", "secret"))), client.Logger(nil))
		require.NoError(t, err)
		defer cl.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		p, err := producer.New(cl)
		require.NoError(t, err)
		poll := func(opts ...consumer.Option) ([]consumer.Record, error) {
			c, err := consumer.New(cl, opts...)
			require.NoError(t, err)
			defer c.Close()
			return c.Poll(ctx, 1)
		}
		needs := func(text string) func(any, error) {
			return func(_ any, err error) {
				t.Helper()
				require.ErrorContains(t, err, "needs "+text)
			}
		}
		adm := admin.New(cl)
		needs("Write on the topic")(p.Send(ctx, producer.Record{Topic: "orders"}))
		needs("Read on the topic to consume, Write on the topic to produce")(p.Send(ctx, producer.Record{Topic: "hidden"}))
		needs("Read on the topic")(poll(consumer.Topics("orders")))
		needs("Read on the group")(poll(consumer.Topics("open"), consumer.Group("g")))
		needs("Read on the group")(poll(consumer.Topics("open"), consumer.Group("seen")))
		needs("Write on the transactional id")(txn.New(ctx, cl, "t"))
		needs("Create on the topic")(adm.CreateTopics(ctx, admin.NewTopic{Name: "new"}))
		needs("Delete on the topic")(adm.DeleteTopics(ctx, "orders"))
		needs("Read on the group to consume")(adm.DescribeGroups(ctx, "g"))
		needs("DescribeConfigs on the cluster")(adm.DescribeConfigs(ctx, admin.BrokerConfigs(1)))
		needs("Describe on the cluster")(adm.DescribeUsers(ctx))
		needs("Alter on the cluster")(nil, adm.SetPassword(ctx, "bob", "secret"))
		needs("Delete on the group")(adm.DeleteGroups(ctx, "seen"))
	})
}
