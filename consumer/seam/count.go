package seam

import (
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
)

// Count is consumer.Intercept for an interceptor that only counts records, as that of client/otelkafka does. The sums
// are the same, and so are dead letters and retries. If the consumer has no other interceptor, one call of count may
// stand for many records of a partition. count must be safe for concurrent use.
func Count(count func(topic string, partition int32, records int)) consumer.Option {
	return func(c *consumer.Config) { hooks.Of.AddCounter(c, count) }
}
