package fakebroker_test

import (
	stdlog "log"
	"log/slog"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// offset99 responds to a Produce.
func offset99(fault.Point) message.Response {
	return &message.ProduceResponse{Responses: []message.TopicProduceResponse{{Name: "in",
		PartitionResponses: []message.PartitionProduceResponse{{BaseOffset: 99}}}}}
}

func isPoison(t *testing.T) func(fault.Point) bool {
	return func(p fault.Point) bool {
		records := p.Request().(*message.ProduceRequest).TopicData[0].PartitionData[0].Records
		defer clear(records) // the broker must not see that
		return values(t, records)[0] == "poison"
	}
}

func TestARuleFailsOnePartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("in", 2), fakebroker.Topic("other", 2))
		in := k.Inject(fault.Any().Topic("in").Partition(1).Error(errcode.NotLeaderOrFollower))
		c, req := connect(t, k), produceRequest("in", 0, -1, batch(t, "a"))
		req.TopicData = append(req.TopicData, produceRequest("other", 1, -1, batch(t, "a")).TopicData...)
		call[*message.ProduceResponse](c, 12, req)
		require.Zero(t, in.Hits(), "partition 1 is of another topic")
		req.TopicData[0].PartitionData = append(req.TopicData[0].PartitionData,
			message.PartitionProduceData{Index: 1, Records: batch(t, "a")})
		got := call[*message.ProduceResponse](c, 12, req).Responses
		require.Zero(t, got[0].PartitionResponses[0].ErrorCode)
		require.EqualValues(t, errcode.NotLeaderOrFollower, got[0].PartitionResponses[1].ErrorCode)
		require.Zero(t, got[1].PartitionResponses[0].ErrorCode)
		fetched := call[*message.FetchResponse](c, 12, fetchRequest("in", 1, 0)).Responses[0].Partitions[0]
		require.EqualValues(t, errcode.NotLeaderOrFollower, fetched.ErrorCode)
	})
}

func TestARuleAppliesARequestAndThenFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("in", 2))
		c := connect(t, k)
		k.Inject(fault.Produce().Topic("in").Partition(1).ApplyThenError(errcode.RequestTimedOut))
		req := produceRequest("in", 0, -1, batch(t, "a"))
		req.TopicData[0].PartitionData = append(req.TopicData[0].PartitionData,
			message.PartitionProduceData{Index: 1, Records: batch(t, "b")})
		got := call[*message.ProduceResponse](c, 12, req).Responses[0].PartitionResponses
		require.Zero(t, got[0].ErrorCode)
		require.EqualValues(t, errcode.RequestTimedOut, got[1].ErrorCode)
		written, err := k.TopicRecords(t.Context(), "in", 0)
		require.NoError(t, err)
		require.Len(t, written, 2)

		k.Inject(fault.CreateTopics().ApplyThenError(errcode.RequestTimedOut).Times(1))
		create := message.NewCreateTopicsRequest()
		create.Topics = []message.CreatableTopic{{Name: "new", NumPartitions: 1, ReplicationFactor: 1}}
		for _, want := range []errcode.Code{errcode.RequestTimedOut, errcode.TopicAlreadyExists} {
			require.EqualValues(t, want, call[*message.CreateTopicsResponse](c, 7, create).Topics[0].ErrorCode)
		}
	})
}

// These are the ports of kfake's ControlKey in docs/rules.md, and the combinations with other fields.
func TestRulesSeeTheRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("in", 1))
		c := connect(t, k)
		offset := func(value string) int64 { return produce(c, "in", 0, batch(t, value)).BaseOffset }
		var seen []fault.Point
		looks := k.Inject(fault.Any().When(func(p fault.Point) bool {
			seen = append(seen, p)
			return false
		}))
		k.Inject(fault.Produce().When(isPoison(t)).Nth(2).Respond(offset99))
		require.Equal(t, []int64{0, 1, 2, 99, 3},
			[]int64{offset("a"), offset("poison"), offset("b"), offset("poison"), offset("poison")})
		looks.Remove()
		require.Len(t, seen, 5)
		require.EqualValues(t, 1, seen[0].Broker)
		require.True(t, isPoison(t)(seen[1]), "a point that was kept")

		kept := k.Inject(fault.Produce().Respond(offset99))
		require.Equal(t, []int64{99, 99}, []int64{offset("a"), offset("a")})
		c.send(12, produceRequest("in", 0, 0, batch(t, "no response")))
		require.EqualValues(t, 99, offset("a"))
		kept.Remove()

		began := time.Now()
		k.Inject(fault.Produce().Times(1).Delay(time.Second).Error(errcode.InvalidRecord).
			Respond(func(fault.Point) message.Response {
				time.Sleep(time.Second)
				k.Inject(fault.Produce().When(isPoison(t)).DropConnection().Times(1))
				_, _ = k.Offsets("in", 0)
				return nil
			}))
		require.EqualValues(t, errcode.InvalidRecord, produce(c, "in", 0, batch(t, "a")).ErrorCode)
		require.Equal(t, 2*time.Second, time.Since(began))
		require.EqualValues(t, 4, offset("a"))
		c.send(12, produceRequest("in", 0, -1, batch(t, "poison")))
		c.closed()
	})
}

func TestABlockedPredicateHoldsOnlyItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("in", 1))
		release := make(chan struct{})
		defer close(release)
		k.Inject(fault.Produce().When(func(p fault.Point) bool {
			if isPoison(t)(p) {
				<-release
			}
			return false
		}))
		connect(t, k).send(12, produceRequest("in", 0, -1, batch(t, "poison")))
		synctest.Wait()
		require.Zero(t, produce(connect(t, k), "in", 0, batch(t, "a")).BaseOffset)
		require.NoError(t, k.Close())
	})
}

func TestAFunctionThatMisbehavesClosesItsConnection(t *testing.T) {
	responds := func(resp message.Response) fault.Rule {
		return fault.Produce().Respond(func(fault.Point) message.Response { return resp })
	}
	for says, rule := range map[string]fault.Rule{
		"panics: boom":           fault.Produce().When(func(fault.Point) bool { panic("boom") }),
		"ended the goroutine":    fault.Produce().When(func(fault.Point) bool { runtime.Goexit(); return true }),
		"nil pointer":            responds((*message.ProduceResponse)(nil)),
		"a response to Metadata": responds(message.NewMetadataResponse()),
		"unsupported version": responds(&message.ProduceResponse{
			NodeEndpoints: []message.ProduceResponseNodeEndpoint{{}}}),
	} {
		synctest.Test(t, func(t *testing.T) {
			var log wiretest.Log
			k := fakebroker.Start(t, fakebroker.Topic("in", 1), fakebroker.Logger(log.Logger(slog.LevelError)))
			k.Inject(rule)
			c := connect(t, k)
			c.send(8, produceRequest("in", 0, -1, batch(t, "a")))
			c.closed()
			require.Contains(t, log.String(), says)
		})
	}
}

func TestAFailedRuleIsReportedOnceWithoutALogger(t *testing.T) {
	var log wiretest.Log
	defer slog.SetDefault(slog.Default())
	defer stdlog.SetFlags(stdlog.Flags()) // SetDefault redirects package log too
	defer stdlog.SetOutput(stdlog.Writer())
	slog.SetDefault(log.Logger(slog.LevelError))
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t)
		k.Inject(fault.Metadata().Respond(func(fault.Point) message.Response { return &message.MetadataResponse{} }))
		for range 3 {
			c := connect(t, k)
			c.send(12, &message.MetadataRequest{})
			c.closed()
		}
	})
	require.Len(t, log.Lines("a fault rule has failed"), 1)
	require.Regexp(t, "ClusterAuthorizedOperations.*SetDefaults", log.String())
}
