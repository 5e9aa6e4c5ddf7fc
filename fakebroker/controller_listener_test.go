package fakebroker_test

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// quorumAddrs returns the addresses that DescribeQuorum names.
func quorumAddrs(c *rawClient) (all []string) {
	req := message.NewDescribeQuorumRequest()
	req.Topics = []message.DescribeQuorumRequestTopicData{{TopicName: "__cluster_metadata", Partitions: []message.DescribeQuorumRequestPartitionData{{}}}}
	for _, n := range call[*message.DescribeQuorumResponse](c, 2, req).Nodes {
		for _, l := range n.Listeners {
			all = append(all, net.JoinHostPort(l.Host, fmt.Sprint(l.Port)))
		}
	}
	return all
}

// controllerAddrs returns the addresses that DescribeCluster names at a controller.
func controllerAddrs(c *rawClient) (all []string, code errcode.Code) {
	resp := call[*message.DescribeClusterResponse](c, 1, &message.DescribeClusterRequest{EndpointType: 2})
	for _, b := range resp.Brokers {
		all = append(all, net.JoinHostPort(b.Host, fmt.Sprint(b.Port)))
	}
	return all, errcode.Code(resp.ErrorCode)
}

func plainLogin(c *rawClient, user, password string) errcode.Code {
	call[*message.SaslHandshakeResponse](c, 1, &message.SaslHandshakeRequest{Mechanism: "PLAIN"})
	req := &message.SaslAuthenticateRequest{AuthBytes: []byte("\x00" + user + "\x00" + password)}
	return errcode.Code(call[*message.SaslAuthenticateResponse](c, 1, req).ErrorCode)
}

func TestControllersAreReachedWhereTheQuorumSays(t *testing.T) {
	ca, tcp := fakebroker.NewAuthority(), fakebroker.Listen("127.0.0.1:0")
	for name, c := range map[string]struct {
		opts       []fakebroker.Option
		host       string // of the controllers
		tls, login bool
	}{
		"in memory":        {host: "ottla-"},
		"on loopback":      {opts: []fakebroker.Option{tcp}, host: "127.0.0.1:"},
		"on all addresses": {opts: []fakebroker.Option{fakebroker.Listen("0.0.0.0:0")}, host: "127.0.0.1:"},
		"secured": {host: "127.0.0.1:", tls: true, login: true,
			opts: []fakebroker.Option{tcp, fakebroker.TLS(ca.Server()), fakebroker.User("ann", "secret")}},
		"with the users of one listener": {host: "127.0.0.1:", login: true, opts: []fakebroker.Option{fakebroker.Properties(map[string]string{
			"listeners": "OUT://127.0.0.1:0", "listener.security.protocol.map": "OUT:SASL_PLAINTEXT", "listener.name.out.sasl.enabled.mechanisms": "PLAIN",
			"listener.name.out.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="secret";`})}},
		"by the properties": {host: "localhost:", opts: []fakebroker.Option{fakebroker.Properties(map[string]string{
			"listeners": "PLAINTEXT://127.0.0.1:0,BOSS://127.0.0.1:0", "advertised.listeners": "BOSS://localhost:0", "controller.listener.names": "BOSS"})}},
	} {
		for _, brokers := range []int{1, 3} {
			t.Run(fmt.Sprint(name, "/", brokers), func(t *testing.T) {
				k := fakebroker.Start(t, append(c.opts, fakebroker.Brokers(brokers))...)
				knock := func(addr string) *rawClient {
					raw := connectTo(t, k, addr)
					if conf := ca.Trust(); c.tls {
						conf.ServerName, _, _ = net.SplitHostPort(addr)
						raw.conn = tls.Client(raw.conn, conf)
					}
					return raw
				}
				enter := func(addr string) *rawClient {
					raw := knock(addr)
					if c.login {
						require.Zero(t, plainLogin(raw, "ann", "secret"))
					}
					return raw
				}
				check := func() {
					named := quorumAddrs(enter(k.Addrs()[0]))
					require.Len(t, named, brokers)
					for _, addr := range named {
						all, code := controllerAddrs(enter(addr))
						require.Zero(t, code)
						require.ElementsMatch(t, named, all)
					}
				}
				check()
				first := quorumAddrs(enter(k.Addrs()[0]))[0]
				require.Contains(t, first, c.host)
				if c.login {
					stranger := knock(first)
					stranger.send(1, &message.DescribeClusterRequest{EndpointType: 2})
					_, err := stranger.frame()
					require.Error(t, err, "no response without a login")
				}
				original := k
				k = k.Fork(t) // its metadata has the addresses of the original at first
				require.NoError(t, original.Close())
				check()
			})
		}
	}
}

func TestAControllerStartsAgainWhenItsFreePortIsTaken(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Listen("127.0.0.1:0"))
	before := quorumAddrs(connect(t, k))
	require.NoError(t, k.Stop(t.Context()))
	if l, err := net.Listen("tcp", before[0]); err == nil {
		defer l.Close()
	}
	require.NoError(t, k.Restart(t.Context()))
	after := quorumAddrs(connect(t, k))
	require.NotEqual(t, before, after)
	require.Equal(t, after, quorumAddrs(connectTo(t, k, after[0])))
}

func TestAControllerHasTheSecurityOfItsProperties(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.ACLs(), fakebroker.SuperUser("User:ann"), fakebroker.SuperUser("User:ANONYMOUS"), fakebroker.Properties(map[string]string{
		"listeners": "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0", "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
		"listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
		"listener.name.controller.plain.sasl.jaas.config":  `org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="secret" user_bob="secret";`}))
	for user, want := range map[string]errcode.Code{"ann": 0, "bob": errcode.ClusterAuthorizationFailed} {
		c := connectTo(t, k, quorumAddrs(connect(t, k))[0])
		require.Zero(t, plainLogin(c, user, "secret"))
		_, code := controllerAddrs(c)
		require.Equal(t, want, code, user)
	}
}

// A vote for a higher epoch would end the lead, and an Envelope may name any principal.
func TestAToolCanDoNoMoreAtAControllerThanAtABroker(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		k := fakebroker.Start(t, fakebroker.Brokers(brokers))
		broker := connect(t, k)
		atBroker := map[int16]bool{}
		for _, api := range call[*message.ApiVersionsResponse](broker, 0, message.NewApiVersionsRequest()).ApiKeys {
			atBroker[api.ApiKey] = wire.Key(api.ApiKey) != wire.KeyFetch // not of the metadata log
		}
		tool, refused := connectTo(t, k, quorumAddrs(broker)[0]), 0
		for _, api := range call[*message.ApiVersionsResponse](tool, 0, message.NewApiVersionsRequest()).ApiKeys {
			if key := wire.Key(api.ApiKey); !atBroker[api.ApiKey] {
				resp := message.NewResponse(key)
				tool.send(api.MaxVersion, message.NewRequest(key))
				tool.receive(api.MaxVersion, resp)
				require.EqualValues(t, errcode.ClusterAuthorizationFailed, reflect.ValueOf(resp).Elem().FieldByName("ErrorCode").Int(), key.String())
				refused++
			}
		}
		require.Equal(t, 13, refused)
	}
}

func TestAnOpenControllerBehindLoginsIsWarnedOf(t *testing.T) {
	for controller, warns := range map[string]bool{"PLAINTEXT": true, "SASL_PLAINTEXT": false} {
		var log wiretest.Log
		k := fakebroker.Start(t, fakebroker.User("ann", "secret"), fakebroker.Logger(log.Logger(slog.LevelInfo)), fakebroker.Properties(map[string]string{
			"listeners": "OUT://127.0.0.1:0,CONTROLLER://127.0.0.1:0", "listener.security.protocol.map": "OUT:SASL_PLAINTEXT,CONTROLLER:" + controller}))
		require.NoError(t, k.Close())
		require.Equal(t, warns, strings.Contains(log.String(), "at the controller anybody can"), controller)
	}
}
