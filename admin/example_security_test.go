package admin_test

import (
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/acl"
)

// clusterForSecurity starts a broker in this process, and returns an admin client for it.
func clusterForSecurity(opts ...fakebroker.Option) (adm *admin.Admin, stop func()) {
	k, err := fakebroker.New(opts...)
	if err != nil {
		panic(err)
	}
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		panic(err)
	}
	return admin.New(cl), func() { cl.Close(); k.Close() }
}

func ExampleAdmin_CreateACLs() {
	ctx := context.Background()
	adm, stop := clusterForSecurity(fakebroker.ACLs(), fakebroker.SuperUser("User:ANONYMOUS"))
	defer stop()
	_, err := adm.CreateACLs(ctx, acl.Allow("User:alice", acl.Topic("orders-").Prefixed(), acl.Read, acl.Write)...)
	fmt.Println(err)
	// Which rules apply to the topic orders-eu?
	rules, err := adm.DescribeACLs(ctx, acl.Filter{Type: acl.TopicType, Name: "orders-eu", Pattern: acl.Match})
	for _, r := range rules {
		fmt.Println(r)
	}
	fmt.Println(err)
	rows, err := adm.DeleteACLs(ctx, acl.Filter{Principal: "User:alice", Operation: acl.Write})
	fmt.Println(len(rows[0].ACLs), err)
	// Output:
	// <nil>
	// ALLOW User:alice READ TOPIC orders-*
	// ALLOW User:alice WRITE TOPIC orders-*
	// <nil>
	// 1 <nil>
}

func ExampleAdmin_SetPassword() {
	ctx := context.Background()
	adm, stop := clusterForSecurity()
	defer stop()
	fmt.Println(adm.SetPassword(ctx, "alice", ""))
	fmt.Println(adm.SetPassword(ctx, "alice", "a long password"))
	users, err := adm.DescribeUsers(ctx)
	fmt.Println(users[0].Name, users[0].Mechanisms, err)
	_, err = adm.DeleteUsers(ctx, "alice")
	fmt.Println(err)
	// Output:
	// set password of alice: the password is empty, and clients refuse to log in with that
	// <nil>
	// alice [SCRAM-SHA-256 SCRAM-SHA-512] <nil>
	// <nil>
}

func ExampleAdmin_AlterQuotas() {
	ctx := context.Background()
	adm, stop := clusterForSecurity()
	defer stop()
	_, err := adm.AlterQuotas(ctx,
		admin.QuotaChange{Entity: admin.QuotaEntity{User: "alice"}, Set: map[string]float64{admin.ProducerByteRate: 1e6}},
		admin.QuotaChange{Entity: admin.QuotaEntity{User: admin.DefaultQuota}, Set: map[string]float64{admin.ProducerByteRate: 1e5, admin.RequestPercentage: 50}},
	)
	fmt.Println(err)
	rows, err := adm.DescribeQuotas(ctx, admin.QuotaEntity{})
	for _, q := range rows {
		fmt.Println(q)
	}
	fmt.Println(err)
	// Output:
	// <nil>
	// user=<default> producer_byte_rate=100000 request_percentage=50
	// user=alice producer_byte_rate=1000000
	// <nil>
}

func ExampleAdmin_CreateToken() {
	ctx := context.Background()
	k, err := fakebroker.New(fakebroker.User("alice", "secret"), fakebroker.Config("delegation.token.secret.key", "another secret"))
	if err != nil {
		panic(err)
	}
	defer k.Close()
	cl, err := client.New(client.Cluster(k), client.SASL(sasl.SCRAM512(sasl.User("alice", "secret"))))
	if err != nil {
		panic(err)
	}
	defer cl.Close()
	adm := admin.New(cl)
	token, err := adm.CreateToken(ctx, admin.NewToken{Life: 48 * time.Hour})
	fmt.Println(token.Owner, token.Last.Sub(token.Issued), err)

	// A worker can now log in without a password.
	worker, err := client.New(client.Cluster(k), client.SASL(sasl.SCRAM512(sasl.DelegationToken(token.ID, string(token.HMAC)))))
	if err != nil {
		panic(err)
	}
	defer worker.Close()
	_, err = admin.New(worker).ListTopics(ctx)
	fmt.Println(err)

	_, err = adm.RenewToken(ctx, token, time.Hour)
	fmt.Println(err)
	fmt.Println(adm.ExpireToken(ctx, token))
	tokens, err := adm.DescribeTokens(ctx)
	fmt.Println(len(tokens), err)
	// Output:
	// User:alice 48h0m0s <nil>
	// <nil>
	// <nil>
	// <nil>
	// 0 <nil>
}
