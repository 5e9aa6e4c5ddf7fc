package interop

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/producer"
)

// TestReplicasOfBothMakes: a broker of ours and one of Apache Kafka lead a partition each, and copy the other's. A producer with
// acks=all needs both, and their logs are the same, byte for byte.
func TestReplicasOfBothMakes(t *testing.T) {
	long(t)
	const cluster = "ottla-interop-replicA"
	port, err := freePorts(1)
	require.NoError(t, err)
	l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	require.NoError(t, err)
	ours := l.Addr().String()
	voters, n := startNode(t, cluster, map[string]string{"process.roles": "broker,controller", "offsets.topic.replication.factor": "1"},
		server.Listener{Name: "PLAINTEXT", Host: "127.0.0.1", Port: int32(port), Listener: l})

	dir := t.TempDir()
	port, err = freePorts(1)
	require.NoError(t, err)
	theirs, conf, data := fmt.Sprintf("127.0.0.1:%d", port), filepath.Join(dir, "server.properties"), filepath.Join(dir, "data")
	require.NoError(t, os.WriteFile(conf, []byte(strings.Join([]string{"process.roles=broker", "node.id=2", "controller.quorum.voters=" + voters,
		"listeners=PLAINTEXT://" + theirs, "controller.listener.names=CONTROLLER", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"log.dirs=" + data}, "\n")+"\n"), 0o644))
	r, err := execute(javaCommand(context.Background(), "kafka.tools.StorageTool", "format", "-t", cluster, "-c", conf), "")
	require.NoError(t, err)
	require.Zero(t, r.code, "%s%s", r.stdout, r.stderr)
	kafka, err := launch(javaCommand(context.Background(), "kafka.Kafka", conf))
	require.NoError(t, err)
	t.Cleanup(func() { kafka.stop() })
	eventually(t, "Apache Kafka's broker is active", func() bool {
		b := n.Metadata().Image().Broker(2)
		return b != nil && !b.Fenced
	})

	cl, err := client.New(client.Seeds(ours))
	require.NoError(t, err)
	defer cl.Close()
	_, err = admin.New(cl).CreateTopics(t.Context(), admin.NewTopic{Name: "orders", Assignment: map[int32][]int32{0: {1, 2}, 1: {2, 1}},
		Configs: map[string]string{"min.insync.replicas": "2"}})
	require.NoError(t, err)
	p, err := producer.New(cl)
	require.NoError(t, err)
	for i := range 200 {
		began := time.Now()
		_, err := p.Send(t.Context(), producer.Record{Topic: "orders", Value: fmt.Appendf(nil, "line %d", i)}.To(int32(i%2)))
		require.NoError(t, err)
		require.Less(t, time.Since(began), testTimeout)
	}
	require.NoError(t, p.Close())
	for partition := range int32(2) {
		log, here := n.Broker().Log("orders", partition)
		require.True(t, here)
		eventually(t, "both have the same high watermark", func() bool { return log.HighWatermark() == 100 })
		found, err := log.Read(0, 1<<20, storage.BoundLogEnd, true)
		require.NoError(t, err)
		mine, err := found.AppendBatches(nil)
		require.NoError(t, err)
		eventually(t, "both logs are the same", func() bool {
			other, err := os.ReadFile(filepath.Join(data, fmt.Sprint("orders-", partition), "00000000000000000000.log"))
			require.NoError(t, err)
			return bytes.Equal(mine, other)
		})
	}
	found := n.Metadata().Image().Topic("orders")
	require.Len(t, found.Partition(0).ISR, 2)
	require.Len(t, found.Partition(1).ISR, 2)

	// Apache Kafka's broker stops, and ours leads all.
	kafka.stop()
	<-kafka.over
	eventually(t, "broker 1 leads", func() bool { return n.Metadata().Image().Topic("orders").Partition(1).Leader == 1 })
}
