package topics

import (
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// OldestTransaction returns the producer with the oldest open transaction in a DescribeProducers response.
func OldestTransaction(r seam.Reply) (open machine.OpenTransaction, err error) {
	open.ProducerID, open.FirstOffset = -1, -1
	var resp message.DescribeProducersResponse
	if err := fetch.ReadReply(r, &resp); err != nil {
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
