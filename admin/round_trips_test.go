package admin_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// The counts are for 100 things of each kind on three brokers, with open connections.
const (
	many      = 100
	roundTrip = time.Second
)

// estate is a cluster with many topics and groups, and the arguments that name them all.
type estate struct {
	*admin.Admin
	k          *fakebroker.Cluster
	topics     []string
	groups     []string
	partitions []admin.TopicPartition
	resources  []admin.Resource // the topics and the brokers
}

func named(prefix string) []string {
	return each(make([]struct{}, many), func(i int, _ struct{}) string { return fmt.Sprint(prefix, "-", i) })
}

func each[T, R any](list []T, f func(int, T) R) (out []R) {
	for i, x := range list {
		out = append(out, f(i, x))
	}
	return out
}

// forAll returns a map with the same value for each partition.
func forAll[V any](e *estate, value V) map[admin.TopicPartition]V {
	all := map[admin.TopicPartition]V{}
	for _, p := range e.partitions {
		all[p] = value
	}
	return all
}

func newTopics(names []string, partitions int, configs map[string]string) []admin.NewTopic {
	return each(names, func(_ int, name string) admin.NewTopic {
		return admin.NewTopic{Name: name, Partitions: partitions, Replicas: 1, Configs: configs}
	})
}

func newEstate(t *testing.T, release string) *estate {
	k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Profile(release),
		fakebroker.User("root", "secret"), fakebroker.Config("super.users", "User:root;User:ANONYMOUS"),
		fakebroker.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		fakebroker.Config("delegation.token.secret.key", "key"),
		// Each broker is still a coordinator, and Kafka's 50 partitions would cost more than the calls.
		fakebroker.Config("offsets.topic.num.partitions", "3"),
		fakebroker.Config("transaction.state.log.num.partitions", "3"))
	e := &estate{k: k, topics: named("topic"), groups: named("group")}
	e.Admin = adminOf(t, k, client.SASL(sasl.SCRAM512(sasl.User("root", "secret"))))
	e.partitions = each(e.topics, func(_ int, name string) admin.TopicPartition { return tp(name, 0) })
	e.resources = each(e.topics, func(_ int, name string) admin.Resource { return admin.TopicConfigs(name) })
	_, err := e.CreateTopics(t.Context(), newTopics(e.topics, 1, nil)...)
	require.NoError(t, err)
	time.Sleep(time.Second) // all brokers learn of the topics
	for i, group := range e.groups {
		_, err := e.AlterGroupOffsets(t.Context(), group, map[admin.TopicPartition]admin.NewOffset{e.partitions[i]: {}})
		require.NoError(t, err)
	}
	_, err = e.FenceProducers(t.Context(), named("txn")...)
	require.NoError(t, err)
	return e
}

// ctxt keeps the rows of the tables on one line.
type ctxt = context.Context

// A trip is one call, and the round trips that it may take.
type trip struct {
	method string
	want   int
	call   func(context.Context) error
}

func only[T any](_ T, err error) error { return err }

// refused turns the error that a call must end with into success. It is for calls that this cluster cannot carry out.
func refused(err, want error) error {
	if errors.Is(err, want) {
		return nil
	}
	return fmt.Errorf("expected %v, got %v", want, err)
}

// count makes the calls in order. The brokers have no delay between them, so all the time is the client's round trips.
func (e *estate) count(t *testing.T, trips []trip) {
	for _, c := range trips {
		far := e.k.Net().Delay(roundTrip/2, fakebroker.Clients)
		began := time.Now()
		err := c.call(t.Context())
		took := time.Since(began)
		far.Heal()
		assert.NoError(t, err, c.method)
		assert.Equal(t, c.want, int(took/roundTrip), "round trips of %s, which took %v", c.method, took)
		time.Sleep(time.Second) // all brokers learn of the change
	}
}

func (e *estate) topicTrips() []trip {
	fresh := named("fresh")
	more := each(fresh, func(_ int, name string) admin.MorePartitions { return admin.MorePartitions{Topic: name, Total: 2} })
	changes := each(append(e.resources, admin.BrokerConfigs(1), admin.BrokerConfigs(2), admin.BrokerConfigs(3)), retention)
	few := append(e.resources[:10:10], admin.BrokerConfigs(1), admin.BrokerConfigs(2), admin.BrokerConfigs(3))
	mixed := newTopics(append(fresh[:10:10], named("ensured")...), 3, map[string]string{"retention.ms": "1000000"})
	return []trip{
		{"ValidateTopics", 1, func(c ctxt) error { return only(e.ValidateTopics(c, newTopics(fresh, 1, nil)...)) }},
		{"CreateTopics", 1, func(c ctxt) error { return only(e.CreateTopics(c, newTopics(fresh, 1, nil)...)) }},
		{"AwaitTopic", 1, func(c ctxt) error { return e.AwaitTopic(c, fresh[0]) }},
		{"ListTopics", 1, func(c ctxt) error { return only(e.ListTopics(c)) }},
		{"DescribeTopics", 1, func(c ctxt) error { return only(e.DescribeTopics(c, e.topics...)) }},
		{"ValidatePartitions", 1, func(c ctxt) error { return only(e.ValidatePartitions(c, more...)) }},
		{"CreatePartitions", 1, func(c ctxt) error { return only(e.CreatePartitions(c, more...)) }},
		{"EnsureTopics", 3, func(c ctxt) error { return only(e.EnsureTopics(c, mixed)) }},
		{"EnsureTopics", 1, func(c ctxt) error { return only(e.EnsureTopics(c, mixed)) }}, // nothing differs
		{"DeleteTopics", 1, func(c ctxt) error { return only(e.DeleteTopics(c, fresh...)) }},
		{"DescribeConfigs", 1, func(c ctxt) error { return only(e.DescribeConfigs(c, few...)) }},
		{"ValidateConfigs", 1, func(c ctxt) error { return only(e.ValidateConfigs(c, changes...)) }},
		{"AlterConfigs", 1, func(c ctxt) error { return only(e.AlterConfigs(c, changes...)) }},
		{"ListConfigResources", 1, func(c ctxt) error { return only(e.ListConfigResources(c)) }},
		{"ListOffsets", 2, func(c ctxt) error { return only(e.ListOffsets(c, admin.Latest, e.partitions...)) }},
		{"DeleteRecords", 2, func(c ctxt) error { return only(e.DeleteRecords(c, forAll(e, int64(0)))) }},
	}
}

func retention(_ int, r admin.Resource) admin.ConfigChange {
	if r.Type == admin.BrokerResource {
		return admin.ConfigChange{Resource: r, Name: "log.retention.ms", Value: "86400000"}
	}
	return admin.ConfigChange{Resource: r, Name: "retention.ms", Value: "86400000"}
}

func (e *estate) groupTrips(t *testing.T) []trip {
	g, queues := e.groups[0], named("queue")
	for i, queue := range queues {
		_, err := e.AlterShareGroupOffsets(t.Context(), queue, map[admin.TopicPartition]int64{e.partitions[i]: 0})
		require.NoError(t, err)
	}
	for range 3 {
		m, err := groupmember.Join(t.Context(), e.Client(), groupmember.Group("busy"), groupmember.Topics(e.topics[0]))
		require.NoError(t, err)
		t.Cleanup(func() { m.Close() })
	}
	strangers := each(named("member"), func(_ int, id string) admin.MemberIdentity { return admin.MemberIdentity{ID: id} })
	var plan admin.ResetPlan
	return []trip{
		{"ListGroups", 2, func(c ctxt) error { return only(e.ListGroups(c, admin.GroupFilter{})) }},
		{"DescribeGroups", 2, func(c ctxt) error { return only(e.DescribeGroups(c, append(e.groups, "busy")...)) }},
		{"DescribeGroups", 3, func(c ctxt) error { return only(e.DescribeGroups(c, queues...)) }},
		{"Lag", 4, func(c ctxt) error { return only(e.Lag(c, e.groups...)) }},
		{"Lag", 6, func(c ctxt) error { return only(e.Lag(c, queues...)) }},
		{"AlterGroupOffsets", 1, func(c ctxt) error { return only(e.AlterGroupOffsets(c, g, forAll(e, admin.NewOffset{}))) }},
		{"ListGroupOffsets", 1, func(c ctxt) error { return only(e.ListGroupOffsets(c, g)) }},
		{"ListGroupOffsetsNow", 1, func(c ctxt) error { return only(e.ListGroupOffsetsNow(c, g, e.partitions...)) }},
		{"PlanReset", 5, func(c ctxt) (err error) {
			plan, err = e.PlanReset(c, g, admin.At(time.Now()))
			return err
		}},
		{"Execute", 1, func(c ctxt) error { return only(plan.Execute(c, e.Admin)) }},
		{"ResetGroupOffsets", 6, func(c ctxt) error { return only(e.ResetGroupOffsets(c, g, admin.Earliest)) }},
		{"DeleteGroupOffsets", 1, func(c ctxt) error { return only(e.DeleteGroupOffsets(c, g, e.partitions[1:]...)) }},
		{"AlterShareGroupOffsets", 1, func(c ctxt) error {
			return only(e.AlterShareGroupOffsets(c, queues[0], forAll(e, int64(0))))
		}},
		{"ListShareGroupOffsets", 2, func(c ctxt) error { return only(e.ListShareGroupOffsets(c, queues[0])) }},
		{"DeleteShareGroupOffsets", 1, func(c ctxt) error { return only(e.DeleteShareGroupOffsets(c, queues[0], e.topics...)) }},
		{"RemoveMembers", 1, func(c ctxt) error {
			return refused(only(e.RemoveMembers(c, "busy", "", strangers...)), errcode.UnknownMemberId)
		}},
		{"RemoveAllMembers", 3, func(c ctxt) error { return only(e.RemoveAllMembers(c, "busy", "")) }},
		{"DeleteGroups", 2, func(c ctxt) error { return only(e.DeleteGroups(c, e.groups...)) }},
	}
}

func (e *estate) transactionTrips(t *testing.T) []trip {
	ids := named("txn")
	_, err := e.CreateTopics(t.Context(), newTopics([]string{"wide"}, 600, nil)...) // more than one request of a search
	require.NoError(t, err)
	require.NoError(t, e.AwaitTopic(t.Context(), "wide"))
	topics, err := e.DescribeTopics(t.Context(), e.topics[0])
	require.NoError(t, err)
	p, leader := e.partitions[0], topics[0].Partitions[0].Leader
	return []trip{
		{"FenceProducers", 2, func(c ctxt) error { return only(e.FenceProducers(c, ids...)) }},
		{"ForceTerminateTransaction", 4, func(c ctxt) error { return e.ForceTerminateTransaction(c, ids[0]) }},
		{"ListTransactions", 2, func(c ctxt) error { return only(e.ListTransactions(c, admin.TransactionFilter{})) }},
		{"DescribeTransactions", 2, func(c ctxt) error { return only(e.DescribeTransactions(c, ids...)) }},
		{"DescribeProducers", 2, func(c ctxt) error { return only(e.DescribeProducers(c, e.partitions...)) }},
		{"DescribeProducersOn", 2, func(c ctxt) error { return only(e.DescribeProducersOn(c, leader, p)) }},
		{"HangingTransactions", 3, func(c ctxt) error { return only(e.HangingTransactions(c, admin.HangingSearch{})) }},
		{"FindOpenTransaction", 2, func(c ctxt) error {
			return refused(only(e.FindOpenTransaction(c, p, 0)), admin.ErrNoTransaction)
		}},
		{"AbortTransaction", 2, func(c ctxt) error { return e.AbortTransaction(c, admin.AbortSpec{TopicPartition: p}) }},
	}
}

func (e *estate) clusterTrips() []trip {
	level := admin.FeatureChange{Name: "transaction.version", Level: 2}
	stranger := admin.Voter{ID: 9, Addr: "stranger:9093"}
	stranger.DirectoryID[0] = 1
	return []trip{
		{"DescribeCluster", 1, func(c ctxt) error { return only(e.DescribeCluster(c)) }},
		{"APIVersions", 1, func(c ctxt) error { return only(e.APIVersions(c, 2)) }},
		{"DescribeFeatures", 1, func(c ctxt) error { return only(e.DescribeFeatures(c)) }},
		{"ValidateFeatures", 1, func(c ctxt) error { return e.ValidateFeatures(c, level) }},
		{"UpdateFeatures", 1, func(c ctxt) error { return e.UpdateFeatures(c, level) }},
		{"DescribeQuorum", 1, func(c ctxt) error { return only(e.DescribeQuorum(c)) }},
		{"AddVoter", 1, func(c ctxt) error { return refused(e.AddVoter(c, stranger), errcode.UnsupportedVersion) }},
		{"RemoveVoter", 1, func(c ctxt) error { return refused(e.RemoveVoter(c, stranger), errcode.UnsupportedVersion) }},
		{"UnregisterBroker", 1, func(c ctxt) error { return refused(e.UnregisterBroker(c, 9), errcode.BrokerIdNotRegistered) }},
		{"DescribeLogDirs", 2, func(c ctxt) error { return only(e.DescribeLogDirs(c)) }},
		{"AlterReplicaLogDirs", 2, func(c ctxt) error {
			return refused(only(e.AlterReplicaLogDirs(c, 1, forAll(e, "/none"))), errcode.LogDirNotFound)
		}},
		{"ElectLeaders", 1, func(c ctxt) error { return only(e.ElectLeaders(c, admin.PreferredElection, e.partitions...)) }},
		{"CancelReassignments", 1, func(c ctxt) error { return only(e.CancelReassignments(c, e.partitions...)) }},
		{"Reassign", 1, func(c ctxt) error { return only(e.Reassign(c, forAll(e, []int32{1}))) }},
		{"ListReassignments", 1, func(c ctxt) error { return only(e.ListReassignments(c)) }},
	}
}

func (e *estate) securityTrips(t *testing.T) []trip {
	users := named("user")[:10] // hashing a password is slow
	for _, user := range users[1:] {
		require.NoError(t, e.SetPassword(t.Context(), user, "secret"))
	}
	rules := each(e.topics, func(_ int, name string) acl.ACL { return acl.Allow("User:x", acl.Topic(name), acl.Read)[0] })
	filters := each(e.topics, func(_ int, name string) acl.Filter { return acl.Filter{Name: name} })
	quotas := each(named("user"), func(_ int, name string) admin.QuotaChange {
		return admin.QuotaChange{Entity: admin.QuotaEntity{User: name}, Set: map[string]float64{"producer_byte_rate": 1e6}}
	})
	var token admin.Token
	return []trip{
		{"CreateACLs", 1, func(c ctxt) error { return only(e.CreateACLs(c, rules...)) }},
		{"DescribeACLs", 1, func(c ctxt) error { return only(e.DescribeACLs(c, acl.Filter{})) }},
		{"DeleteACLs", 1, func(c ctxt) error { return only(e.DeleteACLs(c, filters...)) }},
		{"AlterQuotas", 1, func(c ctxt) error { return only(e.AlterQuotas(c, quotas...)) }},
		{"DescribeQuotas", 1, func(c ctxt) error { return only(e.DescribeQuotas(c, admin.QuotaEntity{})) }},
		{"SetPassword", 2, func(c ctxt) error { return e.SetPassword(c, users[0], "secret") }}, // one for each mechanism
		{"DescribeUsers", 1, func(c ctxt) error { return only(e.DescribeUsers(c, users...)) }},
		{"DeleteUsers", 3, func(c ctxt) error { return only(e.DeleteUsers(c, users...)) }},
		{"CreateToken", 1, func(c ctxt) (err error) {
			token, err = e.CreateToken(c, admin.NewToken{})
			return err
		}},
		{"DescribeTokens", 1, func(c ctxt) error { return only(e.DescribeTokens(c)) }},
		{"RenewToken", 1, func(c ctxt) error { return only(e.RenewToken(c, token, time.Hour)) }},
		{"ExpireToken", 1, func(c ctxt) error { return e.ExpireToken(c, token) }},
		{"SetClientMetrics", 1, func(c ctxt) error {
			return e.SetClientMetrics(c, admin.ClientMetrics{Name: "metrics-0", Interval: time.Hour})
		}},
		{"DescribeClientMetrics", 2, func(c ctxt) error { return only(e.DescribeClientMetrics(c)) }},
		{"DeleteClientMetrics", 1, func(c ctxt) error { return only(e.DeleteClientMetrics(c, named("metrics")...)) }},
	}
}

func TestRoundTripsOfEachMethod(t *testing.T) {
	wiretest.LongTest(t)
	synctest.Test(t, func(t *testing.T) {
		e := newEstate(t, "4.4")
		counted := map[string]bool{}
		for _, trips := range [][]trip{
			e.topicTrips(), e.groupTrips(t), e.transactionTrips(t), e.securityTrips(t), e.clusterTrips(),
		} {
			e.count(t, trips)
			for _, c := range trips {
				counted[c.method] = true
			}
		}
		for _, m := range methods(t, e.Admin) {
			assert.True(t, counted[m.name], "%s has no count of its round trips: add it to this file", m.name)
		}
	})
}

// These brokers have no batches of FindCoordinator or OffsetFetch, and no IncrementalAlterConfigs.
func TestRoundTripsWithOldBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEstate(t, "2.1")
		e.count(t, []trip{
			{"DescribeGroups", 3, func(c ctxt) error { return only(e.DescribeGroups(c, e.groups...)) }},
			{"Lag", 5, func(c ctxt) error { return only(e.Lag(c, e.groups...)) }},
			{"FenceProducers", 3, func(c ctxt) error { return only(e.FenceProducers(c, named("txn")...)) }},
			{"AlterConfigs", 2, func(c ctxt) error { return only(e.AlterConfigs(c, each(e.resources, retention)...)) }},
			{"DeleteGroups", 3, func(c ctxt) error { return only(e.DeleteGroups(c, e.groups...)) }},
		})
	})
}
