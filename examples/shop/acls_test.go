//go:build explore || examples

package main

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// The ACLs of the manual allow all that the shop tries in a minute, which includes trimming its repartition topics.
func TestACLs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Topic("customers", 1), fakebroker.Topic("revenue", 1),
			fakebroker.Topic("reminders", 1), fakebroker.Topic("shop-dead", 1),
			fakebroker.User("shop", "secret"), fakebroker.User("till", "secret"), fakebroker.AuditACLs())
		login := func(user string) *client.Client {
			cl, err := client.New(client.Cluster(k), client.SASL(sasl.Plain(sasl.User(user, "secret"))), client.Logger(nil))
			require.NoError(t, err)
			t.Cleanup(func() { cl.Close() })
			return cl
		}
		p, err := producer.New(login("till"))
		require.NoError(t, err)
		earlier := time.Now().Add(-2 * time.Hour)
		for _, r := range [][2]string{{"customers", `{"Country":"NZ"}`}, {"orders", `{"ID":"7","Paid":true}`}, {"orders", `{"ID":"8"}`}} {
			_, err := p.Send(t.Context(), producer.Record{Topic: r[0], Key: []byte("ann"), Value: []byte(r[1]), Timestamp: earlier})
			require.NoError(t, err)
		}
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		require.ErrorIs(t, shop().Run(ctx, login("shop")), context.DeadlineExceeded)

		const user = "User:shop"
		granted := slices.Concat(
			acl.Allow(user, acl.Topic("orders"), acl.Read),
			acl.Allow(user, acl.Topic("customers"), acl.Read),
			acl.Allow(user, acl.Topic("revenue"), acl.Write),
			acl.Allow(user, acl.Topic("reminders"), acl.Write),
			acl.Allow(user, acl.Topic("shop-").Prefixed(), acl.Create, acl.Read, acl.Write, acl.Delete, acl.DescribeConfigs),
			acl.Allow(user, acl.Group("shop"), acl.Read),
			acl.Allow(user, acl.TransactionalID("shop-").Prefixed(), acl.Write))
		t.Log(k.Needed()) // as commands for kafka-acls
		for _, need := range k.Needed() {
			allows := func(a acl.ACL) bool { // each of these operations includes Describe
				return a.Applies(need.Type, need.Name) && (a.Operation == need.Operation || need.Operation == acl.Describe)
			}
			require.True(t, need.Principal != user || slices.ContainsFunc(granted, allows), "the shop also needs %v", need)
		}
	})
}
