package interop

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// These tests log the waits that production.md quotes. Busy cores add seconds, so they fail only if a wait is near the
// timeout that it should avoid. Package txn has the exact limits, in virtual time.
//
//	go test -v -cluster -run 'TestRestart|TestClusterLosesACoordinator' -parallel 1 -timeout 30m
const avoidedTimeout = 25 * time.Second

// defaultGroups undoes the settings that make the groups of other tests quick.
var defaultGroups = []string{"group.initial.rebalance.delay.ms=3000", "group.consumer.heartbeat.interval.ms=5000",
	"group.consumer.assignment.interval.ms=1000", "group.consumer.assignor.offload.enable=true",
	"transaction.abort.timed.out.transaction.cleanup.interval.ms=10000"}

// runContainer copies a topic with default settings and RemoveFormerMembers.
func runContainer(ctx context.Context, j job) error {
	cl, err := client.New(client.Seeds(j.Addr), client.ClientID(j.ClientID))
	if err != nil {
		return err
	}
	instance := ""
	if j.Static {
		instance = j.Name
	}
	if j.Way == "stream" {
		app := stream.New(j.Group, stream.Group(groupmember.RemoveFormerMembers(), groupmember.InstanceID(instance),
			groupmember.Protocol(groupmember.GroupProtocol(j.Protocol))))
		in := stream.From[string, string](app, j.In)
		in.Count("seen")
		in.To(j.Out)
		return app.Run(ctx, cl)
	}

	c, err := consumer.New(cl, consumer.Group(j.Group), consumer.Topics(j.In), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted), consumer.GroupProtocol(j.Protocol), consumer.InstanceID(instance),
		consumer.RemoveFormerMembers())
	if err != nil {
		return err
	}
	output := func(r consumer.Record) producer.Record { return producer.Record{Topic: j.Out, Value: r.Value} }
	if j.Way == "Run" {
		p, err := producer.New(cl)
		if err != nil {
			return err
		}
		return c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
			_, err := p.Send(ctx, output(r))
			return err
		})
	}

	s, err := txn.New(ctx, cl, j.Name, txn.TransactionTimeout(35*time.Second))
	if err != nil {
		return err
	}
	if j.Way == "Pipe" {
		return s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error { return tx.Submit(ctx, output(r), nil) })
	}
	return s.Transform(ctx, c, func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
		return []producer.Record{output(r)}, nil
	})
}

// copiers are the containers of one service. The test feeds them, and reads their output with read_committed.
type copiers struct {
	*testing.T
	job job
	p   *producer.Producer

	mu      sync.Mutex
	sent    []time.Time
	copies  map[int]int
	longest time.Duration
}

func newCopiers(t *testing.T, j job) *copiers {
	name := strings.NewReplacer("/", "-", "=", "-").Replace(t.Name())
	j.Kind, j.Group, j.In, j.Out, j.ClientID = "container", name, name+"-in", name+"-out", name
	d, cl := &copiers{T: t, job: j, copies: map[int]int{}}, newClient(t, j.Addr)
	createTopic(t, cl, admin.NewTopic{Name: j.In, Partitions: 4, Replicas: 1})
	createTopic(t, cl, admin.NewTopic{Name: j.Out, Partitions: 1, Replicas: 1})
	var err error
	d.p, err = producer.New(cl)
	require.NoError(t, err)

	c, err := consumer.New(cl, consumer.Topics(j.Out), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))
	require.NoError(t, err)
	go func() { // ends with the test
		for r, err := range c.Records(t.Context()) {
			if err == nil {
				d.arrives(r)
			}
		}
	}()
	return d
}

func (d *copiers) arrives(r consumer.Record) {
	n, _ := strconv.Atoi(string(r.Value))
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.copies[n]++; d.copies[n] == 1 {
		d.longest = max(d.longest, time.Since(d.sent[n]))
	}
}

func (d *copiers) start(pod string) *process {
	j := d.job
	j.Name = j.Group + pod
	p, err := launch(goWorker(j))
	require.NoError(d, err)
	d.Cleanup(p.kill)
	return p
}

// feed writes 20 records a second.
func (d *copiers) feed(lasts time.Duration) {
	for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		d.mu.Lock()
		number := []byte(strconv.Itoa(len(d.sent)))
		d.sent = append(d.sent, time.Now())
		d.mu.Unlock()
		require.NoError(d, d.p.Submit(d.Context(), producer.Record{Topic: d.job.In, Key: number, Value: number}, nil))
	}
}

// drain waits for the output of all records, and returns the longest wait since its last call.
func (d *copiers) drain(running ...*process) (longest time.Duration) {
	eventually(d, "all records have output", func() bool {
		for _, p := range running {
			require.True(d, p.alive(), "%s", p.log)
		}
		d.mu.Lock()
		defer d.mu.Unlock()
		return len(d.copies) == len(d.sent)
	})

	d.mu.Lock()
	defer d.mu.Unlock()
	for n, count := range d.copies {
		require.True(d, count == 1 || d.job.Way == "Run", "record %d has %d copies", n, count)
	}
	longest, d.longest = d.longest, 0
	return longest
}

func TestRestart(t *testing.T) {
	long(t)
	kafka := startSmallKafka(t, nil, defaultGroups)
	each := func(name string, static bool, f func(d *copiers, first *process)) {
		for _, way := range []string{"Run", "Pipe", "Transform", "stream"} {
			for _, protocol := range []string{"classic", "consumer"} {
				t.Run(fmt.Sprint(name, "-", way, "-", protocol), func(t *testing.T) {
					t.Parallel()
					d := newCopiers(t, job{Addr: kafka.addr, Way: way, Protocol: protocol, Static: static})
					first := d.start("a")
					d.feed(time.Second)
					d.drain(first)
					d.feed(time.Second)
					f(d, first)
				})
			}
		}
	}

	killed := func(d *copiers, first *process) {
		first.kill()
		d.feed(2 * time.Second)
		second := d.start("a")
		d.feed(time.Second)
		longest := d.drain(second)
		d.Logf("the longest wait is %s", longest.Round(100*time.Millisecond))
		require.Less(d, longest, avoidedTimeout, "%s", second.log)
	}
	each("dynamic", false, killed)
	each("static", true, killed)

	each("twins", false, func(d *copiers, first *process) {
		second := d.start("b")
		d.feed(4 * time.Second)
		d.drain(first, second)
		d.feed(time.Second)
		d.drain(first, second)
	})
}

// TestClusterLosesACoordinator freezes the node that coordinates a transactional id. That node has no replica of the
// topic, and does not coordinate the group.
func TestClusterLosesACoordinator(t *testing.T) {
	c := startTrio(t, byKafka)
	for round, sends := range []string{"records", "offsets", "records", "offsets"} {
		name := fmt.Sprint("silent-", round)
		cl := newClient(t, c.addr(1), client.Seeds(c.addrs()...))
		find := func(kind client.CoordinatorKind, key string) int32 {
			nodes, errs, err := cl.Coordinators(t.Context(), kind, key)
			require.NoError(t, err)
			require.Empty(t, errs)
			return nodes[key].ID
		}
		s, err := txn.New(t.Context(), cl, name)
		require.NoError(t, err)
		frozen, group := find(client.TransactionCoordinator, name), name
		for i := 0; find(client.GroupCoordinator, group) == frozen; i++ {
			group = fmt.Sprint(name, "-", i)
		}
		_, err = c.adm.CreateTopics(t.Context(), admin.NewTopic{Name: name, Assignment: map[int32][]int32{0: {frozen%3 + 1, (frozen+1)%3 + 1}}})
		require.NoError(t, err)
		awaitLeaders(t, c.adm, name, 1)

		work := func(ctx context.Context, tx *txn.Tx) error {
			if sends == "offsets" {
				return tx.SendOffsets(ctx, group, groupmember.Generation{}, map[groupmember.TopicPartition]groupmember.Offset{{Topic: name}: {At: 1}})
			}
			return tx.Submit(ctx, producer.Record{Topic: name}, nil)
		}
		require.NoError(t, s.Do(t.Context(), work))
		eventually(t, "the markers are written", func() bool {
			found, err := c.adm.DescribeTransactions(t.Context(), name)
			return err == nil && found[0].State == "CompleteCommit"
		})

		leads, node := c.active() == int(frozen), c.nodes[int(frozen)].cmd.Process
		require.NoError(t, node.Signal(syscall.SIGSTOP))
		time.Sleep(2 * time.Second)
		began := time.Now()
		err = s.Do(t.Context(), work)
		took := time.Since(began)
		require.NoError(t, node.Signal(syscall.SIGCONT))
		t.Logf("Do with %s has taken %s; the node was the active controller: %t", sends, took.Round(100*time.Millisecond), leads)
		require.NoError(t, err)
		require.Less(t, took, avoidedTimeout)
		require.NoError(t, s.Close())
		c.balance()
	}
}
