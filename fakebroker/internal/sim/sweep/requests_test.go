//go:build explore

package sweep

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const requestsPerSeed = 250

// themes are the APIs that work on the same state. A name that is repeated is chosen more often.
var themes = []string{
	`JoinGroup JoinGroup JoinGroup SyncGroup SyncGroup Heartbeat LeaveGroup OffsetCommit OffsetFetch DescribeGroups
	ListGroups DeleteGroups OffsetDelete FindCoordinator`,
	`ConsumerGroupHeartbeat ConsumerGroupHeartbeat ConsumerGroupHeartbeat ConsumerGroupHeartbeat ConsumerGroupHeartbeat
	ConsumerGroupDescribe OffsetCommit OffsetFetch LeaveGroup DeleteGroups OffsetDelete ListGroups`,
	`ShareGroupHeartbeat ShareGroupHeartbeat ShareFetch ShareFetch ShareFetch ShareAcknowledge Produce Produce
	ShareGroupDescribe DescribeShareGroupOffsets AlterShareGroupOffsets DeleteShareGroupOffsets DeleteGroups`,
	`StreamsGroupHeartbeat StreamsGroupHeartbeat StreamsGroupHeartbeat StreamsGroupHeartbeat StreamsGroupDescribe
	StreamsGroupTopologyDescriptionUpdate OffsetCommit OffsetFetch DeleteGroups LeaveGroup`,
	`InitProducerId AddPartitionsToTxn AddOffsetsToTxn TxnOffsetCommit EndTxn EndTxn Produce Produce Produce Fetch
	DescribeTransactions ListTransactions DescribeProducers WriteTxnMarkers OffsetFetch`,
	`Produce Produce Produce Fetch Fetch ListOffsets DeleteRecords OffsetForLeaderEpoch DescribeLogDirs
	AlterReplicaLogDirs Metadata`,
	`CreateTopics CreateTopics DeleteTopics CreatePartitions Metadata DescribeTopicPartitions ElectLeaders
	AlterPartitionReassignments ListPartitionReassignments`,
	`IncrementalAlterConfigs IncrementalAlterConfigs IncrementalAlterConfigs IncrementalAlterConfigs AlterConfigs
	DescribeConfigs ListConfigResources`,
	`CreateAcls DescribeAcls DeleteAcls AlterClientQuotas DescribeClientQuotas AlterUserScramCredentials
	DescribeUserScramCredentials CreateDelegationToken DescribeDelegationToken RenewDelegationToken ExpireDelegationToken
	DescribeCluster DescribeQuorum UpdateFeatures GetTelemetrySubscriptions PushTelemetry ApiVersions FindCoordinator`,
}

func keyOf(name string) wire.Key {
	for k := range wire.Keys {
		if k.String() == name {
			return k
		}
	}
	panic("no API is named " + name)
}

// A tally counts the responses of each API.
type tally map[wire.Key]int

// The broker must not panic, each response must decode, and the cluster must start again with what it has stored.
func TestRequests(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // a seed then repeats better, and costs less
	responses, total := tally{}, 0
	seeds := wiretest.Seeds(t, 40)
	for _, seed := range seeds {
		fmt.Println("seed", seed) // a panic in a handler names no test
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, seed)
			synctest.Test(t, func(t *testing.T) {
				r := newRun(t, seed, responses)
				r.traces = len(seeds) == 1
				r.sweep()
			})
		})
	}

	for n := range maps.Values(responses) {
		total += n
	}
	t.Logf("%d seeds: %d responses of %d APIs", len(seeds), total, len(responses))
	if len(seeds) >= 40 {
		require.Greater(t, total, len(seeds)*requestsPerSeed*3/4, "too few requests got a response")
		for _, name := range strings.Fields(strings.Join(themes, " ")) {
			require.Positive(t, responses[keyOf(name)], name)
		}
	}
}

// A run is the cluster and the connections of one seed.
type run struct {
	*generator
	t         *testing.T
	k         *fakebroker.Cluster
	apis      []string
	logsIn    bool
	traces    bool               // print each request and response
	idle      map[string][]*conn // by address
	waiting   []*exchange
	responses tally
}

func newRun(t *testing.T, seed uint64, responses tally) *run {
	r := &run{generator: newGenerator(rand.New(rand.NewPCG(seed, 7))), t: t, idle: map[string][]*conn{}, responses: responses}
	r.logsIn = r.IntN(3) == 0
	r.apis = []string{"CreatePartitions", "Metadata"}
	for range 1 + r.IntN(3) {
		r.apis = append(r.apis, strings.Fields(pick(r.generator, themes...))...)
	}

	var err error
	r.k, err = fakebroker.New(r.options()...)
	require.NoError(t, err)
	t.Cleanup(func() {
		r.hangUp()
		_ = r.k.Kill(context.Background()) // a clean stop may wait for what the requests have broken
		_ = r.k.Close()
	})
	return r
}

func (r *run) options() []fakebroker.Option {
	opts := []fakebroker.Option{fakebroker.Brokers(r.brokers), fakebroker.Topic("a", 3), fakebroker.Topic("b", 3),
		fakebroker.Logger(slog.New(slog.DiscardHandler)), fakebroker.Properties(map[string]string{
			"offsets.topic.num.partitions":                 "1",
			"transaction.state.log.num.partitions":         "1",
			"share.coordinator.state.topic.num.partitions": "1",
			"group.initial.rebalance.delay.ms":             pick(r.generator, "0", "3000"),
			"replica.fetch.wait.max.ms":                    "5000",
		})}
	if r.IntN(3) == 0 {
		opts = append(opts, fakebroker.ACLs(r.rights()...))
	}
	if r.logsIn {
		opts = append(opts, fakebroker.User("ann", "x"), fakebroker.Config("delegation.token.secret.key", "s"))
	}
	switch x := r.IntN(8); {
	case x < 2:
		opts = append(opts, fakebroker.Feature("transaction.version", 1))
	case x < 3 && !r.logsIn:
		profile := pick(r.generator, "eventhubs-premium", "msk", "confluent-cloud", "redpanda", "warpstream")
		opts = append(opts, fakebroker.Profile(profile))
	}
	return opts
}

func (r *run) rights() []acl.Rules {
	const all = "User:*"
	rights := []acl.Rules{acl.Allow(all, acl.Topic("a"), acl.All), acl.Allow(all, acl.Group("g"), acl.All),
		acl.Allow(all, acl.TransactionalID("t"), acl.All)}
	for _, more := range []acl.Rules{acl.Allow(all, acl.Topic("b"), acl.Describe), acl.Allow(all, acl.Topic("b"), acl.Read),
		acl.Allow(all, acl.Topic("c"), acl.All), acl.Allow(all, acl.Topic("*"), acl.Create),
		acl.Allow(all, acl.Group("h"), acl.Describe),
		acl.Allow(all, acl.Cluster(), acl.Describe), acl.Allow(all, acl.Cluster(), acl.All)} {
		if r.IntN(3) == 0 {
			rights = append(rights, more)
		}
	}
	return rights
}

func (r *run) sweep() {
	r.send(&message.MetadataRequest{}, 12)
	r.send(&message.FindCoordinatorRequest{CoordinatorKey: "g"}, 2)
	r.send(&message.FindCoordinatorRequest{CoordinatorKey: "t", KeyType: 1}, 2)
	time.Sleep(time.Second)

	for r.step = 1; r.step <= requestsPerSeed; r.step++ {
		r.disturb()
		req, version := r.next(pick(r.generator, r.apis...))
		r.send(req, version)
		if req.Key() == wire.KeyCreateTopics || req.Key() == wire.KeyDeleteTopics {
			r.send(&message.MetadataRequest{}, 12) // for the ids
		}
	}
	r.restart()
}

// disturb sometimes lets time pass, restarts the cluster, adds a fault rule, or does what a test does.
func (r *run) disturb() {
	switch x := r.IntN(200); {
	case x < 8:
		time.Sleep(pick[time.Duration](r.generator, 1013, 3109, 3109, 11003, 50021) * time.Millisecond)
		r.collect()
	case x < 9:
		r.restart()
	case x < 13:
		code := pick(r.generator, errcode.NotCoordinator, errcode.RequestTimedOut, errcode.TopicAuthorizationFailed,
			errcode.UnknownServerError, errcode.NotLeaderOrFollower)
		r.k.Inject(fault.On(keyOf(pick(r.generator, r.apis...))).Error(code).Times(1))
	case x < 16:
		r.inspect()
	}
}

func (r *run) restart() {
	ctx, cancel := context.WithTimeout(r.t.Context(), 5*time.Minute)
	defer cancel()
	require.NoError(r.t, pick(r.generator, r.k.Kill, r.k.Stop)(ctx))
	require.NoError(r.t, r.k.Restart(ctx))
	time.Sleep(time.Second)
	r.collect()
	r.hangUp()
}

// inspect calls the methods of the cluster. Any error is right for some state.
func (r *run) inspect() {
	ctx, cancel := context.WithTimeout(r.t.Context(), 2*time.Second)
	defer cancel()
	_, _ = r.k.Group(ctx, pick(r.generator, "g", "h"))
	_, _ = r.k.ShareGroup(ctx, "g")
	_, _ = r.k.Transactions(ctx)
	_ = r.k.WriteMetrics(ctx, io.Discard)

	switch r.IntN(5) {
	case 0:
		_ = r.k.ForceRebalance(ctx, "g")
	case 1:
		_ = r.k.ExpireTransaction(ctx, "t")
	case 2:
		_ = r.k.Compact(ctx, "__consumer_offsets")
	case 3:
		_ = r.k.ApplyRetention(ctx, "a")
	case 4:
		_, _ = r.k.Snapshot(ctx)
	}
}

// address returns the broker that can serve the current request.
func (r *run) address() string {
	topic, partition := r.topic, r.partition
	atLeader := slices.Contains([]string{"ShareFetch", "ShareAcknowledge"}, r.api)
	switch {
	case r.group != "" && !atLeader && r.api != "AddOffsetsToTxn":
		topic, partition = "__consumer_offsets", 0
	case strings.Contains(r.api, "Txn") || r.api == "InitProducerId":
		topic, partition = "__transaction_state", 0
	}
	return r.k.Addrs()[max(int(r.k.Leader(topic, partition))-1, 0)%r.brokers]
}
