package request

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/sequences"
	"github.com/ottla-kafka/ottla/wire/message"
)

// noteArrival reports the batches of a Produce request to the sequence book, before a fault rule can drop them.
func (srv *Server) noteArrival(r *Request) {
	if req, ok := r.Body.(*message.ProduceRequest); ok && srv.opts.Sequences.On() {
		srv.eachBatch(req, r.Version, func(_, _ int, b sequences.Batch) { srv.opts.Sequences.Arrived(b) })
	}
}

// NoteAcknowledged reports the batches that have succeeded to the sequence book. resp must have the request's order.
func (srv *Server) NoteAcknowledged(r *Request, resp *message.ProduceResponse) {
	if !srv.opts.Sequences.On() {
		return
	}
	srv.eachBatch(r.Body.(*message.ProduceRequest), r.Version, func(i, j int, b sequences.Batch) {
		if resp.Responses[i].PartitionResponses[j].ErrorCode == 0 {
			srv.opts.Sequences.Acknowledged(b)
		}
	})
}

// eachBatch calls f for each batch of an idempotent producer, with the positions of its topic and its partition.
func (srv *Server) eachBatch(req *message.ProduceRequest, version int16, f func(i, j int, b sequences.Batch)) {
	for i, td := range req.TopicData {
		name, known := srv.meta.TopicName(version >= 13, td.Name, td.TopicId)
		if !known {
			name, known = srv.opts.Sequences.OldTopic(td.TopicId)
		}
		if !known {
			continue
		}
		for j, pd := range td.PartitionData {
			if b, ok := sequences.BatchOf(name, pd.Index, pd.Records); ok {
				f(i, j, b)
			}
		}
	}
}
