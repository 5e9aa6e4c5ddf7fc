package consumer

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// findHolder finds the producer whose open transaction blocks a partition, with one DescribeProducers request (Apache
// Kafka 2.8). It does not wait. The event is reported when the request ends, even if it fails.
func (c *Consumer) findHolder(e machine.Notice) {
	req := message.NewDescribeProducersRequest()
	req.Topics = []message.DescribeProducersRequestTopicRequest{{Name: e.Topic, PartitionIndexes: []int32{e.Partition}}}
	seam.Issue(c.cl, e.Broker, seam.Metadata, &seam.Call{Key: wire.KeyDescribeProducers, Append: req.AppendTo, Done: func(r seam.Reply) {
		open, err := topics.OldestTransaction(r)
		e.Open = &open
		if err != nil {
			e.Err = fmt.Errorf("its producer is not known: %w", err)
		} else {
			e.Reason += fmt.Sprintf("; it belongs to producer id %d epoch %d", open.ProducerID, open.ProducerEpoch)
			if !open.LastWrite.IsZero() {
				e.Reason += ", which wrote here last at " + open.LastWrite.UTC().Format(time.RFC3339)
			}
			e.Reason += "; if its application is gone, abort the transaction (admin, or kafka-transactions.sh abort)"
		}
		c.driver.Notify(e) // dropped when the consumer is closed
	}})
}
