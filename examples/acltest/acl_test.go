// Package acltest shows how to test an application against a broker with TLS, SASL and ACLs, and how to find the ACLs
// that it needs.
package acltest

import (
	"context"
	"errors"
	"testing"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

func TestTheShopMayDoWhatItNeeds(t *testing.T) {
	ca := fakebroker.NewAuthority() // certificates without openssl
	start := func(rights fakebroker.Option) *fakebroker.Cluster {
		return fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.TLS(ca.Server()), fakebroker.User("shop", "secret"), rights)
	}

	// Without any ACL the broker refuses the shop.
	k := start(fakebroker.ACLs())
	if err := sell(t.Context(), k, ca, "book"); !errors.Is(err, errcode.TopicAuthorizationFailed) {
		t.Fatalf("the broker should refuse the shop, but it got %v", err)
	}

	// This broker only takes notes. It prints the ACLs as commands for the administrator of the real cluster.
	k = start(fakebroker.AuditACLs())
	if err := sell(t.Context(), k, ca, "book"); err != nil {
		t.Fatal(err)
	}
	needed := k.Needed()
	t.Log(needed)
	if want := acl.Allow("User:shop", acl.Topic("orders"), acl.Write); needed.String() != want.String() {
		t.Fatalf("the shop needs other ACLs now:\n%s\nbefore:\n%s", needed, want)
	}

	// With these ACLs, and no others, the shop works.
	if err := sell(t.Context(), start(fakebroker.ACLs(needed)), ca, "book"); err != nil {
		t.Fatal(err)
	}
}

// sell is your application. It logs in as shop, and writes an order.
func sell(ctx context.Context, k *fakebroker.Cluster, ca *fakebroker.Authority, thing string) error {
	cl, err := client.New(client.Cluster(k), client.TLS(ca.Trust()), client.SASL(sasl.SCRAM512(sasl.User("shop", "secret"))))
	if err != nil {
		return err
	}
	defer cl.Close()
	p, err := producer.New(cl)
	if err != nil {
		return err
	}
	_, err = p.Send(ctx, producer.Record{Topic: "orders", Value: []byte(thing)})
	return err
}
