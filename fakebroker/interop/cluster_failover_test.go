package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// TestClusterIsReplacedAndBack replaces three nodes of Apache Kafka by ours, one by one on the same folders, and then the other way.
// Producers and a Kafka Streams application with exactly_once_v2 run all the time.
func TestClusterIsReplacedAndBack(t *testing.T) {
	c := startTrio(t, byKafka, steadyNodes...)
	w := c.startTraffic(recruit{"ottla", "consumer"}, recruit{"franz-go", "classic"})
	step := 0
	streams := pipeline{kind: "streams", protocol: "classic", workers: 1, kills: 6, command: streamsPipe, words: true}
	streams.run(t, "words", c.addr(1), func() {
		id, by := step%3+1, []string{byOttla, byKafka}[step/3]
		require.NoError(t, ended(c.nodes[id]))
		c.start(by, id)
		c.balance()
		w.flows(fmt.Sprintf("node %d is run by %s, node %d is the active controller", id, by, c.active()))
		if step++; step == 3 {
			c.hostGuest(byKafka)
		}
	})
	w.check()
	c.hostGuest(byOttla)
}

// hostGuest has a new node 4 of the other make join, as a broker only. It leads one partition and copies another; acks=all needs both
// replicas. Then it leaves for good.
func (c *trio) hostGuest(by string) {
	t, topic := c.t, "guest-"+by
	if c.configure(4, "broker"); by == byKafka {
		c.format(4)
	}
	c.start(by, 4)
	_, err := c.adm.CreateTopics(t.Context(), admin.NewTopic{Name: topic, Assignment: map[int32][]int32{0: {4, 1}, 1: {1, 4}}})
	require.NoError(t, err)
	awaitLeaders(t, c.adm, topic, 2)
	p, err := producer.New(c.adm.Client(), producer.DeliveryTimeout(testTimeout))
	require.NoError(t, err)
	for i := range int32(20) {
		_, err := p.Send(t.Context(), producer.Record{Topic: topic, Value: fmt.Append(nil, i)}.To(i%2))
		require.NoError(t, err)
	}
	require.NoError(t, p.Close())
	for partition := range 2 {
		segment := func(id int) []byte {
			data, err := os.ReadFile(fmt.Sprintf("%s/%s-%d/%020d.log", c.data(id), topic, partition, 0))
			require.NoError(t, err)
			return data
		}
		require.Equal(t, segment(1), segment(4))
	}
	_, err = c.adm.DeleteTopics(t.Context(), topic)
	require.NoError(t, err)
	require.NoError(t, ended(c.nodes[4]))
	require.NoError(t, os.RemoveAll(c.data(4)))
}

var fourMakes = []recruit{{"ottla", "classic"}, {"franz-go", "consumer"}, {"confluent", "classic"}, {"java", "consumer"}}

// TestClusterFailsOverBelowOtherClients: clients of four makes lose nothing and do not hang. Each node leads partitions, follows others,
// and coordinates groups.
func TestClusterFailsOverBelowOtherClients(t *testing.T) {
	c := startTrio(t, byOttla)
	w := c.startTraffic(fourMakes...)
	first := c.active()
	for i := range 3 {
		id := (first+i-1)%3 + 1
		c.nodes[id].kill()
		w.flows(fmt.Sprint("without node ", id))
		c.start(byOttla, id)
		c.balance()
	}

	c.nodes[2].kill()
	c.nodes[3].kill()
	c.start(byOttla, 2, 3)
	c.balance()
	w.flows("after two of three were killed")

	zombie := c.nodes[c.active()].cmd.Process
	require.NoError(t, zombie.Signal(syscall.SIGSTOP))
	w.flows("while the active controller is paused")
	require.NoError(t, zombie.Signal(syscall.SIGCONT))
	c.balance()
	w.flows("after the pause")

	for id := 1; id <= 3; id++ {
		require.NoError(t, c.nodes[id].stop())
		c.start(byOttla, id)
		c.balance()
	}
	w.flows("after a rolling restart")
	w.check()
}

// TestClusterIsSplitBelowOtherClients: the active controller is cut off from the other nodes, and clients still reach all three.
func TestClusterIsSplitBelowOtherClients(t *testing.T) {
	needsClusterStage(t)
	c := &trio{t: t, port: reserve(t, 3)}
	k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Listen(c.addr(1)), fakebroker.Config("min.insync.replicas", "2"))
	c.adm = admin.New(newClient(t, c.addr(1)))
	w := c.startTraffic(fourMakes...)
	first := k.Controller()
	k.Net().Split(first)
	time.Sleep(40 * time.Second) // longer than a request may take
	require.NotEqual(t, first, k.Controller())
	k.Net().Heal()
	c.balance()
	w.flows("after the split")
	w.check()
}

// TestClusterNodeComesBack: a killed node starts again at once, and later after one of its replicas has moved away. Both makes let it wait
// for its old session, and set the replica aside.
func TestClusterNodeComesBack(t *testing.T) {
	const session = 25 * time.Second // much longer than a start
	for _, by := range []string{byKafka, byOttla} {
		t.Run(by, func(t *testing.T) {
			c := startTrio(t, by, fmt.Sprint("broker.session.timeout.ms=", session.Milliseconds()))
			id := c.active()%3 + 1
			other := int32(id%3 + 1)
			_, err := c.adm.CreateTopics(t.Context(), admin.NewTopic{Name: "moves", Assignment: map[int32][]int32{0: {other, int32(id)}}})
			require.NoError(t, err)
			folders := func() []string { all, _ := filepath.Glob(c.data(id) + "/moves-0*"); return all }
			// Both makes write this file after the directory. Without it, Apache Kafka sets the replica aside at the next start.
			eventually(t, "the replica has its topic id", func() bool {
				metadata, _ := os.ReadFile(c.data(id) + "/moves-0/partition.metadata")
				return len(metadata) > 0
			})

			c.nodes[id].kill()
			killed := time.Now()
			c.start(by, id)
			t.Logf("back after %s", time.Since(killed))
			require.Greater(t, time.Since(killed), session-4*time.Second, "its last heartbeat was up to 2 s before")

			require.NoError(t, ended(c.nodes[id]))
			_, err = c.adm.Reassign(t.Context(), map[admin.TopicPartition][]int32{{Topic: "moves"}: {other}})
			require.NoError(t, err)
			require.Len(t, folders(), 1)
			c.start(by, id)
			left := folders()
			if by == byKafka && len(left) == 2 && filepath.Base(left[0]) == "moves-0" {
				left = left[1:] // now and then it makes a new folder beside the one that it has set aside
			}
			require.Len(t, left, 1)
			require.Regexp(t, `/moves-0\.[0-9a-f]{32}-stray$`, left[0])
		})
	}
}

// TestClusterForgetsEligibleLeaders: min.insync.replicas changes while a partition has no leader. Both makes then forget who may lead, and
// the partition stays offline until somebody asks for an unclean election.
func TestClusterForgetsEligibleLeaders(t *testing.T) {
	for _, by := range []string{byKafka, byOttla} {
		t.Run(by, func(t *testing.T) {
			c := startTrio(t, by)
			id := c.active()%3 + 1
			_, err := c.adm.CreateTopics(t.Context(), admin.NewTopic{Name: "lone", Assignment: map[int32][]int32{0: {int32(id)}}})
			require.NoError(t, err)
			awaitLeaders(t, c.adm, "lone", 1)
			require.NoError(t, ended(c.nodes[id]))
			_, err = c.adm.AlterConfigs(t.Context(), admin.ConfigChange{Resource: admin.TopicConfigs("lone"), Name: "min.insync.replicas", Value: "1"})
			require.NoError(t, err)
			c.start(by, id)
			_, err = c.adm.ElectLeaders(t.Context(), admin.PreferredElection, admin.TopicPartition{Topic: "lone"})
			require.ErrorIs(t, err, errcode.PreferredLeaderNotAvailable)
			eventually(t, "an unclean election succeeds", func() bool {
				_, err = c.adm.ElectLeaders(t.Context(), admin.UncleanElection, admin.TopicPartition{Topic: "lone"})
				return err == nil
			})
			awaitLeaders(t, c.adm, "lone", 1)
		})
	}
}
