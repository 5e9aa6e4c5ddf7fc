package interop

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/node"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// startController runs a node of ours that is the only controller of a cluster, and returns controller.quorum.voters.
func startController(t *testing.T, cluster string, settings map[string]string) string {
	voters, _ := startNode(t, cluster, settings)
	return voters
}

// startNode is startController for one that may be a broker, too, with these listeners.
func startNode(t *testing.T, cluster string, settings map[string]string, listeners ...server.Listener) (string, *node.Node) {
	port, err := freePorts(1)
	require.NoError(t, err)
	l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	require.NoError(t, err)
	voters := fmt.Sprintf("1@127.0.0.1:%d", port)
	all := map[string]string{"process.roles": "controller", "node.id": "1", "controller.quorum.voters": voters, "controller.listener.names": "CONTROLLER"}
	maps.Copy(all, settings)
	properties, err := config.NewLayers(all)
	require.NoError(t, err)
	n, err := node.Open(t.Context(), node.Options{
		Options: server.Options{Listeners: listeners, Config: properties, FS: vfs.NewMem(), Dirs: []string{"/data"}, NodeID: 1, ClusterID: cluster, Faults: new(fault.Set),
			Logger: slog.New(slog.NewTextHandler(t.Output(), nil)), Random: func(int64) int64 { return 0 },
			NewUUID: func() wire.UUID {
				id, err := wire.RandomUUID(rand.Reader)
				require.NoError(t, err)
				return id
			}},
		Peers: &node.Peers{Dial: new(net.Dialer).DialContext, Listener: &server.Listener{Name: "CONTROLLER", Host: "127.0.0.1", Port: int32(port), Listener: l}},
	})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, n.Close()) })
	return voters, n
}

// TestABrokerOfApacheKafkaAtOurController: it registers, is unfenced, has its clients' requests carried out, and may leave.
func TestABrokerOfApacheKafkaAtOurController(t *testing.T) {
	long(t)
	t.Run("plain", func(t *testing.T) { atOurController(t, nil) })
	t.Run("secured", func(t *testing.T) {
		atOurController(t, map[string]string{
			"listener.security.protocol.map":                   "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_SSL",
			"sasl.mechanism.controller.protocol":               "PLAIN",
			"listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
			"listener.name.controller.plain.sasl.jaas.config":  `org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="node-pw" user_node="node-pw";`,
			"ssl.keystore.type":                                "PEM",
			"ssl.keystore.location":                            filepath.Join(certDir, "keystore.pem"),
			"ssl.truststore.type":                              "PEM",
			"ssl.truststore.location":                          filepath.Join(certDir, "ca.pem"),
			"authorizer.class.name":                            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
			"super.users":                                      "User:node",
			"allow.everyone.if.no.acl.found":                   "true",
		})
	})
}

func atOurController(t *testing.T, security map[string]string) {
	const cluster = "ottla-interop-controlA"
	voters, dir := startController(t, cluster, security), t.TempDir()
	port, err := freePorts(1)
	require.NoError(t, err)
	addr, conf, data := fmt.Sprintf("127.0.0.1:%d", port), filepath.Join(dir, "server.properties"), filepath.Join(dir, "data")
	settings := []string{"process.roles=broker", "node.id=2", "controller.quorum.voters=" + voters, "listeners=PLAINTEXT://" + addr,
		"controller.listener.names=CONTROLLER", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT", "log.dirs=" + data}
	for key, value := range security {
		settings = append(settings, key+"="+value) // the last one counts
	}
	require.NoError(t, os.WriteFile(conf, []byte(strings.Join(settings, "\n")+"\n"), 0o644))
	r, err := execute(javaCommand(context.Background(), "kafka.tools.StorageTool", "format", "-t", cluster, "-c", conf), "")
	require.NoError(t, err)
	require.Zero(t, r.code, "%s%s", r.stdout, r.stderr)
	broker, err := runKafka(conf, data, listeners{"PLAINTEXT": addr}) // it answers when it is unfenced
	require.NoError(t, err)
	t.Cleanup(func() { broker.stop() })

	create := message.NewCreateTopicsRequest()
	create.TimeoutMs = int32(testTimeout.Milliseconds())
	create.Topics = []message.CreatableTopic{{Name: "orders", NumPartitions: 3, ReplicationFactor: 1}}
	resp, err := ask(addr, create, testTimeout)
	require.NoError(t, err)
	require.Equal(t, errcode.None, errcode.Code(resp.(*message.CreateTopicsResponse).Topics[0].ErrorCode))
	eventually(t, "a producer id out of a block of the controller's", func() bool {
		id := message.NewInitProducerIdRequest()
		id.TransactionalId = nil
		resp, err := ask(addr, id, testTimeout)
		require.NoError(t, err)
		return resp.(*message.InitProducerIdResponse).ErrorCode == 0
	})
	broker.stop()
	<-broker.over
}
