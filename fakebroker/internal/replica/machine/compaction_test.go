package machine_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	. "github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// purged returns a leader whose log has lost tombstones below offset 50. Broker 2 is in sync, broker 3 is not.
func purged(o *Options) *Partition {
	p := NewPartition(o, &fixed{end: 100, high: 100, epochs: []checkpoint.EpochEntry{{Epoch: 5}}, compaction: storage.Compaction{Purged: 50, Reached: 80}}, 1)
	p.Become(at, led(1, 2))
	return p
}

func startsOver(p *Partition, q *Fetch) bool {
	a, e := p.Fetched(at, q)
	return e.Notable && a.Diverging == storage.EpochEnd{Epoch: 5, EndOffset: 0}
}

func TestAFollowerBelowAPurgeStartsOverOnce(t *testing.T) {
	p := purged(options())
	require.False(t, startsOver(p, fetch(3, 50)), "only overwritten values are gone from there on")
	require.True(t, startsOver(p, fetch(3, 49)), "it has lost records in a power cut")
	for _, offset := range []int64{0, 10, 10, 49} {
		require.False(t, startsOver(p, fetch(3, offset)), "offset %d", offset)
	}

	p, q := purged(options()), fetch(3, 20)
	q.LogStart = 20
	require.True(t, startsOver(p, q), "DeleteRecords has emptied its log, but not its producer state")
	q.LastEpoch = -1
	require.False(t, startsOver(p, q))

	a, _ := p.Fetched(at, fetch(2, 49))
	require.True(t, a.Withheld && a.Diverging.Epoch < 0, "a replica in sync keeps its log")
}

func TestPurgesWaitOnlyForFollowersThatCopy(t *testing.T) {
	o, fenced := options(), false
	o.Broker = func(id int32) Broker { return Broker{Epoch: 100 * int64(id), Known: true, Fenced: fenced} }
	p := purged(o)
	require.EqualValues(t, int64(math.MaxInt64), p.Purging(at, 0))
	require.False(t, startsOver(p, fetch(3, 0)) || startsOver(p, fetch(3, 10)))
	require.EqualValues(t, 10, p.Purging(at.Add(10*time.Minute), 60), "it may be throttled")
	require.EqualValues(t, int64(math.MaxInt64), p.Purging(at.Add(11*time.Minute), 0))
	fenced = true
	require.EqualValues(t, 10, p.Purging(at.Add(30*time.Second), 60))
	require.EqualValues(t, int64(math.MaxInt64), p.Purging(at.Add(31*time.Second), 10))
	require.False(t, startsOver(p, fetch(3, 10)), "it had all that was purged while it was away")
	p.Purging(at.Add(31*time.Second), 11)
	require.True(t, startsOver(p, fetch(3, 10)))
}

func TestAFollowerStartsOverInsteadOfTruncatingWhatItHasCompacted(t *testing.T) {
	for reached, want := range map[int64]Write{60: {Truncation: TruncateTo, Offset: 60}, 61: {Truncation: TruncateAll, Offset: 7}} {
		f, k := NewFetcher(options(), 2), Key{wire.UUID{1}, 0}
		e := f.Add(at, Copy{k, "t", 4, &fixed{end: 100, epochs: []checkpoint.EpochEntry{{Epoch: 3}}, compaction: storage.Compaction{Reached: reached}}})
		resp := message.NewFetchResponse()
		resp.Responses = []message.FetchableTopicResponse{{TopicId: k.Topic, Partitions: []message.FetchResponsePartitionData{
			{LogStartOffset: 7, DivergingEpoch: message.FetchResponseEpochEndOffset{Epoch: 3, EndOffset: 60}}}}}
		want.Key, want.LeaderEpoch, want.LogStart, want.Watermark = k, 4, -1, -1
		require.Equal(t, []Write{want}, f.Responded(at, e.Call.ID, resp).Writes)
	}
}

func TestAReplicaJoinsOnlyWithTheLeadersLogStart(t *testing.T) {
	p := NewPartition(options(), &fixed{start: 4, end: 10, high: 10, epochs: []checkpoint.EpochEntry{{Epoch: 5, StartOffset: 4}}}, 1)
	p.Become(at, led(1, 2))
	q := fetch(3, 10)
	_, e := p.Fetched(at, q)
	require.Nil(t, e.Alter)
	q.LogStart = 4
	_, e = p.Fetched(at, q)
	require.NotNil(t, e.Alter)
}

func TestDeletionWaitsForReplicasThatMayBeElected(t *testing.T) {
	for minInSync, want := range map[int]int64{1: 4, 2: -1} {
		o := options()
		o.Broker = func(int32) Broker { return Broker{Known: true, Fenced: true} }
		p := NewPartition(o, &fixed{start: 4, end: 10, high: 10, epochs: []checkpoint.EpochEntry{{Epoch: 5, StartOffset: 4}}}, minInSync)
		p.Become(at, led(1))
		require.Equal(t, want, p.LowWatermark(), "min.insync.replicas %d", minInSync)
	}
}

func TestAFollowerStartsOverIfItsLeaderLacksTheReasonForAGap(t *testing.T) {
	for _, leaderEnd := range []int64{100, 119, 120} {
		f, k := NewFetcher(options(), 2), Key{wire.UUID{1}, 0}
		log := &fixed{end: 100, epochs: []checkpoint.EpochEntry{{Epoch: 3}}, compaction: storage.Compaction{Reached: 120}}
		e := f.Add(at, Copy{k, "t", 4, log})
		respond := func(offset int64) {
			require.IsType(t, &message.ListOffsetsRequest{}, e.Call.Request, "a fetch could make it join the ISR")
			e = f.Responded(at, e.Call.ID, &message.ListOffsetsResponse{Topics: []message.ListOffsetsTopicResponse{
				{Name: "t", Partitions: []message.ListOffsetsPartitionResponse{{Offset: offset}}}}})
		}
		respond(leaderEnd)
		if leaderEnd < 120 {
			want := Write{Key: k, LeaderEpoch: 4, Truncation: TruncateAll, LogStart: -1, Watermark: -1}
			require.Equal(t, []Write{want}, e.Writes)
			continue
		}
		respond(0)
		require.Empty(t, e.Writes)
		require.IsType(t, &message.FetchRequest{}, f.Woke(at.Add(time.Minute)).Call.Request)
	}
}
