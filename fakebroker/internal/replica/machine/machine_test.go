package machine_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	. "github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Whole clusters are in sim/replication. Here is what one replica, or one fetcher, shows.

var at = time.UnixMilli(1_796_000_000_000)

// fixed is a log with fixed offsets and epochs.
type fixed struct {
	start, end, high int64
	epochs           []checkpoint.EpochEntry // the last one ends at end
	compaction       storage.Compaction
}

func (l *fixed) LogStartOffset() int64          { return l.start }
func (l *fixed) LogEndOffset() int64            { return l.end }
func (l *fixed) HighWatermark() int64           { return l.high }
func (l *fixed) Compaction() storage.Compaction { return l.compaction }
func (l *fixed) LatestEpoch() int32 {
	if len(l.epochs) == 0 {
		return -1
	}
	return l.epochs[len(l.epochs)-1].Epoch
}

func (l *fixed) EndOffsetForEpoch(epoch int32) storage.EpochEnd {
	out := storage.EpochEnd{Epoch: -1, EndOffset: -1}
	for i, e := range l.epochs {
		if e.Epoch <= epoch {
			out = storage.EpochEnd{Epoch: e.Epoch, EndOffset: l.end}
			if i+1 < len(l.epochs) {
				out.EndOffset = l.epochs[i+1].StartOffset
			}
		}
	}
	return out
}

func options() *Options {
	o := DefaultOptions()
	o.ID = 1
	o.BrokerEpoch = func() int64 { return 100 }
	o.Broker = func(id int32) Broker {
		return Broker{Epoch: 100 * int64(id), Known: true, Rack: "ab"[id%2:][:1]}
	}
	return &o
}

func led(isr ...int32) Registration {
	return Registration{Leader: 1, LeaderEpoch: 5, PartitionEpoch: 9, Replicas: []int32{1, 2, 3}, ISR: isr}
}

func fetch(replica int32, offset int64) *Fetch {
	return &Fetch{Replica: replica, BrokerEpoch: 100 * int64(replica), LeaderEpoch: 5, Offset: offset, LastEpoch: 5}
}

func TestALeaderWithoutFollowersCommitsAtOnceAndForFree(t *testing.T) {
	p := NewPartition(options(), nil, 2) // nil: it never reads its log, which may not even be open
	e := p.Become(at, Registration{Leader: 1, Replicas: []int32{1}, ISR: []int32{1}})
	require.True(t, e.EpochBegan)
	require.Equal(t, LogEnd, e.Watermark)
	require.Equal(t, errcode.None, p.MayWrite(true), "min.insync.replicas is never more than there are replicas")
	require.Equal(t, Effects{Watermark: 7}, p.Appended(at, 7))
	require.Zero(t, testing.AllocsPerRun(100, func() {
		_ = p.MayWrite(true)
		_ = p.Appended(at, 8)
	}))
}

func TestTheWatermarkWaitsForAllInSync(t *testing.T) {
	log := &fixed{end: 10, high: 4, epochs: []checkpoint.EpochEntry{{Epoch: 5}}}
	p := NewPartition(options(), log, 2)
	p.Become(at, led(1, 2, 3))
	require.Zero(t, p.Appended(at, 10).Watermark, "nobody has fetched")
	_, e := p.Fetched(at, fetch(2, 10))
	require.Zero(t, e.Watermark)
	done, _ := p.Acknowledged(5, 10)
	require.False(t, done)
	_, e = p.Fetched(at, fetch(3, 8))
	require.EqualValues(t, 8, e.Watermark)
	log.high = 8
	_, e = p.Fetched(at, fetch(3, 10))
	require.EqualValues(t, 10, e.Watermark)
	log.high = 10
	done, code := p.Acknowledged(5, 10)
	require.True(t, done)
	require.Equal(t, errcode.None, code)
	done, code = p.Acknowledged(4, 10)
	require.True(t, done)
	require.Equal(t, errcode.NotLeaderOrFollower, code, "this broker did not lead epoch 4")
	three := fetch(3, 10)
	require.Zero(t, testing.AllocsPerRun(100, func() { p.Fetched(at, three) }))
}

func TestAFollowerThatLagsLeavesTheISRWhenTheControllerAgrees(t *testing.T) {
	log := &fixed{end: 10, epochs: []checkpoint.EpochEntry{{Epoch: 5}}}
	p := NewPartition(options(), log, 1)
	p.Become(at, led(1, 2, 3))
	p.Fetched(at, fetch(2, 10))
	now := at.Add(31 * time.Second)
	e := p.Tick(now)
	require.Equal(t, []Member{{1, 100}, {2, 200}}, e.Alter.ISR)
	require.Nil(t, p.Tick(now).Alter, "one proposal at a time")
	require.Zero(t, p.Appended(now, 10).Watermark, "the controller may not agree")
	require.Nil(t, p.Altered(now, e.Alter.ID, AlterResult{Code: errcode.InvalidUpdateVersion}).Alter)
	require.Zero(t, p.Appended(now, 10).Watermark, "nobody knows whether it was applied")
	again := p.Altered(now, e.Alter.ID, AlterResult{Code: errcode.NotController})
	require.Same(t, e.Alter, again.Alter)
	require.EqualValues(t, 10, p.Altered(now, e.Alter.ID, AlterResult{LeaderEpoch: 5, PartitionEpoch: 10, ISR: []int32{1, 2}}).Watermark)

	// It comes back, and counts before the controller has agreed.
	log.high = 10
	_, e = p.Fetched(now, fetch(3, 9))
	require.Nil(t, e.Alter, "below the high watermark")
	_, e = p.Fetched(now, fetch(3, 10))
	require.Equal(t, []Member{{1, 100}, {2, 200}, {3, 300}}, e.Alter.ISR)
	p.Fetched(now, fetch(2, 12))
	log.end = 12
	p.Fetched(now, fetch(2, 12))
	require.Zero(t, p.Appended(now, 12).Watermark)
	e = p.Become(now, Registration{Leader: 1, LeaderEpoch: 5, PartitionEpoch: 10, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}})
	require.Zero(t, e.Watermark, "the metadata repeats what is known, the proposal is under way")
}

// Its connection may be dead although its heartbeats arrive again.
func TestAFollowerThatWasFencedHoldsUpNothingUntilItFetches(t *testing.T) {
	log := &fixed{end: 10, high: 10, epochs: []checkpoint.EpochEntry{{Epoch: 5}}}
	p := NewPartition(options(), log, 2)
	p.Become(at, led(1, 2, 3))
	p.Fetched(at, fetch(3, 10))
	without := led(1, 2)
	without.PartitionEpoch++
	now := at.Add(15 * time.Second)
	p.Become(now, without)
	log.end = 12
	_, e := p.Fetched(now, fetch(2, 12))
	require.EqualValues(t, 12, e.Watermark)
}

// The leader of epoch 5 hears of epoch 7 only. In epoch 6 broker 3 has truncated what it had.
func TestALeaderThatMissedAnEpochForgetsItsFollowers(t *testing.T) {
	log := &fixed{end: 12, high: 8, epochs: []checkpoint.EpochEntry{{Epoch: 5}}}
	p := NewPartition(options(), log, 1)
	p.Become(at, led(1, 2, 3))
	p.Fetched(at, fetch(3, 12))
	next := led(1, 2, 3)
	next.LeaderEpoch, next.PartitionEpoch = 7, 11
	p.Become(at, next)
	log.epochs = append(log.epochs, checkpoint.EpochEntry{Epoch: 7, StartOffset: 12})
	two := fetch(2, 12)
	two.LeaderEpoch = 7
	_, e := p.Fetched(at, two)
	require.Zero(t, e.Watermark, "broker 3 has not fetched in epoch 7")
	done, code := p.Acknowledged(5, 12)
	require.True(t, done)
	require.Equal(t, errcode.NotLeaderOrFollower, code)
}

func TestWhoMayFetch(t *testing.T) {
	log := &fixed{start: 2, end: 10, epochs: []checkpoint.EpochEntry{{Epoch: 3, StartOffset: 2}, {Epoch: 5, StartOffset: 6}}}
	p := NewPartition(options(), log, 1)
	p.Become(at, led(1, 2))
	for name, c := range map[string]struct {
		change func(f *Fetch)
		code   errcode.Code
		part   storage.EpochEnd
	}{
		"an older epoch":           {func(f *Fetch) { f.LeaderEpoch = 4 }, errcode.FencedLeaderEpoch, none},
		"a newer epoch":            {func(f *Fetch) { f.LeaderEpoch = 6 }, errcode.UnknownLeaderEpoch, none},
		"a broker without replica": {func(f *Fetch) { f.Replica = 4 }, errcode.UnknownLeaderEpoch, none},
		"before the last start":    {func(f *Fetch) { f.BrokerEpoch = 199 }, errcode.NotLeaderOrFollower, none},
		"deleted":                  {func(f *Fetch) { f.Offset, f.LastEpoch = 1, -1 }, errcode.OffsetOutOfRange, none},
		"behind the end":           {func(f *Fetch) { f.Offset, f.LastEpoch = 11, -1 }, errcode.OffsetOutOfRange, none},
		"longer in its last epoch": {func(f *Fetch) { f.Offset, f.LastEpoch = 8, 3 }, errcode.None, storage.EpochEnd{Epoch: 3, EndOffset: 6}},
		"an epoch of its own":      {func(f *Fetch) { f.Offset, f.LastEpoch = 8, 4 }, errcode.None, storage.EpochEnd{Epoch: 3, EndOffset: 6}},
		"the same":                 {func(f *Fetch) { f.Offset, f.LastEpoch = 6, 3 }, errcode.None, none},
	} {
		f := fetch(2, 10)
		c.change(f)
		a, _ := p.Fetched(at, f)
		require.Equal(t, c.code, a.Code, name)
		require.Equal(t, c.part, a.Diverging, name)
	}
}

var none = storage.EpochEnd{Epoch: -1, EndOffset: -1}

func TestConsumersAreSentToAReplicaInTheirRack(t *testing.T) {
	p := NewPartition(options(), &fixed{end: 10, epochs: []checkpoint.EpochEntry{{Epoch: 5}}}, 1)
	p.Become(at, led(1, 2))
	p.Fetched(at, fetch(2, 6))
	require.EqualValues(t, 2, p.ReadReplica("a", 5))
	require.Equal(t, NoBroker, p.ReadReplica("a", 7), "it does not have the offset")
	require.Equal(t, NoBroker, p.ReadReplica("b", 5), "the leader is there")
	require.Equal(t, NoBroker, p.ReadReplica("", 5))
	require.Equal(t, errcode.None, p.MayRead(-1, true))

	p.Become(at, Registration{Leader: 2, LeaderEpoch: 6, PartitionEpoch: 10, Replicas: []int32{1, 2}, ISR: []int32{1, 2}})
	require.Equal(t, errcode.None, p.MayRead(6, false), "followers serve what is below their high watermark")
	require.Equal(t, errcode.NotLeaderOrFollower, p.MayRead(6, true))
	require.EqualValues(t, 10, p.Replicated(6, 12).Watermark, "no further than its own log")
	require.Zero(t, p.Replicated(5, 12).Watermark)
}

func TestThrottlingAndDeletedRecords(t *testing.T) {
	p := NewPartition(options(), &fixed{start: 4, end: 10, epochs: []checkpoint.EpochEntry{{Epoch: 5, StartOffset: 4}}}, 1)
	p.Become(at, led(1, 2))
	f := fetch(2, 10)
	f.Throttled, f.LogStart = true, 2
	a, _ := p.Fetched(at, f)
	require.False(t, a.Withheld, "a replica in sync is never throttled")
	require.EqualValues(t, -1, p.LowWatermark(), "broker 3 has not fetched")
	f = fetch(3, 8)
	f.Throttled, f.LogStart = true, 4
	a, _ = p.Fetched(at, f)
	require.True(t, a.Withheld)
	require.EqualValues(t, 2, p.LowWatermark())
	f = fetch(2, 10)
	f.LogStart = 4
	_, e := p.Fetched(at, f)
	require.True(t, e.Recheck)
	require.EqualValues(t, 4, p.LowWatermark())
}

func TestAFetcherNamesWhatHasChanged(t *testing.T) {
	f := NewFetcher(options(), 2)
	a, b := Key{wire.UUID{1}, 0}, Key{wire.UUID{1}, 1}
	log := &fixed{end: 5, epochs: []checkpoint.EpochEntry{{Epoch: 3}}}
	e := f.Add(at, Copy{a, "t", 4, log}, Copy{b, "t", 4, &fixed{}})
	req := e.Call.Request.(*message.FetchRequest)
	require.Len(t, req.Topics[0].Partitions, 2)
	require.EqualValues(t, 3, req.Topics[0].Partitions[0].LastFetchedEpoch)

	response := func(session int32, parts ...message.FetchResponsePartitionData) *message.FetchResponse {
		resp := message.NewFetchResponse()
		resp.SessionId, resp.Responses = session, []message.FetchableTopicResponse{{TopicId: a.Topic, Partitions: parts}}
		return resp
	}
	var data message.FetchResponsePartitionData
	data.SetDefaults()
	data.HighWatermark, data.LogStartOffset = 5, 0
	e = f.Responded(at, e.Call.ID, response(77, data))
	require.Equal(t, []Write{{Key: a, LeaderEpoch: 4, LogStart: -1, Watermark: 5}}, e.Writes)
	require.Nil(t, e.Call, "the driver writes")
	log.high = 5
	e = f.Written(at, e.Writes)
	req = e.Call.Request.(*message.FetchRequest)
	require.Equal(t, []int32{77, 1}, []int32{req.SessionId, req.SessionEpoch})
	require.Empty(t, req.Topics)

	// It diverges: first the truncation alone, then a new session, because the leader does not repeat its watermark.
	data.DivergingEpoch, data.HighWatermark = message.FetchResponseEpochEndOffset{Epoch: 3, EndOffset: 4}, 9
	e = f.Responded(at, e.Call.ID, response(77, data))
	require.Equal(t, []Write{{Key: a, LeaderEpoch: 4, Truncation: TruncateTo, Offset: 4, LogStart: -1, Watermark: -1}}, e.Writes)
	log.end, log.high = 4, 4
	e = f.Written(at, e.Writes)
	req = e.Call.Request.(*message.FetchRequest)
	require.Equal(t, []int32{77, 0}, []int32{req.SessionId, req.SessionEpoch})
	require.EqualValues(t, 4, req.Topics[0].Partitions[0].FetchOffset)

	require.Nil(t, f.Failed(at, e.Call.ID).Call)
	require.Equal(t, at.Add(time.Second/50), f.Deadline(), "the first pause is short")
	require.NotNil(t, f.Woke(f.Deadline()).Call)
}

func TestAFetcherStartsOverWhereTheLeaderHasRecords(t *testing.T) {
	f := NewFetcher(options(), 2)
	k := Key{wire.UUID{1}, 0}
	e := f.Add(at, Copy{k, "t", 4, &fixed{end: 5, epochs: []checkpoint.EpochEntry{{Epoch: 3}}}})
	resp := message.NewFetchResponse()
	resp.Responses = []message.FetchableTopicResponse{{TopicId: k.Topic, Partitions: []message.FetchResponsePartitionData{{ErrorCode: int16(errcode.OffsetOutOfRange)}}}}
	e = f.Responded(at, e.Call.ID, resp)
	for _, offset := range []int64{90, 40} { // its end, its start
		require.IsType(t, &message.ListOffsetsRequest{}, e.Call.Request)
		list := message.NewListOffsetsResponse()
		list.Topics = []message.ListOffsetsTopicResponse{{Name: "t", Partitions: []message.ListOffsetsPartitionResponse{{Offset: offset}}}}
		e = f.Responded(at, e.Call.ID, list)
	}
	require.Equal(t, []Write{{Key: k, LeaderEpoch: 4, Truncation: TruncateAll, Offset: 40, LogStart: -1, Watermark: -1}}, e.Writes)
}
