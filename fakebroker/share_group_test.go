package fakebroker_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A borrower is a member of share group "q" that reads jobs-0 with raw requests.
type borrower struct {
	*rawClient
	name  string
	topic wire.UUID
	epoch int32
}

// startQueue starts a cluster whose share group "q" has six records before it, in two batches.
func startQueue(t testing.TB, opts ...fakebroker.Option) (*fakebroker.Cluster, *borrower) {
	k := fakebroker.Start(t, append([]fakebroker.Option{fakebroker.Topic("jobs", 1), fakebroker.Properties(restProperties)}, opts...)...)
	c := connect(t, k)
	produce(c, "jobs", 0, batch(t, "a", "b", "c"))
	produce(c, "jobs", 0, batch(t, "d", "e", "f"))
	call[*message.FindCoordinatorResponse](c, 3, &message.FindCoordinatorRequest{CoordinatorKey: "q"})
	resp := call[*message.AlterShareGroupOffsetsResponse](c, 0, &message.AlterShareGroupOffsetsRequest{GroupId: "q",
		Topics: []message.AlterShareGroupOffsetsRequestTopic{{TopicName: "jobs", Partitions: make([]message.AlterShareGroupOffsetsRequestPartition, 1)}}})
	require.Zero(t, resp.ErrorCode)
	return k, &borrower{rawClient: c, name: "ann", topic: resp.Responses[0].TopicId}
}

func (b *borrower) other(k *fakebroker.Cluster) *borrower {
	return &borrower{rawClient: connect(b.t, k), name: "bob", topic: b.topic}
}

func (b *borrower) fetching(n int32) *message.ShareFetchRequest {
	b.epoch++
	return &message.ShareFetchRequest{GroupId: new("q"), MemberId: &b.name, ShareSessionEpoch: b.epoch - 1, MaxWaitMs: 5000, MaxBytes: 1 << 20, MaxRecords: n, BatchSize: n,
		ShareAcquireMode: 1, Topics: []message.ShareFetchRequestFetchTopic{{TopicId: b.topic, Partitions: make([]message.ShareFetchRequestFetchPartition, 1)}}}
}

func (b *borrower) fetch(n int32) []message.AcquiredRecords {
	return call[*message.ShareFetchResponse](b.rawClient, 2, b.fetching(n)).Responses[0].Partitions[0].AcquiredRecords
}

// The acknowledge types.
const accept, release, reject int8 = 1, 2, 3

func (b *borrower) answering(first int64, kinds ...int8) *message.ShareAcknowledgeRequest {
	b.epoch++
	return &message.ShareAcknowledgeRequest{GroupId: new("q"), MemberId: &b.name, ShareSessionEpoch: b.epoch - 1, Topics: []message.AcknowledgeTopic{{TopicId: b.topic,
		Partitions: []message.AcknowledgePartition{{AcknowledgementBatches: []message.ShareAcknowledgeRequestAcknowledgementBatch{
			{FirstOffset: first, LastOffset: first + int64(len(kinds)) - 1, AcknowledgeTypes: kinds}}}}}}}
}

func (b *borrower) response(first int64, kinds ...int8) error {
	return errcode.Code(call[*message.ShareAcknowledgeResponse](b.rawClient, 2, b.answering(first, kinds...)).Responses[0].Partitions[0].ErrorCode).Err()
}

// EndTxn responds before its markers are written. Until then the records look like those of an open transaction.
func TestAwaitAcceptedWaitsForTheEndOfATransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, ann := startQueue(t)
		require.Len(t, ann.fetch(6), 1)
		require.NoError(t, ann.response(0, accept, accept, accept, accept, accept, accept))
		require.NoError(t, k.AwaitAccepted(t.Context(), "q", "jobs"))
		_, err := k.HangTransaction(t.Context(), "jobs", 0, time.Now())
		require.NoError(t, err)
		require.ErrorContains(t, k.AwaitAccepted(within(t, 50*time.Millisecond), "q", "jobs"), "jobs-0 has an open transaction at offset 6")
	})
}

func TestShareGroupTellsOfEachRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, ann := startQueue(t)
		states := func(k *fakebroker.Cluster) []fakebroker.ShareRecord {
			g, err := k.ShareGroup(t.Context(), "q")
			require.NoError(t, err)
			require.EqualValues(t, 1, g.Partitions[0].Start)
			return g.Partitions[0].Records[:3]
		}
		ann.fetch(4)
		want := []fakebroker.ShareRecord{{Offset: 1, State: "available", Count: 1}, {Offset: 2, State: "archived", Count: 1},
			{Offset: 3, State: "acquired", Count: 1, Holder: "ann", Until: time.Now().Add(30 * time.Second)}}
		require.NoError(t, ann.response(0, accept, release, reject))
		require.Equal(t, want, states(k))

		require.NoError(t, k.ExpireLocks(t.Context(), "q"))
		require.ErrorIs(t, ann.response(3, accept), errcode.InvalidRecordState)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.ErrorContains(t, k.AwaitAccepted(ctx, "q", "jobs"), "offset 1 of jobs-0 is not finished")

		fork := k.Fork(t)
		want[2] = fakebroker.ShareRecord{Offset: 3, State: "available", Count: 1}
		require.Equal(t, want, states(fork))
		bob := ann.other(fork)
		bob.fetch(10)
		require.NoError(t, errors.Join(bob.response(1, accept), bob.response(3, accept, accept, accept)))
		require.NoError(t, fork.AwaitAccepted(t.Context(), "q", "jobs"))
		require.Equal(t, want, states(k))
	})
}

func TestAFetchOfAMemberThatIsGoneGetsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, ann := startQueue(t)
		ann.fetch(6)
		bob := ann.other(k)
		bob.send(2, bob.fetching(6))
		synctest.Wait()
		require.NoError(t, bob.conn.Close())
		synctest.Wait()
		require.NoError(t, ann.response(0, release))
		synctest.Wait()
		require.Len(t, ann.fetch(6), 1)
	})
}

func TestDeadLettersThatCannotBeWrittenAreTold(t *testing.T) {
	for topic, want := range map[string]string{"dead": `does not begin with "dlq."`, "dlq.closed": "errors.deadletterqueue.group.enable=true"} {
		synctest.Test(t, func(t *testing.T) {
			var log wiretest.Log
			var page bytes.Buffer
			k, ann := startQueue(t, fakebroker.Topic(topic, 1), fakebroker.GroupConfig("q", "errors.deadletterqueue.topic.name", topic), fakebroker.Logger(log.Logger(slog.LevelInfo)))
			synctest.Wait()
			require.Contains(t, strings.ReplaceAll(log.String(), `\`, ""), want)
			ann.fetch(6)
			require.NoError(t, ann.response(0, accept, reject, reject, accept, accept, accept))
			require.NoError(t, k.AwaitAccepted(t.Context(), "q", "jobs"))
			_, err := k.DeadLetters(t.Context(), "q")
			require.Regexp(t, "offsets 1 to 2 of jobs-0 .*"+want, err)
			require.NoError(t, k.WriteMetrics(t.Context(), &page))
			require.Regexp(t, `deadletters_lost_total\S* 2\n`, page.String())
		})
	}
}

// FuzzShareRequests sends any ShareFetch and ShareAcknowledge in a session that has records. Afterwards another member can finish the queue.
func FuzzShareRequests(f *testing.F) {
	seed := &borrower{name: "ann", epoch: 1}
	fetch := seed.fetching(2)
	fetch.Topics[0].Partitions[0].AcknowledgementBatches = []message.ShareFetchRequestAcknowledgementBatch{{AcknowledgeTypes: []int8{release}}}
	first, _ := fetch.AppendTo(nil, 2)
	second, _ := seed.answering(1, accept, reject, release).AppendTo(nil, 2)
	f.Add(first, second)
	f.Fuzz(func(t *testing.T, first, second []byte) {
		fetch, ack := message.NewShareFetchRequest(), message.NewShareAcknowledgeRequest()
		if fetch.ReadFrom(wire.NewReader(first), 2) != nil || ack.ReadFrom(wire.NewReader(second), 2) != nil {
			return
		}
		synctest.Test(t, func(t *testing.T) {
			k, ann := startQueue(t, fakebroker.GroupConfig("q", "errors.deadletterqueue.topic.name", "dlq.q"))
			ann.fetch(4)
			for i := range fetch.Topics {
				fetch.Topics[i].TopicId = ann.topic
			}
			for i := range ack.Topics {
				ack.Topics[i].TopicId = ann.topic
			}
			fetch.MaxWaitMs %= 60_000
			call[*message.ShareFetchResponse](ann.rawClient, 2, fetch)
			call[*message.ShareAcknowledgeResponse](ann.rawClient, 2, ack)
			require.NoError(t, k.ExpireLocks(t.Context(), "q"))
			bob := ann.other(k)
			for _, a := range bob.fetch(10) {
				require.NoError(t, bob.response(a.FirstOffset, slices.Repeat([]int8{accept}, int(a.LastOffset-a.FirstOffset+1))...))
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			require.NoError(t, k.AwaitAccepted(ctx, "q", "jobs"))
		})
	})
}
