package interop

import (
	"context"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/message"
)

var clusterStage = flag.Bool("cluster", false, "run the tests and benchmarks with three nodes; use it with -run ^TestCluster")

// The programs that can run a node.
const byKafka, byOttla = "kafka", "ottla"

// trio is a cluster of three processes that are brokers and controllers, with the ids 1 to 3. Both programs read the same
// server.properties of a node, and use the same folder. There is room for a node 4.
type trio struct {
	t          testing.TB
	dir        string
	port       int
	settingsOf func(id int) []string // more lines for the file of a node
	nodes      map[int]*process
	adm        *admin.Admin
	took       time.Duration // from the start of the processes until all answer
}

const trioID = "ottla-interop-clusterA"

func needsClusterStage(t testing.TB) {
	if !*clusterStage {
		t.Skip("three nodes of each make take minutes: run .ci/run mixed, or pass -tags explore and -cluster")
	}
}

func startTrio(t testing.TB, by string, settings ...string) *trio {
	c := newTrio(t)
	c.settingsOf = func(int) []string { return settings }
	c.begin(by)
	return c
}

func newTrio(t testing.TB) *trio {
	needsClusterStage(t)
	c := &trio{t: t, dir: t.TempDir(), port: reserve(t, 8), nodes: map[int]*process{}}
	t.Cleanup(c.end)
	return c
}

// begin starts the three nodes on new folders.
func (c *trio) begin(by string) {
	for id := 1; id <= 3; id++ {
		c.configure(id, "broker,controller")
	}
	if by == byKafka {
		c.format(1, 2, 3)
	}
	began := time.Now()
	c.start(by, 1, 2, 3)
	c.took = time.Since(began)
	c.adm = admin.New(newClient(c.t, c.addr(1), client.Seeds(c.addrs()...)))
}

func (c *trio) addr(id int) string       { return fmt.Sprint("127.0.0.1:", c.port+id-1) }
func (c *trio) controller(id int) string { return c.addr(id + 4) }
func (c *trio) addrs() []string          { return []string{c.addr(1), c.addr(2), c.addr(3)} }
func (c *trio) data(id int) string       { return filepath.Join(c.dir, fmt.Sprint("node-", id)) }
func (c *trio) file(id int) string       { return c.data(id) + ".properties" }

func (c *trio) configure(id int, roles string) {
	listeners := "PLAINTEXT://" + c.addr(id)
	if roles != "broker" {
		listeners += ",CONTROLLER://" + c.controller(id)
	}
	writeFile(c.t, c.dir, filepath.Base(c.file(id)), strings.Join(slices.Concat([]string{
		"process.roles=" + roles, fmt.Sprint("node.id=", id), "listeners=" + listeners, "controller.listener.names=CONTROLLER", "log.dirs=" + c.data(id),
		fmt.Sprintf("controller.quorum.voters=1@%s,2@%s,3@%s", c.controller(1), c.controller(2), c.controller(3)),
		fmt.Sprint("initial.broker.registration.timeout.ms=", testTimeout.Milliseconds()),
		"default.replication.factor=3", "min.insync.replicas=2", "offsets.topic.num.partitions=4", "auto.leader.rebalance.enable=false",
	}, groupSettings, transactionSettings, c.settingsOf(id)), "\n")+"\n")
}

// format prepares new folders for Apache Kafka.
func (c *trio) format(ids ...int) {
	jvm := startTools(c.t)
	defer jvm.process.kill()
	for _, id := range ids {
		r, err := jvm.run("kafka.tools.StorageTool", "format", "-t", trioID, "-c", c.file(id))
		require.NoError(c.t, err)
		require.Zero(c.t, r.code, "%s%s", r.stdout, r.stderr)
	}
}

// start starts nodes, and waits until each of them lists all of them.
func (c *trio) start(by string, ids ...int) {
	for _, id := range ids {
		cmd := exec.Command(ottlaBin, "serve", c.file(id), "--cluster-id", trioID)
		if by == byKafka {
			cmd = javaCommand(context.Background(), "kafka.Kafka", c.file(id))
		}
		if _, measured := c.t.(*testing.B); measured { // with the compiler that Apache Kafka has in production
			cmd.Args = slices.DeleteFunc(cmd.Args, func(arg string) bool { return strings.HasPrefix(arg, "-XX:TieredStop") })
		}
		p, err := launch(cmd)
		require.NoError(c.t, err)
		if old := c.nodes[id]; old != nil {
			fmt.Fprintf(p.log, "%s-- started again by %s\n", old.log, by)
		}
		c.nodes[id] = p
	}
	for _, id := range ids {
		eventually(c.t, fmt.Sprint("node ", id, " answers"), func() bool {
			require.True(c.t, c.nodes[id].alive(), "node %d has ended", id)
			resp, err := ask(c.addr(id), message.NewDescribeClusterRequest(), 5*time.Second)
			return err == nil && len(resp.(*message.DescribeClusterResponse).Brokers) >= len(ids)
		})
	}
}

// inSync waits until each of the three nodes knows that all replicas are in sync.
func (c *trio) inSync() {
	for _, addr := range c.addrs() {
		eventually(c.t, "all replicas are in sync", func() bool {
			req := message.NewMetadataRequest()
			req.Topics = nil
			resp, err := ask(addr, req, 5*time.Second)
			return err == nil && !slices.ContainsFunc(resp.(*message.MetadataResponse).Topics, func(t message.MetadataResponseTopic) bool {
				return slices.ContainsFunc(t.Partitions, func(p message.MetadataResponsePartition) bool { return len(p.IsrNodes) < len(p.ReplicaNodes) })
			})
		})
	}
}

// balance waits for all replicas, and makes the preferred ones leaders. So a node that was away leads and coordinates again.
func (c *trio) balance() {
	eventually(c.t, "the preferred replicas lead", func() bool {
		c.inSync()
		topics, err := c.adm.ListTopics(c.t.Context())
		var all []admin.TopicPartition
		for _, t := range topics {
			for _, p := range t.Partitions {
				all = append(all, admin.TopicPartition{Topic: t.Name, Partition: p.ID})
			}
		}
		if err == nil {
			_, err = c.adm.ElectLeaders(c.t.Context(), admin.PreferredElection, all...)
		}
		return err == nil
	})
}

// active is the active controller.
func (c *trio) active() int {
	q, err := c.adm.DescribeQuorum(c.t.Context())
	require.NoError(c.t, err)
	return int(q.Leader)
}

func (c *trio) end() {
	for id, p := range c.nodes {
		p.kill()
		if log := p.log.String(); c.t.Failed() {
			c.t.Logf("node %d said: %s", id, log[max(0, len(log)-6000):])
		}
	}
}
