package fakebroker_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A flood writes many times the memory limit to three brokers, and keeps little of it alive.
type flood struct {
	t     *testing.T
	k     *fakebroker.Cluster
	limit int
}

// floodLimit returns the memory limit. A number in OTTLA_EFFORT sets it in MB, as the part memory does.
func floodLimit(t *testing.T) int { return wiretest.Amount(t, 1) * 1_000_000 }

func withFlood(t *testing.T, name string, configs map[string]string, test func(*flood)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			limit := floodLimit(t)
			k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.MemoryLimit(int64(limit)),
				fakebroker.Config("offsets.topic.num.partitions", "1"),
				fakebroker.Config("transaction.state.log.num.partitions", "1"),
				fakebroker.Config("share.coordinator.state.topic.num.partitions", "1"),
				fakebroker.TopicWith(fakebroker.TopicSpec{Name: "in", Partitions: 1, Configs: configs}))
			test(&flood{t, k, limit})
		})
	})
}

// writes returns how many writes of so many bytes give the three replicas 20 times the limit. The sample has 3 times.
func (f *flood) writes(bytes int) int {
	times := wiretest.Effort(f.t, 3, 20)
	if f.limit > 1_000_000 {
		times = 20
	}
	return times * f.limit / 3 / bytes
}

// pour repeats a write of so many bytes. write returns an error code.
func (f *flood) pour(bytes int, write func(i int) int16) {
	var longest time.Duration
	for i := range f.writes(bytes) {
		began := time.Now()
		for code := write(i); code != 0; code = write(i) {
			require.Less(f.t, time.Since(began), time.Second, "write %d gets error %d", i, code)
			time.Sleep(10 * time.Millisecond)
		}
		longest = max(longest, time.Since(began))
		time.Sleep(10 * time.Millisecond)
	}
	f.t.Logf("the longest write took %s", longest)
	require.LessOrEqual(f.t, longest, time.Second)
	require.Zero(f.t, produce(f.leader("in"), "in", 0, batch(f.t, strings.Repeat("x", f.limit/500))).ErrorCode)
}

func (f *flood) leader(topic string) *rawClient {
	return connectTo(f.t, f.k, f.k.Addrs()[f.k.Leader(topic, 0)-1])
}

// coordinator creates the internal topic for a kind of key, and connects to its leader.
func (f *flood) coordinator(topic string, kind int8, key string) *rawClient {
	req := &message.FindCoordinatorRequest{KeyType: kind, CoordinatorKeys: []string{key}}
	call[*message.FindCoordinatorResponse](connect(f.t, f.k), 6, req)
	time.Sleep(5 * time.Second)
	return f.leader(topic)
}

func TestOnlyLiveRecordsFillTheMemory(t *testing.T) {
	wiretest.LongTest(t)
	for name, configs := range map[string]map[string]string{
		"compact":         {"cleanup.policy": "compact"},
		"compact,delete":  {"cleanup.policy": "compact,delete"},
		"compaction lag":  {"cleanup.policy": "compact", "min.compaction.lag.ms": "500"},
		"retention.ms":    {"retention.ms": "500"},
		"retention.bytes": {"retention.bytes": "30000"},
		"DeleteRecords":   {},
	} {
		withFlood(t, name, configs, func(f *flood) {
			c, adm, value := f.leader("in"), admin.New(quietClient(f.t, f.k)), strings.Repeat("x", f.limit/500)
			f.pour(len(value), func(i int) int16 {
				if name == "DeleteRecords" && i%20 == 19 {
					_, err := adm.DeleteRecords(f.t.Context(), map[admin.TopicPartition]int64{{Topic: "in"}: int64(i - 1)})
					require.NoError(f.t, err)
				}
				return produce(c, "in", 0, sequenced(f.t, 7, 0, int32(i), value)).ErrorCode
			})
			if strings.HasPrefix(name, "compaction") || name == "retention.ms" {
				o, err := f.k.Offsets("in", 0)
				require.NoError(f.t, err)
				for young := o.HighWatermark - 40; young < o.HighWatermark; young++ {
					got := call[*message.FetchResponse](c, 12, fetchRequest("in", 0, young)).Responses[0].Partitions[0]
					require.EqualValues(f.t, young, binary.BigEndian.Uint64(got.Records), "a young record stays")
				}
			}
			require.NoError(f.t, f.k.Kill(f.t.Context(), 1, 2, 3))
			require.NoError(f.t, f.k.Restart(f.t.Context(), 1, 2, 3))
			require.NoError(f.t, f.k.AwaitISR(f.t.Context(), "in", 0))
			next := int32(f.writes(len(value)))
			require.Zero(f.t, produce(f.leader("in"), "in", 0, sequenced(f.t, 7, 0, next, value)).ErrorCode)
		})
	}
}

func TestOnlyLiveStateFillsTheMemory(t *testing.T) {
	wiretest.LongTest(t)
	withFlood(t, "__consumer_offsets", nil, func(f *flood) {
		c, note := f.coordinator("__consumer_offsets", 0, "g"), strings.Repeat("x", 4000)
		req := &message.OffsetCommitRequest{GroupId: "g", GenerationIdOrMemberEpoch: -1,
			Topics: []message.OffsetCommitRequestTopic{{Name: "in",
				Partitions: []message.OffsetCommitRequestPartition{{CommittedMetadata: &note}}}}}
		f.pour(len(note), func(int) int16 {
			return call[*message.OffsetCommitResponse](c, 8, req).Topics[0].Partitions[0].ErrorCode
		})
	})
	name := strings.Repeat("x", min(floodLimit(t)/250, 30_000))
	withFlood(t, "__transaction_state", nil, func(f *flood) {
		c := f.coordinator("__transaction_state", 1, name)
		req := &message.InitProducerIdRequest{TransactionalId: &name, TransactionTimeoutMs: 1000,
			ProducerId: -1, ProducerEpoch: -1}
		f.pour(len(name), func(int) int16 { return call[*message.InitProducerIdResponse](c, 2, req).ErrorCode })
	})
	withFlood(t, "__share_group_state", nil, func(f *flood) {
		id := call[*message.MetadataResponse](connect(f.t, f.k), 12, &message.MetadataRequest{
			Topics: []message.MetadataRequestTopic{{Name: new("in")}}}).Topics[0].TopicId
		c := f.coordinator("__share_group_state", 2, fmt.Sprintf("g:%s:0", id))
		f.pour(len(name), func(i int) int16 {
			group := name
			if i == 0 {
				group = "idle" // its only snapshot is the first record
			}
			req := &message.InitializeShareGroupStateRequest{GroupId: group,
				Topics: []message.InitializeStateData{{TopicId: id,
					Partitions: []message.InitializeShareGroupStateRequestPartitionData{{StateEpoch: int32(i)}}}}}
			return call[*message.InitializeShareGroupStateResponse](c, 0, req).Results[0].Partitions[0].ErrorCode
		})
	})
	withFlood(t, "__cluster_metadata", nil, func(f *flood) {
		adm := admin.New(quietClient(f.t, f.k))
		f.pour(len(name), func(i int) int16 {
			_, err := adm.AlterConfigs(f.t.Context(), admin.ConfigChange{Resource: admin.TopicConfigs("in"),
				Name: "leader.replication.throttled.replicas", Value: fmt.Sprint(strings.Repeat("0", len(name)), i, ":1")})
			require.NoError(f.t, err)
			return 0
		})
	})
}

func TestRecordsThatExpireAtTheLimitAreFreedWithoutAWrite(t *testing.T) {
	for name, configs := range map[string]map[string]string{
		"compaction lag": {"cleanup.policy": "compact", "min.compaction.lag.ms": "60000"},
		"retention.ms":   {"retention.ms": "60000"},
	} {
		withFlood(t, name, configs, func(f *flood) {
			c, value, taken := f.leader("in"), strings.Repeat("x", f.limit/200), 0
			for produce(c, "in", 0, batch(f.t, value)).ErrorCode == 0 {
				taken++
				require.Less(f.t, taken, 70, "young records count as live")
			}
			time.Sleep(62 * time.Second)
			require.Zero(f.t, produce(c, "in", 0, batch(f.t, value)).ErrorCode)
		})
	}
}

func TestFarFromTheLimitNothingIsCompactedEarly(t *testing.T) {
	withFlood(t, "compact", map[string]string{"cleanup.policy": "compact"}, func(f *flood) {
		c := f.leader("in")
		for range 100 {
			require.Zero(f.t, produce(c, "in", 0, batch(f.t, strings.Repeat("x", 2000))).ErrorCode)
		}
		time.Sleep(time.Minute)
		got := call[*message.FetchResponse](c, 12, fetchRequest("in", 0, 0)).Responses[0].Partitions[0]
		require.Len(f.t, values(f.t, got.Records), 100)
	})
}
