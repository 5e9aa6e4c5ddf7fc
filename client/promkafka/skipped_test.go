package promkafka_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func TestRecordsThatRetentionHasDeletedAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := connect(t, fakebroker.Start(t, fakebroker.Topic("orders", 1)))
		scrape := scraper(t, cl)
		send(t, cl, slices.Repeat([]producer.Record{{Topic: "orders"}}, 1000)...)
		orders := consumer.TopicPartition{Topic: "orders"}
		c, err := consumer.New(cl, consumer.Group("billing"), consumer.Assign("orders", 0), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		require.NoError(t, c.CommitOffsets(t.Context(), map[consumer.TopicPartition]consumer.Offset{orders: {At: 0}}))
		require.NoError(t, c.Close())
		_, err = admin.New(cl).DeleteRecords(t.Context(), map[admin.TopicPartition]int64{orders: 5})
		require.NoError(t, err)

		c, err = consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
		require.NoError(t, err)
		go c.Run(t.Context(), func(context.Context, consumer.Record) error { return nil })
		time.Sleep(time.Minute)
		require.Contains(t, scrape(), "\n"+`topic_skipped_records_total{group="billing",topic="orders"} 5`+"\n")
	})
}
