package fakebroker_test

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// shop is an application that uses much of Kafka: a group, idempotent and transactional producers, and administration.
func shop(ctx context.Context, cl *client.Client) error {
	if _, err := admin.New(cl).CreateTopics(ctx, admin.NewTopic{Name: "returns", Partitions: 1, Replicas: 1}); err != nil {
		return err
	}
	if err := billing(ctx, cl); err != nil {
		return err
	}
	s, err := txn.New(ctx, cl, "shop-1")
	if err != nil {
		return err
	}
	defer s.Close()
	return s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error {
		_, err := tx.Send(ctx, producer.Record{Topic: "returns", Value: []byte("book")})
		return err
	})
}

// audited runs the shop on a new cluster with these rules, which refuse nothing.
func audited(t *testing.T, rules acl.Rules) *fakebroker.Cluster {
	k := fakebroker.Start(t, shopOptions(fakebroker.AuditACLs(), fakebroker.ACLs(rules))...)
	runShop(t, k)
	return k
}

func shopOptions(more ...fakebroker.Option) []fakebroker.Option {
	return append(more, fakebroker.Topic("orders", 1), fakebroker.Topic("invoices", 1), fakebroker.User("app", "secret"), fakebroker.User("test", "pw"),
		fakebroker.SuperUser("User:test"),
		fakebroker.Config("offsets.topic.num.partitions", "1"),
		fakebroker.Config("transaction.state.log.num.partitions", "1"))
}

func runShop(t *testing.T, k *fakebroker.Cluster) {
	t.Helper()
	test, app := as(k, "test", "pw"), as(k, "app", "secret")
	defer test.Close()
	defer app.Close()
	require.NoError(t, order(t.Context(), test, "orders", "book"))
	require.NoError(t, shop(t.Context(), app))
}

func TestNeededIsEnoughAndNoMore(t *testing.T) {
	needed := audited(t, nil).Needed()
	require.NotEmpty(t, needed)
	t.Logf("\n%s", needed)
	enforced := fakebroker.Start(t, shopOptions(fakebroker.ACLs(needed))...)
	runShop(t, enforced)
	require.Empty(t, enforced.Denied())
	require.Equal(t, needed, enforced.Needed(), "rules that are there change nothing in what is needed")
	for i, a := range needed {
		require.NotEmpty(t, audited(t, slices.Delete(slices.Clone(needed), i, i+1)).Denied(), "%s is needed", a)
	}
}

func TestWrongACLsAreErrorsAtTheStart(t *testing.T) {
	_, err := fakebroker.New(fakebroker.ACLs(acl.Allow("alice", acl.Topic("orders"), acl.Read)), fakebroker.SuperUser("admin"))
	require.ErrorContains(t, err, "ACL ALLOW alice READ TOPIC orders: the principal must have a type and a name, such as User:alice")
	require.ErrorContains(t, err, `super user "admin": want a type and a name, such as User:admin`)
	_, err = fakebroker.New(fakebroker.Config("authorizer.class.name", "com.example.Mine"))
	require.ErrorContains(t, err, "this broker has only org.apache.kafka.metadata.authorizer.StandardAuthorizer")
}

// A fork has the ACLs of its data, and notes its own refusals.
func TestForksKeepACLs(t *testing.T) {
	k := fakebroker.Start(t, shopOptions(fakebroker.ACLs())...)
	require.Error(t, order(t.Context(), as(k, "app", "secret"), "orders", "book"))
	require.Len(t, k.Denied(), 1)
	fork := k.Fork(t, fakebroker.ACLs(acl.Allow("User:app", acl.Topic("orders"), acl.Write)))
	require.NoError(t, order(t.Context(), as(fork, "app", "secret"), "orders", "book"))
	require.Empty(t, fork.Denied())
	require.Len(t, k.Denied(), 1)
}
