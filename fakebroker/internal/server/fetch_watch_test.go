package server

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/record"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// sessionClient fetches all partitions of "orders" in a session, as a consumer or a follower does.
type sessionClient struct {
	*admin
	replica   int32
	minBytes  int32
	isolation int8
	rack      string
	id, epoch int32
	offsets   []int64
	moved     []int32                              // partitions that the next request names
	known     []message.FetchResponsePartitionData // the last result for each partition
}

const fetchWaitInTests = 500 * time.Millisecond

// resting returns a client whose partitions have all come to rest.
func resting(a *admin, replica int32, change ...func(*sessionClient)) *sessionClient {
	n := len(a.broker.Image().Topic("orders").Partitions)
	c := &sessionClient{admin: a, replica: replica, minBytes: 1, offsets: make([]int64, n), known: make([]message.FetchResponsePartitionData, n)}
	for i := range n {
		c.moved = append(c.moved, int32(i))
	}
	for _, f := range change {
		f(c)
	}
	c.settle()
	return c
}

func (c *sessionClient) settle() {
	for range 4 {
		c.fetch()
	}
	reads := c.broker.fetch.Reads()
	c.fetch()
	require.Equal(c.t, reads, c.broker.fetch.Reads(), "an idle session reads nothing")
}

// fetch returns the partitions of the response.
func (c *sessionClient) fetch() []message.FetchResponsePartitionData {
	req := message.NewFetchRequest()
	req.ReplicaId, req.SessionId, req.SessionEpoch, req.IsolationLevel = c.replica, c.id, c.epoch, c.isolation
	req.RackId = c.rack
	req.MaxWaitMs, req.MinBytes, req.MaxBytes = int32(fetchWaitInTests.Milliseconds()), c.minBytes, 1<<20
	for _, i := range c.moved {
		req.Topics = append(req.Topics, message.FetchRequestFetchTopic{Topic: "orders", Partitions: []message.FetchRequestFetchPartition{
			{Partition: i, FetchOffset: c.offsets[i], CurrentLeaderEpoch: 0, LastFetchedEpoch: -1, PartitionMaxBytes: 1 << 20}}})
	}
	resp := send[*message.FetchResponse](c.admin, 12, req)
	require.Zero(c.t, resp.ErrorCode)
	c.id, c.epoch, c.moved = resp.SessionId, c.epoch+1, nil
	if len(resp.Responses) == 0 {
		return nil
	}
	for _, p := range resp.Responses[0].Partitions {
		c.known[p.PartitionIndex] = p
		for one, rest, err := record.Next(p.Records); err == nil; one, rest, err = record.Next(rest) {
			h, err := record.ParseHeader(one)
			require.NoError(c.t, err)
			c.offsets[p.PartitionIndex], c.moved = h.NextOffset(), append(c.moved, p.PartitionIndex)
		}
	}
	return resp.Responses[0].Partitions
}

func (a *admin) orders(index int32) *replicas.Partition {
	return a.broker.replicas.Topic("orders").Partition(index)
}

func withOrders(t *testing.T, partitions int32, test func(t *testing.T, a *admin)) {
	synctest.Test(t, func(t *testing.T) {
		b, conn := openBroker(t, vfs.NewMem(), nil)
		defer b.Close()
		defer conn.Close()
		a := &admin{t: t, broker: b, conn: conn}
		a.create("orders", partitions)
		test(t, a)
	})
}

// withFollower creates partitions that broker 1 leads and broker 2 follows. Only the test fetches as broker 2.
func withFollower(t *testing.T, partitions int32, test func(t *testing.T, a *admin), change ...func(*Options)) {
	withNeighbour(t, nil, nil, func(t *testing.T, a *admin, _ *wiretest.Peer) {
		topic := message.CreatableTopic{Name: "orders", NumPartitions: -1, ReplicationFactor: -1}
		for i := range partitions {
			topic.Assignments = append(topic.Assignments, message.CreatableReplicaAssignment{PartitionIndex: i, BrokerIds: []int32{1, 2}})
		}
		require.Zero(t, send[*message.CreateTopicsResponse](a, 7, &message.CreateTopicsRequest{Topics: []message.CreatableTopic{topic}}).Topics[0].ErrorCode)
		time.Sleep(250 * time.Millisecond) // the period of short waits for new partitions
		test(t, a)
	}, change...)
}

func TestAWriteCostsAFewReadsHoweverManyPartitionsAreIdle(t *testing.T) {
	const partitions, writes = 300, 20
	count := func(t *testing.T, c *sessionClient) {
		before := c.broker.fetch.Reads()
		for i := range int32(writes) {
			time.AfterFunc(time.Millisecond, func() { appendTo(t, c.orders(i*7), 10) })
			began := time.Now()
			got := c.fetch()
			require.Equal(t, time.Millisecond, time.Since(began))
			require.NotEmpty(t, got[len(got)-1].Records)
		}
		require.LessOrEqual(t, c.broker.fetch.Reads()-before, int64(5*writes))
	}
	withOrders(t, partitions, func(t *testing.T, a *admin) { count(t, resting(a, -1)) })
	withFollower(t, partitions, func(t *testing.T, a *admin) { count(t, resting(a, 2)) })
}

func TestChangesOfARestingPartitionAreTold(t *testing.T) {
	const early = 100 * time.Millisecond
	type data = message.FetchResponsePartitionData
	fails := func(code errcode.Code) func(data) bool {
		return func(p data) bool { return p.ErrorCode == int16(code) }
	}
	for name, c := range map[string]struct {
		change   func(t *testing.T, a *admin, p *replicas.Partition)
		after    time.Duration
		reported func(data) bool
	}{
		"records": {func(t *testing.T, _ *admin, p *replicas.Partition) { appendTo(t, p, 10) }, early, func(p data) bool { return len(p.Records) > 0 }},
		"retention": {func(t *testing.T, _ *admin, p *replicas.Partition) {
			_, err := p.Log.DeleteOldSegments(time.Now())
			assert.NoError(t, err)
		}, fetchWaitInTests, func(p data) bool { return p.LogStartOffset == 1 }},
		"truncation": {func(t *testing.T, _ *admin, p *replicas.Partition) {
			assert.NoError(t, p.Log.TruncateTo(0, time.Now()))
		},
			fetchWaitInTests, fails(errcode.OffsetOutOfRange)},
		"leader epoch": {func(t *testing.T, _ *admin, p *replicas.Partition) {
			r := p.Replica.Registration()
			r.LeaderEpoch++
			assert.NoError(t, p.Replica.Become(time.Now(), r))
		}, early, fails(errcode.FencedLeaderEpoch)},
		"deletion": {func(t *testing.T, a *admin, _ *replicas.Partition) {
			_, err := a.broker.Propose(context.Background(), &message.DeleteTopicsRequest{Topics: []message.DeleteTopicState{{Name: new("orders")}}})
			assert.NoError(t, err)
		}, early, fails(errcode.UnknownTopicOrPartition)},
		"a log that ends": {func(t *testing.T, _ *admin, p *replicas.Partition) { assert.NoError(t, p.Log.Close(time.Now())) },
			fetchWaitInTests, fails(errcode.KafkaStorageError)},
	} {
		for _, waits := range []bool{true, false} {
			withOrders(t, 3, func(t *testing.T, a *admin) {
				p := a.orders(0)
				appendTo(t, p, 10) // of 1970
				client := resting(a, -1)
				began := time.Now()
				if waits {
					time.AfterFunc(early, func() { c.change(t, a, p) })
				} else {
					c.change(t, a, p)
				}
				got := client.fetch()
				require.True(t, len(got) > 0 && c.reported(got[0]), "%s, during the wait: %t: %+v", name, waits, got)
				if waits {
					require.Equal(t, c.after, time.Since(began), name)
				}
			})
		}
	}
}

func TestRestingPartitionsAddUpToMinBytes(t *testing.T) {
	withOrders(t, 4, func(t *testing.T, a *admin) {
		c := resting(a, -1, func(c *sessionClient) { c.minBytes = 1000 })
		for i, index := range []int32{0, 1, 0, 2} {
			time.AfterFunc(time.Duration(i+1)*time.Millisecond, func() { appendTo(t, a.orders(index), 300) })
		}
		began := time.Now()
		require.Len(t, c.fetch(), 2)
		require.Equal(t, 3*time.Millisecond, time.Since(began))
		time.Sleep(time.Second)
	})
}

func TestAFaultRuleReachesRestingPartitions(t *testing.T) {
	withOrders(t, 3, func(t *testing.T, a *admin) {
		c := resting(a, -1)
		a.broker.opts.Faults.Add(fault.Fetch().Error(errcode.NotLeaderOrFollower).Times(1))
		require.Len(t, c.fetch(), 3)
		require.EqualValues(t, errcode.NotLeaderOrFollower, c.known[2].ErrorCode)
	})
}

func TestANewACLReachesRestingPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startAdmin(t, map[string]string{"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true"})
		a.create("orders", 2)
		c := resting(a, -1)
		const topic, literal, read, deny = 2, 3, 3, 2
		_, err := a.broker.Propose(t.Context(), &message.CreateAclsRequest{Creations: []message.AclCreation{{ResourceType: topic, ResourceName: "orders",
			ResourcePatternType: literal, Principal: "User:*", Host: "*", Operation: read, PermissionType: deny}}})
		require.NoError(t, err)
		require.Len(t, c.fetch(), 2)
		require.EqualValues(t, errcode.TopicAuthorizationFailed, c.known[1].ErrorCode)
	})
}

func TestARestingConsumerIsSentToAFollowerThatAppears(t *testing.T) {
	withFollower(t, 1, func(t *testing.T, a *admin) {
		c := resting(a, -1, func(c *sessionClient) { c.rack = "rack-2" })
		require.EqualValues(t, -1, c.known[0].PreferredReadReplica)
		resting(a, 2)
		c.fetch()
		require.EqualValues(t, 2, c.known[0].PreferredReadReplica)
	}, withProperty(t, "replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"), func(o *Options) {
		o.Rack, o.Random = new("rack-1"), rand.Int64N // two sessions need two ids
	})
}

// Whatever happens to the partitions, a session ends up knowing what their logs say.
func TestASessionMissesNothing(t *testing.T) {
	for seed := range uint64(6) {
		withOrders(t, 5, func(t *testing.T, a *admin) {
			rnd := rand.New(rand.NewPCG(seed, 1))
			c := resting(a, -1, func(c *sessionClient) { c.isolation = int8(seed % 2) })
			for range 60 {
				p, kind := a.orders(rnd.Int32N(5)), rnd.IntN(4)
				read := c.offsets[p.Index]
				time.AfterFunc(time.Duration(rnd.IntN(4))*fetchWaitInTests/2, func() {
					switch kind {
					case 0: // the watermark stays behind
						r := record.NewBuilder(nil)
						r.Append(1, nil, nil, nil)
						_, err := p.Log.AppendAsLeader(r.Seal(record.NoProducer()), 0, storage.FromClient, time.Now())
						assert.NoError(t, err)
					case 1:
						p.Replica.SetMinInSync(time.Now(), 1) // which moves it
					case 2:
						_, err := p.Log.DeleteRecordsTo(read)
						assert.NoError(t, err)
					default:
						appendTo(t, p, 10)
					}
				})
				for range 1 + rnd.IntN(3) {
					c.fetch()
				}
			}
			time.Sleep(time.Second)
			c.settle()
			for i, got := range c.known {
				start, _, high, _ := a.orders(int32(i)).Log.Offsets()
				require.Equal(t, []int64{start, high, high}, []int64{got.LogStartOffset, got.HighWatermark, c.offsets[i]}, "seed %d", seed)
			}
		})
	}
}

func TestAnIdleFollowerStaysInSyncAndADeadOneLeavesOnTime(t *testing.T) {
	const lag = 2 * time.Second
	withFollower(t, 2, func(t *testing.T, a *admin) {
		c, p := resting(a, 2), a.orders(0)
		inSync := func() bool {
			p.Replica.Tick(time.Now())
			synctest.Wait()
			return slices.Contains(p.Replica.Registration().ISR, 2)
		}
		for range 2 * lag / fetchWaitInTests {
			c.fetch()
		}
		appendTo(t, p, 10) // it never fetches again; its last request arrived one wait ago
		time.Sleep(lag - fetchWaitInTests)
		require.True(t, inSync())
		time.Sleep(time.Millisecond)
		require.False(t, inSync())
	}, withProperty(t, "replica.lag.time.max.ms", fmt.Sprint(lag.Milliseconds())))
}

func TestARestingFollowerJoinsTheISRAgain(t *testing.T) {
	withFollower(t, 2, func(t *testing.T, a *admin) {
		c, p := resting(a, 2), a.orders(1)
		r, epoch := p.Replica.Registration(), a.broker.meta.BrokerEpoch()
		alter := message.NewAlterPartitionRequest()
		alter.BrokerId, alter.BrokerEpoch = 1, epoch
		alter.Topics = []message.AlterPartitionRequestTopicData{{TopicId: p.Topic.ID, Partitions: []message.AlterPartitionRequestPartitionData{{PartitionIndex: 1,
			LeaderEpoch: r.LeaderEpoch, PartitionEpoch: r.PartitionEpoch, NewIsrWithEpochs: []message.BrokerState{{BrokerId: 1, BrokerEpoch: epoch}}}}}}
		_, err := a.broker.Propose(t.Context(), alter)
		require.NoError(t, err)
		require.Equal(t, []int32{1}, p.Replica.Registration().ISR)
		c.fetch()
		require.ElementsMatch(t, []int32{1, 2}, p.Replica.Registration().ISR)
	})
}

func TestSessionsDoNotKeepADeletedLog(t *testing.T) {
	withOrders(t, 2, func(t *testing.T, a *admin) {
		resting(a, -1)
		partitions := []weak.Pointer[replicas.Partition]{weak.Make(a.orders(0)), weak.Make(a.orders(1))}
		a.delete("orders")
		synctest.Wait()
		runtime.GC()
		for i, p := range partitions {
			require.True(t, p.Value() == nil, "partition %d is still in memory", i)
		}
	})
}

// withProperty sets a server property.
func withProperty(t *testing.T, name, value string) func(*Options) {
	return func(o *Options) {
		properties := maps.Clone(o.Config.Static())
		properties[name] = value
		var err error
		o.Config, err = config.NewLayers(properties)
		require.NoError(t, err)
	}
}
