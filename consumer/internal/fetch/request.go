package fetch

import (
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/message"
)

// consumerReplica is the replica id that marks a request as a consumer's.
const consumerReplica int32 = -1

// fetchRequests keeps requests for their arrays.
var fetchRequests = sync.Pool{New: func() any { return new(message.FetchRequest) }}

// appendFetch writes a fetch request. Versions before 12 know no LastFetchedEpoch and versions before 7 no
// sessions; then every request is a full one.
func (o *Options) appendFetch(f *machine.Fetch) func([]byte, int16) ([]byte, error) {
	return func(dst []byte, version int16) ([]byte, error) {
		req := fetchRequests.Get().(*message.FetchRequest)
		defer fetchRequests.Put(req)
		topics := req.Topics[:0]
		req.SetDefaults()
		req.Topics = topics

		req.MaxWaitMs = int32(f.MaxWait.Milliseconds())
		req.MinBytes = o.MinBytes
		req.MaxBytes = f.MaxBytes
		req.SessionId, req.SessionEpoch = f.SessionID, f.Epoch
		if !f.NoRack {
			req.RackId = o.Rack
		}
		if o.ReadCommitted {
			req.IsolationLevel = 1
		}
		for i := range f.Parts {
			appendPart(req, &f.Parts[i], version)
		}
		for _, g := range f.Forget {
			forget(req, g)
		}
		return req.AppendTo(dst, version)
	}
}

// appendPart adds a partition to the request, and starts a new topic entry unless the last one matches. A topic may
// appear more than once, because the broker fills the response in the order of the request.
func appendPart(req *message.FetchRequest, p *machine.FetchPart, version int16) {
	n := len(req.Topics)
	if n == 0 || req.Topics[n-1].Topic != p.Topic || req.Topics[n-1].TopicId != p.TopicID {
		req.Topics = slices.Grow(req.Topics, 1)[:n+1]
		req.Topics[n] = message.FetchRequestFetchTopic{Topic: p.Topic, TopicId: p.TopicID, Partitions: req.Topics[n].Partitions[:0]}
		n++
	}
	t := &req.Topics[n-1]
	t.Partitions = append(t.Partitions, message.FetchRequestFetchPartition{})
	q := &t.Partitions[len(t.Partitions)-1]
	q.SetDefaults()
	q.Partition = p.Partition
	q.FetchOffset = p.Offset
	q.CurrentLeaderEpoch = p.LeaderEpoch
	q.PartitionMaxBytes = p.MaxBytes
	if version >= 12 {
		q.LastFetchedEpoch = p.FetchedEpoch
	}
}

// forget takes a partition out of the session.
func forget(req *message.FetchRequest, g machine.Forgotten) {
	n := len(req.ForgottenTopicsData)
	if n == 0 || req.ForgottenTopicsData[n-1].Topic != g.Topic || req.ForgottenTopicsData[n-1].TopicId != g.TopicID {
		req.ForgottenTopicsData = append(req.ForgottenTopicsData, message.FetchRequestForgottenTopic{Topic: g.Topic, TopicId: g.TopicID})
		n++
	}
	t := &req.ForgottenTopicsData[n-1]
	t.Partitions = append(t.Partitions, g.Partition)
}

func placesOf(l *machine.Lookup) []offsets.Place {
	places := make([]offsets.Place, len(l.Parts))
	for i, p := range l.Parts {
		places[i] = offsets.Place{TopicPartition: p.TopicPartition, LeaderEpoch: p.LeaderEpoch, Timestamp: p.Timestamp}
	}
	return places
}

// appendEpochs writes an OffsetForLeaderEpoch request.
func appendEpochs(l *machine.Lookup) func([]byte, int16) ([]byte, error) {
	req := message.NewOffsetForLeaderEpochRequest()
	req.ReplicaId = consumerReplica
	at := map[string]int{}
	for _, p := range l.Parts {
		i, ok := at[p.Topic]
		if !ok {
			i = len(req.Topics)
			at[p.Topic] = i
			req.Topics = append(req.Topics, message.OffsetForLeaderTopic{Topic: p.Topic})
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, message.OffsetForLeaderPartition{Partition: p.Partition,
			CurrentLeaderEpoch: p.LeaderEpoch, LeaderEpoch: p.Epoch})
	}
	return req.AppendTo
}
