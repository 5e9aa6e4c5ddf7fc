package hosts

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// patience is only against accidents.
	patience = 2 * time.Minute
	// longest is for how long a write may wait after a repair.
	longest = 2 * time.Second
	// outage is enough for the others to go on without a node.
	outage = 15 * time.Second
)

// cluster is three nodes with default settings.
type cluster struct {
	*lan
	dir   string
	nodes map[int]*exec.Cmd
	admin *kgo.Client
}

func (c *cluster) data(id int) string { return filepath.Join(c.dir, fmt.Sprint("data-", id)) }

func (c *cluster) logFile(id int) string { return filepath.Join(c.dir, fmt.Sprint("log-", id)) }

func (c *cluster) log(ids ...int) (all string) {
	for _, id := range ids {
		text, err := os.ReadFile(c.logFile(id))
		require.NoError(c.t, err)
		all += string(text)
	}
	return all
}

// start starts nodes, and returns a function that waits for their ready lines.
func (c *cluster) start(ids ...int) (ready func()) {
	before := map[int]int{}
	for _, id := range ids {
		log, err := os.OpenFile(c.logFile(id), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		require.NoError(c.t, err)
		before[id] = len(c.log(id))
		cmd := exec.Command("ip", "netns", "exec", c.machine(id), *ottla, "serve", "--node-id", fmt.Sprint(id), "--data", c.data(id),
			"--voters", "1@node-1:9093,2@node-2:9093,3@node-3:9093")
		cmd.Stdout, cmd.Stderr = log, log
		require.NoError(c.t, cmd.Start())
		require.NoError(c.t, log.Close())
		c.nodes[id] = cmd
	}
	return func() {
		for _, id := range ids {
			c.await(fmt.Sprint("node ", id, " is ready"), func() bool { return strings.Contains(c.log(id)[before[id]:], "ready bootstrap=") })
		}
	}
}

func (c *cluster) kill(id int) {
	require.NoError(c.t, c.nodes[id].Process.Kill())
	_ = c.nodes[id].Wait() // says that it was killed
	delete(c.nodes, id)
}

func (c *cluster) stop(id int) {
	require.NoError(c.t, c.nodes[id].Process.Signal(syscall.SIGTERM))
	require.NoError(c.t, c.nodes[id].Wait())
	delete(c.nodes, id)
}

func (c *cluster) await(what string, ok func() bool) {
	c.t.Helper()
	for end := time.Now().Add(patience); !ok(); time.Sleep(100 * time.Millisecond) {
		require.True(c.t, time.Now().Before(end), "not within %s: %s", patience, what)
	}
}

// ask sends a request to a node; the result is nil after an error.
func (c *cluster) ask(id int, req kmsg.Request) kmsg.Response {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	resp, err := c.admin.Broker(id).Request(ctx, req)
	if err != nil {
		return nil
	}
	return resp
}

func others(id int) []int {
	return slices.DeleteFunc([]int{1, 2, 3}, func(o int) bool { return o == id })
}

func (c *cluster) controller() (id int) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	c.await("there is an active controller", func() bool {
		if resp, ok := c.ask(1, req).(*kmsg.DescribeQuorumResponse); ok && len(resp.Topics) > 0 {
			id = int(resp.Topics[0].Partitions[0].LeaderID)
		}
		return id > 0
	})
	return id
}

// settle waits until a node that has been away is in sync, as another one sees it, and gives it its partition back.
func (c *cluster) settle(id int) {
	witness := others(id)[0]
	all := func(ok func(kmsg.MetadataResponseTopicPartition) bool) bool {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: new(topic)}}
		resp, _ := c.ask(witness, req).(*kmsg.MetadataResponse)
		return resp != nil && len(resp.Topics[0].Partitions) == partitions &&
			!slices.ContainsFunc(resp.Topics[0].Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return !ok(p) })
	}
	c.await("all replicas are in sync", func() bool {
		return all(func(p kmsg.MetadataResponseTopicPartition) bool { return len(p.ISR) == 3 })
	})
	c.await("the preferred replicas lead", func() bool {
		c.ask(witness, kmsg.NewPtrElectLeadersRequest()) // the metadata shows the result
		return all(func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader == p.Replicas[0] })
	})
}

func TestThreeHosts(t *testing.T) {
	if *ottla == "" {
		t.Skip(".ci/run hosts runs it")
	}
	c := &cluster{lan: newLAN(t), dir: t.TempDir(), nodes: map[int]*exec.Cmd{}}
	t.Cleanup(func() {
		for id := range c.nodes {
			c.kill(id)
		}
		for id := 1; id <= 3 && t.Failed(); id++ {
			t.Logf("node %d:\n%s", id, c.log(id))
		}
	})
	for id := 1; id <= 3; id++ {
		c.plug(id, id)
	}
	c.start(1, 2, 3)()
	c.admin = connect(t)
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: partitions, ReplicationFactor: 3}}
	created, err := create.RequestWith(t.Context(), c.admin)
	require.NoError(t, err)
	require.Zero(t, created.Topics[0].ErrorCode)
	c.settle(1)
	writes := startTraffic(t)

	// through has something happen to a node. happen returns when it is repaired.
	through := func(what string, id int, happen func()) {
		began := time.Now()
		happen()
		repaired := time.Now()
		c.settle(id)
		settled := time.Since(repaired).Round(time.Millisecond)
		time.Sleep(5 * time.Second) // a second outage would show now
		after := writes.longestWait(repaired)
		t.Logf("%s, node %d: longest wait of a write %s; after the repair %s; in sync and leading after %s", what, id, writes.longestWait(began), after, settled)
		require.LessOrEqual(t, after, longest, what)
	}
	// logged is through, for an outage that the other nodes have to name.
	logged := func(what string, id int, happen func()) {
		a, b := others(id)[0], others(id)[1]
		seenA, seenB := len(c.log(a)), len(c.log(b))
		through(what, id, happen)
		log := c.log(a)[seenA:] + c.log(b)[seenB:]
		require.Contains(t, log, fmt.Sprintf(`level=WARN msg="a node is unreachable" node=%d address=node-%[1]d:`, id), what)
		require.Contains(t, log, fmt.Sprintf(`msg="a node is reachable again" node=%d `, id), what)
	}

	for id := 1; id <= 3; id++ {
		through("clean restart", id, func() {
			c.stop(id)
			c.start(id)()
		})
	}
	require.NotRegexp(t, `level=(WARN|ERROR)`, c.log(1, 2, 3), "a healthy cluster and ordinary restarts log no warning")

	id := c.controller()
	logged("the controller is cut off", id, func() {
		c.cut(id, "10.27.0.0/24")
		time.Sleep(outage)
		c.repair(id)
	})
	id = others(c.controller())[0]
	logged("a follower is cut off, but not from the client", id, func() {
		c.cut(id, "10.27.0.1-10.27.0.100")
		time.Sleep(outage)
		c.repair(id)
	})
	id = c.controller()
	logged("the controller is killed", id, func() {
		c.kill(id)
		time.Sleep(outage)
		c.start(id)()
	})
	id = others(c.controller())[1]
	logged("new address", id, func() {
		c.unplug(id)
		c.kill(id)
		c.plug(id, 10+id)
		c.start(id)()
	})
	id = others(c.controller())[0]
	through("empty disk", id, func() {
		c.kill(id)
		require.NoError(t, os.RemoveAll(c.data(id)))
		c.start(id)()
	})

	// Two mounts are missing at a start of the whole cluster, and then come back.
	for id := 1; id <= 3; id++ {
		c.kill(id)
	}
	for _, id := range others(3) {
		require.NoError(t, os.Rename(c.data(id), c.data(id)+".unmounted"))
	}
	seen := len(c.log(1))
	c.start(1, 2)
	c.await("node 1 says why it waits", func() bool { return strings.Contains(c.log(1)[seen:], "check the mount and --data") })
	require.NotContains(t, c.log(1)[seen:], "ready ")
	for _, id := range others(3) {
		c.kill(id)
		require.NoDirExists(t, c.data(id), "a node that knows no cluster writes nothing")
		require.NoError(t, os.Rename(c.data(id)+".unmounted", c.data(id)))
	}
	c.start(1, 2, 3)()
	c.settle(1)
	writes.verify(t)
}
