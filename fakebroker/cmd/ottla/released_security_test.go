package main

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// startSample starts a cluster that checks logins and ACLs, and returns a client of its super user.
func startSample(t *testing.T, opts ...fakebroker.Option) (*fakebroker.Cluster, *client.Client) {
	k := fakebroker.Start(t, sampleSettings(append(opts,
		fakebroker.User("root", "root-secret"), fakebroker.SuperUser("User:root"), fakebroker.ACLs(),
		fakebroker.Config("delegation.token.secret.key", "token-secret"),
		fakebroker.Config("share.coordinator.state.topic.num.partitions", "1"))...)...)
	return k, sampleClient(t, k, sasl.Plain(sasl.User("root", "root-secret")))
}

func sampleClient(t *testing.T, k *fakebroker.Cluster, login sasl.Mechanism) *client.Client {
	cl, err := client.New(client.Cluster(k), client.SASL(login), client.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	closeLater(t, cl)
	return cl
}

// closeLater ignores the error: the writer stops the brokers first, so that a transaction stays open.
func closeLater(t *testing.T, c interface{ Close() error }) { t.Cleanup(func() { _ = c.Close() }) }

func fillSecurity(t *testing.T, cl *client.Client) {
	ctx, a := t.Context(), admin.New(cl)
	ok := func(_ any, err error) { t.Helper(); require.NoError(t, err) }
	require.NoError(t, a.SetPassword(ctx, "alice", "alice-secret", admin.ScramSHA256, admin.ScramSHA512))
	require.NoError(t, a.SetPassword(ctx, "deleted", "deleted-secret", admin.ScramSHA256))
	ok(a.DeleteUsers(ctx, "deleted"))
	denied := acl.Deny("User:bob", acl.Group("billing"), acl.Read)
	deleted := acl.Allow("User:bob", acl.Cluster(), acl.Alter)
	denied[0].Host = "192.0.2.1"
	ok(a.CreateACLs(ctx, denied[0], deleted[0]))
	ok(a.CreateACLs(ctx, acl.Allow("User:alice", acl.Topic("ord").Prefixed(), acl.Read, acl.Write)...))
	ok(a.CreateACLs(ctx, acl.Allow("User:alice", acl.TransactionalID("open"), acl.Describe)...))
	ok(a.DeleteACLs(ctx, deleted[0].Exactly()))
	ok(a.AlterQuotas(ctx,
		admin.QuotaChange{Entity: admin.QuotaEntity{User: "alice", ClientID: "shop"},
			Set: map[string]float64{"producer_byte_rate": 1e6, "request_percentage": 12.5}},
		admin.QuotaChange{Entity: admin.QuotaEntity{IP: "192.0.2.1"},
			Set: map[string]float64{"connection_creation_rate": 7}}))
	ok(a.CreateToken(ctx, admin.NewToken{Owner: "User:alice", Renewers: []string{"User:bob"}, Life: 48 * time.Hour}))
	require.NoError(t, a.SetClientMetrics(ctx, admin.ClientMetrics{Name: "shops", Metrics: []string{"org.apache."},
		Interval: time.Minute, Match: map[string]string{"client_id": "shop"}}))
}

// addSecurity adds what fillSecurity writes. Only a login shows that a stored password is whole.
func (c *sampleContents) addSecurity(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
	ctx, a := t.Context(), admin.New(cl)
	login := func(who string, m sasl.Mechanism) {
		topics, err := admin.New(sampleClient(t, k, m)).ListTopics(ctx)
		require.NoError(t, err, "login of %s", who)
		for _, topic := range topics {
			c.add("login %s sees %s", who, topic.Name)
		}
	}
	users, err := a.DescribeUsers(ctx)
	require.NoError(t, err)
	for _, u := range users {
		c.add("user %s mechanisms=%d iterations=%d", u.Name, u.Mechanisms, u.Iterations)
		if u.Name == "alice" {
			login("alice/SCRAM-SHA-256", sasl.SCRAM256(sasl.User("alice", "alice-secret")))
			login("alice/SCRAM-SHA-512", sasl.SCRAM512(sasl.User("alice", "alice-secret")))
		}
	}
	tokens, err := a.DescribeTokens(ctx)
	require.NoError(t, err)
	for _, x := range tokens {
		c.add("token %s owner=%s requester=%s renewers=%v issued=%d expires=%d last=%d",
			x.ID, x.Owner, x.Requester, x.Renewers, x.Issued.UnixMilli(), x.Expires.UnixMilli(), x.Last.UnixMilli())
		login("token", sasl.SCRAM256(sasl.DelegationToken(x.ID, string(x.HMAC))))
	}
	rules, err := a.DescribeACLs(ctx, acl.Filter{})
	require.NoError(t, err)
	for _, r := range rules {
		c.add("acl %s host=%s permission=%d operation=%d type=%d pattern=%d name=%s",
			r.Principal, r.Host, r.Permission, r.Operation, r.Type, r.Pattern, r.Name)
	}
	quotas, err := a.DescribeQuotas(ctx, admin.QuotaEntity{})
	require.NoError(t, err)
	for _, q := range quotas {
		c.add("quota user=%q client=%q ip=%q %v", q.Entity.User, q.Entity.ClientID, q.Entity.IP, q.Values)
	}
	subscriptions, err := a.DescribeClientMetrics(ctx)
	require.NoError(t, err)
	for _, s := range subscriptions {
		c.add("metrics %s %v interval=%s match=%v", s.Name, s.Metrics, s.Interval, s.Match)
	}
	features, err := a.DescribeFeatures(ctx)
	require.NoError(t, err)
	for _, f := range features {
		if f.Level > 0 { // a later release may know more features
			c.add("feature %s=%d", f.Name, f.Level)
		}
	}
	quorum, err := a.DescribeQuorum(ctx)
	require.NoError(t, err)
	for _, v := range quorum.Voters {
		c.add("voter %d", v.ID)
	}
}
