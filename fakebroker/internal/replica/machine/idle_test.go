package machine_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	. "github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// counted is a log that counts how often a request has looked at it.
type counted struct {
	fixed
	looks *int
}

func (l *counted) LogStartOffset() int64 { *l.looks++; return l.start }

func TestAnIncrementalRequestLooksOnlyAtPartitionsThatChanged(t *testing.T) {
	f, topic, looks := NewFetcher(options(), 2), wire.UUID{1}, 0
	var all []Copy
	var everything []message.FetchResponsePartitionData
	for i := range int32(500) {
		all = append(all, Copy{Key: Key{topic, i}, LeaderEpoch: 5, Log: &counted{looks: &looks}})
		var p message.FetchResponsePartitionData
		p.SetDefaults()
		p.PartitionIndex, p.LogStartOffset = i, 0
		everything = append(everything, p)
	}
	call := f.Add(at, all...).Call
	response := func(parts ...message.FetchResponsePartitionData) *message.FetchRequest {
		looks = 0
		call = f.Responded(at, call.ID, &message.FetchResponse{SessionId: 9, Responses: []message.FetchableTopicResponse{{TopicId: topic, Partitions: parts}}}).Call
		return call.Request.(*message.FetchRequest)
	}
	response(everything...)
	require.Empty(t, response().Topics)
	require.Zero(t, looks)

	all[7].Log.(*counted).start = 3
	f.Moved(all[7].Key)
	require.EqualValues(t, 3, response().Topics[0].Partitions[0].LogStartOffset)
	require.Equal(t, 1, looks)

	for i := range all {
		all[i].LeaderEpoch++
	}
	f.Add(at, all...)
	require.Len(t, response().Topics[0].Partitions, len(all))
	response()
	require.Zero(t, looks, "a new leader epoch is told once")

	f.Remove(at, all[1].Key)
	everything[1].ErrorCode = int16(errcode.UnknownTopicId)
	req := response(everything[1])
	require.Empty(t, req.Topics, "the session goes on after a deletion")
	require.Equal(t, []int32{1}, req.ForgottenTopicsData[0].Partitions)
}
