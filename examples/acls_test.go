package examples

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// right is an ACL, and the advice that a program without it must get.
type right struct {
	name      string
	resource  acl.Resource
	operation acl.Operation
	advice    string
}

var (
	readOrders    = right{"orders", acl.Topic("orders"), acl.Read, "needs Read on the topic"}
	writeInvoices = right{"invoices", acl.Topic("invoices"), acl.Write, "Write on the topic"}
	readGroup     = right{"billing", acl.Group("billing"), acl.Read, "needs Read on the group"}
	readQueue     = right{"jobs", acl.Group("jobs"), acl.Read, "needs Read on the group"}
	writeID       = right{"pod-1", acl.TransactionalID("pod-1"), acl.Write, "needs Write on the transactional id"}
	createTopic   = right{"refunds", acl.Topic("refunds"), acl.Create, "needs Create on the topic"}
	alterCluster  = right{"cluster", acl.Cluster(), acl.Alter, "needs Alter on the cluster"}
)

// securedProgram returns nil when it has done its work.
type securedProgram func(context.Context, *client.Client) error

// A program works with its rights. Without one of them, it names that right and its resource. A principal that may
// describe the resource is denied at a later request than one that may not, so both are tried.
func TestEachMissingACLIsNamed(t *testing.T) {
	oldTransactions := fakebroker.Feature("transaction.version", 1)
	for name, c := range map[string]struct {
		run    securedProgram
		needs  []right
		broker fakebroker.Option
	}{
		"Send":              {run: sendTo("invoices"), needs: []right{writeInvoices}},
		"classic group":     {run: readOrder(inGroup("classic")...), needs: []right{readOrders, readGroup}},
		"consumer group":    {run: readOrder(inGroup("consumer")...), needs: []right{readOrders, readGroup}},
		"share group":       {run: readOrder(consumer.ShareGroup("jobs")), needs: []right{readOrders, readQueue}},
		"no group":          {run: pollAlone, needs: []right{readOrders}},
		"dead letter":       {run: rejectOrder, needs: []right{readOrders, readGroup, writeInvoices}},
		"Commit":            {run: commitAlone, needs: []right{readOrders, readGroup}},
		"transaction":       {run: transact, needs: []right{writeID, writeInvoices, readGroup, readOrders}},
		"older transaction": {transact, []right{writeID, writeInvoices, readGroup, readOrders}, oldTransactions},
		"Transform":         {run: transformOrder, needs: []right{writeID, writeInvoices, readGroup, readOrders}},
		"admin":             {run: administer, needs: []right{createTopic, alterCluster}},
	} {
		t.Run(name, func(t *testing.T) {
			require.Empty(t, runWith(t, c.run, c.broker, allow(c.needs, right{})))
			for _, missing := range c.needs {
				others := allow(c.needs, missing)
				describe := acl.Allow("User:app", missing.resource, acl.Describe)
				for has, acls := range map[string][]acl.Rules{"nothing": others, "Describe": append(others, describe)} {
					t.Run(has+" on "+missing.name, func(t *testing.T) {
						message := runWith(t, c.run, c.broker, acls)
						require.Contains(t, message, missing.advice)
						require.Contains(t, message, missing.name)
						require.NotContains(t, message, "fenced")
						require.NotRegexp(t, "hint:.*hint:", message)
					})
				}
			}
		})
	}
}

func allow(rights []right, except right) (acls []acl.Rules) {
	for _, r := range rights {
		if r != except {
			acls = append(acls, acl.Allow("User:app", r.resource, r.operation))
		}
	}
	return acls
}

// runWith returns the error of a program with these ACLs. If the program keeps waiting, it returns its warnings.
func runWith(t *testing.T, run securedProgram, broker fakebroker.Option, acls []acl.Rules) (message string) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, broker, fakebroker.Topic("orders", 1), fakebroker.Topic("invoices", 1),
			fakebroker.User("app", "secret"), fakebroker.User("root", "secret"), fakebroker.SuperUser("User:root"),
			fakebroker.ACLs(acls...))
		var out wiretest.Log
		as := func(user string) *client.Client {
			login := client.SASL(sasl.Plain(sasl.User(user, "secret")))
			cl, err := client.New(client.Cluster(k), login, client.Logger(out.Logger(slog.LevelWarn)))
			require.NoError(t, err)
			t.Cleanup(func() { cl.Close() })
			return cl
		}
		root := as("root")
		require.NoError(t, sendTo("orders")(t.Context(), root))

		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		err := run(ctx, as("app"))
		switch {
		case ctx.Err() != nil:
			message = "still waiting: " + strings.Join(out.Lines("AUTHORIZATION_FAILED"), "\n")
		case err != nil:
			message = err.Error()
		}
	})
	return message
}

func sendTo(topic string) securedProgram {
	return func(ctx context.Context, cl *client.Client) error {
		p, err := producer.New(cl)
		if err != nil {
			return err
		}
		defer p.Close()
		_, err = p.Send(ctx, producer.Record{Topic: topic})
		return err
	}
}

func inGroup(protocol string) []consumer.Option {
	return []consumer.Option{consumer.Group("billing"), consumer.Properties(map[string]string{"group.protocol": protocol})}
}

func readOrder(opts ...consumer.Option) securedProgram {
	return func(ctx context.Context, cl *client.Client) error {
		c, err := consumer.New(cl, append(opts, consumer.Topics("orders"))...)
		if err != nil {
			return err
		}
		defer c.Close()
		ctx, stop := context.WithCancel(ctx)
		defer stop()
		err = c.Run(ctx, func(context.Context, consumer.Record) error {
			stop()
			return nil
		}, consumer.DeadLettersPerMinute(10)) // a share group then needs no dead-letter topic, and no right for one
		if errors.Is(err, context.Canceled) {
			return nil
		}
		return err
	}
}

func rejectOrder(ctx context.Context, cl *client.Client) error {
	c, err := consumer.New(cl, append(inGroup("auto"), consumer.Topics("orders"), consumer.UntilEnd())...)
	if err != nil {
		return err
	}
	defer c.Close()
	reject := func(context.Context, consumer.Record) error { return consumer.Permanent(errors.New("no price")) }
	return c.Run(ctx, reject, consumer.DeadLetter("invoices"))
}

func pollAlone(ctx context.Context, cl *client.Client) error {
	c, err := consumer.New(cl, consumer.Assign("orders", 0), consumer.From(consumer.Earliest))
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = c.Poll(ctx, 1)
	return err
}

func commitAlone(ctx context.Context, cl *client.Client) error {
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Assign("orders", 0))
	if err != nil {
		return err
	}
	defer c.Close()
	return c.CommitOffsets(ctx, map[consumer.TopicPartition]consumer.Offset{{Topic: "orders"}: {At: 1}})
}

func transact(ctx context.Context, cl *client.Client) error {
	s, err := txn.New(ctx, cl, "pod-1")
	if err != nil {
		return err
	}
	defer s.Close()
	return s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error {
		if _, err := tx.Send(ctx, producer.Record{Topic: "invoices"}); err != nil {
			return err
		}
		offsets := map[groupmember.TopicPartition]groupmember.Offset{{Topic: "orders"}: {At: 1}}
		return tx.SendOffsets(ctx, "billing", groupmember.Generation{}, offsets)
	})
}

func transformOrder(ctx context.Context, cl *client.Client) error {
	s, err := txn.New(ctx, cl, "pod-1")
	if err != nil {
		return err
	}
	defer s.Close()
	c, err := consumer.New(cl, append(inGroup("auto"), consumer.Topics("orders"), consumer.UntilEnd())...)
	if err != nil {
		return err
	}
	defer c.Close()
	return s.Transform(ctx, c, func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
		return []producer.Record{r.Forward("invoices")}, nil
	})
}

func administer(ctx context.Context, cl *client.Client) error {
	adm := admin.New(cl)
	if _, err := adm.CreateTopics(ctx, admin.NewTopic{Name: "refunds"}); err != nil {
		return err
	}
	_, err := adm.CreateACLs(ctx, acl.Allow("User:audit", acl.Topic("orders"), acl.Read)...)
	return err
}
