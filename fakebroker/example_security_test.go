package fakebroker_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// A test with TLS needs no files. The second broker shows what the application says when a certificate has expired.
func ExampleNewAuthority() {
	ca := fakebroker.NewAuthority()
	for _, server := range []fakebroker.Option{fakebroker.TLS(ca.Server()), fakebroker.TLS(ca.Server(fakebroker.Expired))} {
		ctx := context.Background()
		k, err := fakebroker.New(server)
		if err != nil {
			panic(err)
		}
		defer k.Close()
		cl, err := client.New(client.Cluster(k), client.TLS(ca.Trust()), client.Logger(nil))
		if err != nil {
			panic(err)
		}
		defer cl.Close()
		fmt.Println(errors.Is(cl.Health(ctx).Err, client.ErrTLS))
	}
	// Output:
	// false
	// true
}

// Does the application notice new credentials? They change, and all logins end.
func ExampleCluster_ExpireLogins() {
	ctx := context.Background()
	k, err := fakebroker.New(fakebroker.User("alice", "old"), fakebroker.User("bob", "new"))
	if err != nil {
		panic(err)
	}
	defer k.Close()
	user, password := "alice", "old"
	vault := func(ctx context.Context) (sasl.Credentials, error) { return sasl.User(user, password)(ctx) }
	cl, err := client.New(client.Cluster(k), client.SASL(sasl.SCRAM256(vault)), client.Logger(nil))
	if err != nil {
		panic(err)
	}
	defer cl.Close()
	fmt.Println(cl.Health(ctx).OK)
	user, password = "bob", "new"
	k.ExpireLogins()
	fmt.Println(cl.Health(ctx).OK)
	// Output:
	// true
	// true
}

// The application may write 10 kB per second.
func ExampleQuota() {
	ctx := context.Background()
	k, err := fakebroker.New(fakebroker.Quota(fakebroker.QuotaSpec{ClientID: "billing", ProducerByteRate: 10_000}))
	if err != nil {
		panic(err)
	}
	defer k.Close()
	cl, err := client.New(client.Cluster(k))
	if err != nil {
		panic(err)
	}
	defer cl.Close()
	quotas, err := admin.New(cl).DescribeQuotas(ctx, admin.QuotaEntity{ClientID: "billing"})
	fmt.Println(quotas, err)
	// Output: [client-id=billing producer_byte_rate=10000] <nil>
}
