package producer_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A deleted topic is not auto-created again, unless new records are sent to it.
func TestDeletedTopicComesBackOnlyForNewRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 3))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		_, err = p.Send(t.Context(), producer.Record{Topic: "orders"})
		require.NoError(t, err)
		time.Sleep(wiretest.Effort(t, 2*time.Hour, 24*time.Hour))

		other, err := client.New(client.Cluster(k), client.AutoCreateTopics(false))
		require.NoError(t, err)
		defer other.Close()
		adm := admin.New(other)
		_, err = adm.DeleteTopics(t.Context(), "orders")
		require.NoError(t, err)
		time.Sleep(time.Hour)
		_, err = adm.DescribeTopics(t.Context(), "orders")
		require.ErrorIs(t, err, errcode.UnknownTopicOrPartition)

		_, err = p.Send(t.Context(), producer.Record{Topic: "orders"}.To(0))
		require.NoError(t, err)
		_, err = adm.DescribeTopics(t.Context(), "orders")
		require.NoError(t, err)
	})
}

func TestNameThatCannotExistHurtsNoOtherTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		p, err := producer.New(cl)
		require.NoError(t, err)
		long := producer.Record{Topic: strings.Repeat("x", 1<<15)}
		require.Error(t, p.TrySubmit(long, nil))
		_, err = p.Send(t.Context(), long)
		require.ErrorContains(t, err, "249")
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err = p.Send(ctx, producer.Record{Topic: "orders"})
		require.NoError(t, err)
	})
}
