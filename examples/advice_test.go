package examples

import (
	"context"
	"errors"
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

// A program without properties must learn which Go option to change.
func TestErrorsNameTheGoOption(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.User("app", "secret"),
			fakebroker.Config("auto.create.topics.enable", "false"))
		login := func(password string) *client.Client {
			cl, err := client.New(client.Cluster(k), client.SASL(sasl.Plain(sasl.User("app", password))), client.Logger(nil))
			require.NoError(t, err)
			t.Cleanup(func() { cl.Close() })
			return cl
		}
		require.ErrorContains(t, sendTo("orders")(ctx, login("wrong")), "client.SASL")

		cl := login("secret")
		for name, limit := range map[string]producer.Option{
			"producer.MaxRequestSize": producer.MaxRequestSize(100_000),
			"producer.BufferMemory":   producer.BufferMemory(100_000),
		} {
			p, err := producer.New(cl, limit)
			require.NoError(t, err)
			_, err = p.Send(ctx, producer.Record{Topic: "orders", Value: make([]byte, 200_000)})
			require.ErrorContains(t, err, name)
		}

		_, err := txn.New(ctx, cl, "pod-1", txn.TransactionTimeout(time.Hour))
		require.ErrorContains(t, err, "txn.TransactionTimeout")
		require.ErrorContains(t, err, "New: fatal: ")
		require.ErrorIs(t, err, txn.ErrFenced)

		longSession := append(inGroup("classic"), consumer.SessionTimeout(time.Hour))
		require.ErrorContains(t, readOrder(longSession...)(ctx, cl), "SessionTimeout")

		require.NoError(t, sendTo("orders")(ctx, cl))
		err = rejectOrder(ctx, cl) // it has the option, but its topic is missing
		require.ErrorContains(t, err, "writing it to invoices")
		require.NotContains(t, err.Error(), "set consumer.DeadLetter")

		c, err := consumer.New(cl, append(inGroup("auto"), consumer.Topics("orders"))...)
		require.NoError(t, err)
		err = c.Run(ctx, func(context.Context, consumer.Record) error { return errors.New("no price") })
		require.ErrorContains(t, err, "set consumer.DeadLetter")
	})
}
