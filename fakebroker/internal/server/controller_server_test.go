package server

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/authorizer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/api"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// standIn is a Quorum that knows the leader and returns empty responses.
type standIn struct{ leader int32 }

func (s *standIn) Handle(req message.Request, done func(message.Response, error)) {
	done(req.NewResponse(), nil)
}
func (s *standIn) Leader() raft.LeaderAndEpoch {
	return raft.LeaderAndEpoch{LeaderID: s.leader, Epoch: 1}
}
func (s *standIn) KRaftVersion() int16 { return 1 }

// startControllerServer starts a controller listener for the controller of a broker, and returns a connection to it.
func startControllerServer(t testing.TB, a *admin, q Quorum, local channel.Local) (*ControllerServer, *admin) {
	l := network.NewMemoryListener("broker:9093")
	o := a.broker.opts
	c, err := OpenController(ControllerOptions{
		Common:    Common{NodeID: 1, Config: o.Config, Faults: new(fault.Set), Logger: slog.New(slog.DiscardHandler)},
		ClusterID: a.broker.meta.ClusterID, Listeners: []Listener{{Name: "CONTROLLER", Host: "broker", Port: 9093, Listener: l}},
		Controller: local, Quorum: q, Audit: o.Audit,
	})
	require.NoError(t, err)
	c.meta.Publish(a.broker.Image())
	conn, err := l.Dial(context.Background())
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, conn.Close())
		c.Close()
	})
	return c, &admin{t: t, broker: a.broker, conn: conn}
}

func TestControllersAskForWhatApacheKafkasDo(t *testing.T) {
	checks, unserved := 0, map[string]bool{}
	for _, c := range recordedCases(t) {
		if c.Listener != "controller" {
			continue
		}
		if !api.ControllerAPIs.Has(c.Key) {
			unserved[c.API] = true
			continue
		}
		checks++
		t.Run(strings.TrimSpace(fmt.Sprint(c.API, " ", c.Case)), func(t *testing.T) {
			s := newSpied(t)
			server, conn := startControllerServer(t, s.admin, &standIn{1}, s.broker.driver)
			s.admin, s.authorizer = conn, server.authorizer
			s.replay(c)
		})
	}
	require.Greater(t, checks, 30)
	t.Logf("%d cases; not served: %v", checks, slices.Sorted(maps.Keys(unserved)))
}

// another refuses everything, as a controller does that is not the active one.
type another struct{}

func (another) Submit(_ message.Request, done func(message.Response, error)) {
	done(nil, fmt.Errorf("another node leads: %w", errcode.NotController))
}

// The expected responses are those of an inactive controller of Apache Kafka 4.4.0.
func TestAControllerThatIsNotTheActiveOne(t *testing.T) {
	a := startAdmin(t, oneReplica("1"))
	_, c := startControllerServer(t, a, &standIn{3}, another{})
	text, code := "The active controller appears to be node 3.", int16(errcode.NotController)
	create := message.NewCreateTopicsRequest()
	create.Topics = []message.CreatableTopic{{Name: "a", NumPartitions: 1, ReplicationFactor: 1}, {Name: "a", NumPartitions: 1, ReplicationFactor: 1}}
	for _, row := range send[*message.CreateTopicsResponse](c, 7, create).Topics {
		require.Equal(t, "a", row.Name)
		require.Equal(t, code, row.ErrorCode)
		require.Equal(t, text, *row.ErrorMessage)
		require.EqualValues(t, -1, row.NumPartitions)
	}
	heartbeat := send[*message.BrokerHeartbeatResponse](c, 2, message.NewBrokerHeartbeatRequest())
	require.Equal(t, code, heartbeat.ErrorCode)
	require.True(t, heartbeat.IsFenced)
	registered := send[*message.BrokerRegistrationResponse](c, 4, message.NewBrokerRegistrationRequest())
	require.Equal(t, message.BrokerRegistrationResponse{ErrorCode: code, BrokerEpoch: -1}, *registered)
	require.Equal(t, errcode.NotController.Text(), *send[*message.ControllerRegistrationResponse](c, 0, message.NewControllerRegistrationRequest()).ErrorMessage)

	const topic, unknown, logger int8 = 2, 9, 8
	alter := message.NewIncrementalAlterConfigsRequest()
	for _, kind := range []int8{topic, unknown, logger} {
		alter.Resources = append(alter.Resources, message.IncrementalAlterConfigsRequestAlterConfigsResource{ResourceType: kind, ResourceName: "1"})
	}
	altered := send[*message.IncrementalAlterConfigsResponse](c, 1, alter)
	require.Len(t, altered.Responses, 3)
	for _, row := range altered.Responses {
		require.Equal(t, code, row.ErrorCode)
		require.Equal(t, text, *row.ErrorMessage)
	}
	alter.Resources = alter.Resources[2:]
	require.Zero(t, send[*message.IncrementalAlterConfigsResponse](c, 1, alter).Responses[0].ErrorCode, "every controller has loggers")

	reassign := &message.AlterPartitionReassignmentsRequest{Topics: []message.ReassignableTopic{{Name: "a", Partitions: []message.ReassignablePartition{{}}}}}
	reassigned := send[*message.AlterPartitionReassignmentsResponse](c, 1, reassign)
	require.Equal(t, code, reassigned.ErrorCode)
	require.Equal(t, code, reassigned.Responses[0].Partitions[0].ErrorCode)
	drop := &message.AlterUserScramCredentialsRequest{Deletions: []message.ScramCredentialDeletion{{Name: "x", Mechanism: 1}}}
	require.Equal(t, message.AlterUserScramCredentialsResult{User: "x", ErrorCode: code, ErrorMessage: &text}, send[*message.AlterUserScramCredentialsResponse](c, 0, drop).Results[0])

	require.Equal(t, code, send[*message.EnvelopeResponse](c, 0, wrapped(t, 7, create)).ErrorCode, "the broker looks for another controller")
}

// wrapped is a request as a broker passes it on.
func wrapped(t *testing.T, version int16, req message.Request) *message.EnvelopeRequest {
	t.Helper()
	data, err := req.AppendTo(wire.AppendRequestHeader(nil, req.Key(), version, 5, nil), version)
	require.NoError(t, err)
	who := message.DefaultPrincipalData{Type: "User", Name: "alice"}
	principal, err := who.AppendTo(make([]byte, 2), 0)
	require.NoError(t, err)
	return &message.EnvelopeRequest{RequestData: data, RequestPrincipal: principal, ClientHostAddress: []byte{10, 0, 0, 7}}
}

func TestAnEnvelopeIsJudgedAsItsClient(t *testing.T) {
	s := newSpied(t)
	server, conn := startControllerServer(t, s.admin, &standIn{1}, s.broker.driver)
	broker := acl.Allow("User:ANONYMOUS", acl.Resource{Type: acl.ClusterType, Name: acl.ClusterName, Pattern: acl.Literal}, acl.ClusterAction)
	alice := acl.Allow("User:alice", acl.Resource{Type: acl.TopicType, Name: "hers", Pattern: acl.Literal}, acl.Create)
	alice[0].Host = "10.0.0.7"
	server.authorizer.SetRules(authorizer.New(authorizer.Config{}, slices.Values(slices.Concat(broker, alice))))

	create := message.NewCreateTopicsRequest()
	for _, name := range []string{"hers", "his"} {
		create.Topics = append(create.Topics, message.CreatableTopic{Name: name, NumPartitions: 1, ReplicationFactor: 1})
	}
	e := send[*message.EnvelopeResponse](conn, 0, wrapped(t, 7, create))
	require.Zero(t, e.ErrorCode)
	rd := wire.NewReader(e.ResponseData)
	id, err := wire.ReadResponseHeader(rd, create.Key(), 7)
	require.NoError(t, err)
	require.EqualValues(t, 5, id)
	created := message.NewCreateTopicsResponse()
	require.NoError(t, created.ReadFrom(rd, 7))
	codes := map[string]errcode.Code{}
	for _, row := range created.Topics {
		codes[row.Name] = errcode.Code(row.ErrorCode)
	}
	require.Equal(t, map[string]errcode.Code{"hers": errcode.None, "his": errcode.TopicAuthorizationFailed}, codes)

	for code, req := range map[errcode.Code]*message.EnvelopeRequest{
		errcode.InvalidRequest:                  wrapped(t, 0, message.NewDescribeClusterRequest()),
		errcode.PrincipalDeserializationFailure: {RequestData: e.ResponseData, ClientHostAddress: make([]byte, 4)},
		errcode.UnsupportedVersion:              {RequestData: []byte{0}, RequestPrincipal: wrapped(t, 7, create).RequestPrincipal, ClientHostAddress: make([]byte, 4)},
	} {
		require.Equal(t, int16(code), send[*message.EnvelopeResponse](conn, 0, req).ErrorCode, code)
	}
}

func TestDescribeClusterAtAController(t *testing.T) {
	a := startAdmin(t, oneReplica("1"))
	_, c := startControllerServer(t, a, &standIn{1}, a.broker.driver)
	req := message.NewDescribeClusterRequest()
	require.Equal(t, int16(errcode.MismatchedEndpointType), send[*message.DescribeClusterResponse](c, 2, req).ErrorCode)
	const controllers int8 = 2
	req.EndpointType = controllers
	resp := send[*message.DescribeClusterResponse](c, 2, req)
	require.Equal(t, []message.DescribeClusterBroker{{BrokerId: 1, Host: "broker", Port: 9093}}, resp.Brokers)
	require.EqualValues(t, 1, resp.ControllerId)
	require.Equal(t, controllers, resp.EndpointType)
}
