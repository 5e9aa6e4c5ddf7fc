package replay

import (
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
)

// NewTill returns the producer of receipts. Its bug: it does not wait until the followers have a receipt.
func NewTill(cl *client.Client) (*producer.Producer, error) {
	return producer.New(cl, producer.Idempotent(false), func(c *producer.Config) { c.Acks = producer.AcksLeader })
}
