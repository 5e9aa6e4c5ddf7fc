package fakebroker_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// billing reads orders and writes invoices. Imagine that it is your application.
func billing(ctx context.Context, cl *client.Client) error {
	p, err := producer.New(cl)
	if err != nil {
		return err
	}
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
	if err != nil {
		return err
	}
	records, err := c.Poll(ctx, 10)
	for _, r := range records {
		if _, err := p.Send(ctx, producer.Record{Topic: "invoices", Value: r.Value}); err != nil {
			return err
		}
	}
	return errors.Join(err, c.Close(), p.Close())
}

// Which ACLs does an application need? Run its test once with AuditACLs.
func ExampleCluster_Needed() {
	ctx := context.Background()
	k, err := fakebroker.New(fakebroker.Topic("orders", 1), fakebroker.Topic("invoices", 1), fakebroker.User("app", "secret"),
		fakebroker.AuditACLs(), fakebroker.SuperUser("User:test"), fakebroker.User("test", "pw"))
	if err != nil {
		panic(err)
	}
	defer k.Close()
	if err := order(ctx, as(k, "test", "pw"), "orders", "book"); err != nil {
		panic(err)
	}
	if err := billing(ctx, as(k, "app", "secret")); err != nil {
		panic(err)
	}
	fmt.Println(k.Needed())
	// Output:
	// kafka-acls --bootstrap-server $BOOTSTRAP --add --allow-principal User:app --operation Write --topic invoices
	// kafka-acls --bootstrap-server $BOOTSTRAP --add --allow-principal User:app --operation Read --topic orders
	// kafka-acls --bootstrap-server $BOOTSTRAP --add --allow-principal User:app --operation Read --group billing
}

// Without the permission to write, alice gets the error that she would get from Apache Kafka. Denied says what is missing.
func ExampleACLs() {
	ctx := context.Background()
	k, err := fakebroker.New(fakebroker.Topic("orders", 1), fakebroker.User("alice", "secret"), fakebroker.ACLs(
		acl.Allow("User:alice", acl.Topic("orders"), acl.Read),
		acl.Allow("User:alice", acl.Topic("invoices-").Prefixed(), acl.Write),
	))
	if err != nil {
		panic(err)
	}
	defer k.Close()
	err = order(ctx, as(k, "alice", "secret"), "orders", "book")
	fmt.Println(errors.Is(err, errcode.TopicAuthorizationFailed))
	for _, d := range k.Denied() {
		fmt.Println(d)
	}
	// Output:
	// true
	// User:alice may not WRITE TOPIC orders, needed for Produce: no ACL allows it
}

// as returns a client that logs in.
func as(k *fakebroker.Cluster, user, password string) *client.Client {
	cl, err := client.New(client.Cluster(k), client.SASL(sasl.SCRAM256(sasl.User(user, password))))
	if err != nil {
		panic(err)
	}
	return cl
}

// order writes one record.
func order(ctx context.Context, cl *client.Client, topic, value string) error {
	p, err := producer.New(cl)
	if err != nil {
		return err
	}
	_, err = p.Send(ctx, producer.Record{Topic: topic, Value: []byte(value)})
	return errors.Join(err, p.Close())
}
