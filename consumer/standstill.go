package consumer

import (
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// findHolder finds the producer whose open transaction blocks a partition, with one DescribeProducers request (Apache
// Kafka 2.8). It does not wait. The event is reported when the request ends, even if it fails.
func (c *Consumer) findHolder(e machine.Notice) {
	req := message.NewDescribeProducersRequest()
	req.Topics = []message.DescribeProducersRequestTopicRequest{{Name: e.Topic, PartitionIndexes: []int32{e.Partition}}}
	seam.Issue(c.cl, e.Broker, seam.Metadata, &seam.Call{Key: wire.KeyDescribeProducers, Append: req.AppendTo, Done: func(r seam.Reply) {
		open, err := holder(r)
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

// holder returns the producer with the oldest open transaction in a DescribeProducers response.
func holder(r seam.Reply) (open machine.OpenTransaction, err error) {
	open.ProducerID, open.FirstOffset = -1, -1
	if r.Err != nil {
		return open, r.Err
	}
	var resp message.DescribeProducersResponse
	if err := resp.ReadFrom(wire.NewReader(r.Body), r.Version); err != nil {
		return open, err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if code := errcode.Code(p.ErrorCode); code != errcode.None {
				return open, code
			}
			for _, s := range p.ActiveProducers {
				if at := s.CurrentTxnStartOffset; at >= 0 && (open.FirstOffset < 0 || at < open.FirstOffset) {
					open = machine.OpenTransaction{ProducerID: s.ProducerId, ProducerEpoch: int16(s.ProducerEpoch), FirstOffset: at}
					if s.LastTimestamp >= 0 {
						open.LastWrite = time.UnixMilli(s.LastTimestamp)
					}
				}
			}
		}
	}
	if open.FirstOffset < 0 {
		return open, errors.New("the leader knows of no open transaction any more")
	}
	return open, nil
}
