package promkafka_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func TestRefusedCallsAreAMetric(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := connect(t, fakebroker.Start(t, fakebroker.Topic("orders", 1)))
		scrape := scraper(t, cl)
		send(t, cl, producer.Record{Topic: "orders"})
		c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		go c.Run(t.Context(), func(context.Context, consumer.Record) error {
			return consumer.Busy(consumer.RetryAfter(errors.New("429"), 25*time.Second))
		})

		time.Sleep(time.Minute)
		require.Contains(t, scrape(), "\n"+`topic_handler_refusals_total{group="billing",topic="orders"} 3`+"\n")
	})
}
