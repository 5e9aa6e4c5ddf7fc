package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// notHosted is Kafka's error message for an unknown topic.
const notHosted = "This server does not host this topic-partition."

// handleDescribeProducers lists the active producers of partitions (KIP-664).
func handleDescribeProducers(b *Broker, r *request.Request) {
	req := r.Body.(*message.DescribeProducersRequest)
	resp := message.NewDescribeProducersResponse()
	resp.Topics = make([]message.TopicResponse, len(req.Topics))
	for i := range req.Topics {
		rt, out := &req.Topics[i], &resp.Topics[i]
		out.Name = rt.Name
		out.Partitions = make([]message.PartitionResponse, len(rt.PartitionIndexes))
		t := b.Replicas.Topic(rt.Name)
		for j, index := range rt.PartitionIndexes {
			op := &out.Partitions[j]
			op.PartitionIndex = index
			p, code := b.Replicas.Leader(t, index, -1)
			op.ErrorCode = int16(code)
			if code != errcode.None {
				if t == nil { // an unknown partition of a known topic gets no message
					op.ErrorMessage = new(notHosted)
				}
				continue
			}
			op.ActiveProducers = activeProducers(p)
		}
	}
	r.Respond(resp)
}

func activeProducers(p *replicas.Partition) []message.ProducerState {
	var all []message.ProducerState
	for _, a := range p.Log.ActiveProducers() {
		all = append(all, message.ProducerState{
			ProducerId:            a.ProducerID,
			ProducerEpoch:         int32(a.ProducerEpoch),
			LastSequence:          a.LastSequence,
			LastTimestamp:         a.LastTimestamp,
			CoordinatorEpoch:      a.CoordinatorEpoch,
			CurrentTxnStartOffset: a.TxnStartOffset,
		})
	}
	return all
}
