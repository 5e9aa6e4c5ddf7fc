package interop

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

const (
	transformRecords = 200_000
	transformWaves   = 10 // each but the last has a fault
	transformKeys    = 997
	transformSession = 6 * time.Second
	transformFenced  = "the session is fenced" // the only reason for a worker to end by itself
)

// TestTransformSurvivesKillsAndFreezes runs Session.Transform in three processes, which get SIGKILL and SIGSTOP.
// franz-go then finds each output and each dead letter once, in the order of its key. TestOldBrokers does the same
// before transaction.version 2.
func TestTransformSurvivesKillsAndFreezes(t *testing.T) {
	long(t)
	t.Parallel()
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			transformSurvives(t, kafkaAddr, protocol)
		})
	}
}

func transformSurvives(t *testing.T, addr, protocol string) {
	r := newTransformRun(t, addr, "transform-"+protocol, nil)
	r.hire(protocol)

	chance := rand.New(rand.NewPCG(1, 2))
	for wave := range transformWaves - 1 {
		eventually(t, "each process owns partitions", r.isBalanced)
		goal := r.written + 1 + chance.IntN(transformRecords/transformWaves/2)
		r.write(transformRecords / transformWaves)
		eventually(t, "a part of the wave is committed", func() bool { return r.committed() >= goal })
		time.Sleep(time.Duration(chance.IntN(100)) * time.Millisecond) // any moment between two commits
		r.strike(wave, chance.IntN(3), r.isCaughtUp)
	}
	eventually(t, "each process owns partitions", r.isBalanced)
	r.write(transformRecords / transformWaves)
	eventually(t, "all input is committed", r.isCaughtUp)
	r.requireExact()
}

// newTransformRun creates the topics of a group. configs are those of its output.
func newTransformRun(t *testing.T, addr, name string, configs map[string]string) *transformRun {
	cl := newClient(t, addr)
	j := job{Kind: "transform", Addr: addr, Group: name, In: name + "-in", Out: name + "-out"}
	createTopic(t, cl, admin.NewTopic{Name: j.In, Partitions: fleetPartitions, Replicas: 1})
	createTopic(t, cl, admin.NewTopic{Name: j.Out, Partitions: fleetPartitions, Replicas: 1, Configs: configs})
	createTopic(t, cl, admin.NewTopic{Name: j.deadLetters(), Partitions: fleetPartitions, Replicas: 1})

	p, err := producer.New(cl, producer.DeliveryTimeout(testTimeout))
	require.NoError(t, err)
	t.Cleanup(func() { p.Close() })
	franz, err := kgo.NewClient(kgo.SeedBrokers(addr))
	require.NoError(t, err)
	t.Cleanup(franz.Close)
	return &transformRun{t: t, job: j, admin: admin.New(cl), producer: p, franz: franz, keyOf: transformKey}
}

// hire starts three processes.
func (r *transformRun) hire(protocol string) {
	r.job.Protocol = protocol
	if protocol == "consumer" {
		lively(r.t, r.admin.Client(), r.job.Group, transformSession)
	}
	r.crew = startCrew(r.t, &pipeline{workers: 3, command: goPipe}, r.job)
}

// requireExact stops the processes, and checks their results.
func (r *transformRun) requireExact() {
	t, j := r.t, r.job
	r.crew.stop()
	fenced := strings.Count(r.crew.log.String(), "ends: "+transformFenced)
	require.LessOrEqual(t, r.crew.endings(), fenced, "only a fence may end Transform")

	outputs := r.requireOnce(j.Out, func(n int) bool { return !alwaysFails(n) })
	dead := r.requireOnce(j.deadLetters(), alwaysFails)
	t.Logf("%d outputs and %d dead letters, each once and in order; %d sessions were fenced", outputs, dead, fenced)
}

// transformRun is one group of processes that run Transform. The value of an input record is its number.
type transformRun struct {
	t        *testing.T
	job      job
	admin    *admin.Admin
	producer *producer.Producer
	franz    *kgo.Client
	crew     *crew
	keyOf    func(n int) string
	written  int
}

func (j job) deadLetters() string { return j.Group + "-dead" }
func transformKey(n int) string   { return fmt.Sprint("key-", n%transformKeys) }
func failsOnce(n int) bool        { return n%100 == 7 }
func alwaysFails(n int) bool      { return n%2000 == 13 }

// clientOfProcess is a client id that tells a member from that of the killed process before it.
func clientOfProcess(pid int) string { return fmt.Sprint("process-", pid) }

func (r *transformRun) write(records int) {
	for range records {
		record := producer.Record{Topic: r.job.In, Key: []byte(r.keyOf(r.written)), Value: fmt.Append(nil, r.written)}
		require.NoError(r.t, r.producer.Submit(r.t.Context(), record, nil))
		r.written++
	}
	require.NoError(r.t, r.producer.Flush(r.t.Context()))
}

// strike gives a worker the fault of a wave.
func (r *transformRun) strike(wave, worker int, isCaughtUp func() bool) {
	switch wave % 3 {
	case 0:
		r.crew.kill(worker)
		r.t.Logf("SIGKILL with %d of %d records committed", r.committed(), r.written)
	case 1: // it continues during the rebalance
		r.freeze(worker, func() bool { return true })
	case 2: // it continues with output that the others have committed
		r.freeze(worker, isCaughtUp)
	}
}

// freeze stops a worker until the group has expelled it, and then until a condition holds.
func (r *transformRun) freeze(worker int, until func() bool) {
	var frozen *os.Process
	eventually(r.t, "a member is frozen", func() bool { // the fence of an earlier fault may end a process at any time
		frozen = r.crew.processes()[worker].cmd.Process
		return r.members()[clientOfProcess(frozen.Pid)] > 0 && frozen.Signal(syscall.SIGSTOP) == nil
	})
	began := time.Now()
	committed := r.committed()
	eventually(r.t, "the frozen member is expelled", func() bool {
		members := r.members()
		_, present := members[clientOfProcess(frozen.Pid)]
		return len(members) > 0 && !present
	})
	eventually(r.t, "the other members take over", until)
	if err := frozen.Signal(syscall.SIGCONT); err != nil {
		require.ErrorIs(r.t, err, os.ErrProcessDone)
	}
	r.t.Logf("SIGSTOP with %d of %d records committed, for %.1f s", committed, r.written, time.Since(began).Seconds())
}

// members returns how many partitions each client id owns, or nil if the request fails.
func (r *transformRun) members() map[string]int {
	groups, err := r.admin.DescribeGroups(r.t.Context(), r.job.Group)
	if err != nil {
		return nil
	}
	owned := map[string]int{}
	for _, m := range groups[0].Members {
		owned[m.ClientID] += len(m.Assigned)
	}
	return owned
}

func (r *transformRun) isBalanced() bool {
	members := r.members()
	all := r.crew.processes()
	return !slices.ContainsFunc(all, func(p *process) bool {
		return p == nil || !p.alive() || members[clientOfProcess(p.cmd.Process.Pid)] != fleetPartitions/len(all)
	})
}

// offsets returns those of the group, or nil if the request fails. ListGroupOffsets would wait for the transaction of a
// frozen process to time out.
func (r *transformRun) offsets() (all []kmsg.OffsetFetchResponseTopicPartition) {
	request := kmsg.NewPtrOffsetFetchRequest()
	request.Group = r.job.Group
	response, err := request.RequestWith(r.t.Context(), r.franz)
	if err != nil || response.ErrorCode != 0 {
		return nil
	}
	for _, topic := range response.Topics {
		all = append(all, topic.Partitions...)
	}
	return all
}

// committed returns the sum of the group's offsets.
func (r *transformRun) committed() (sum int) {
	for _, p := range r.offsets() {
		sum += int(max(p.Offset, 0))
	}
	return sum
}

func (r *transformRun) isCaughtUp() bool { return r.committed() == r.written }

// requireOnce checks that a topic has exactly the input that belongs there, in the order of each key.
func (r *transformRun) requireOnce(topic string, belongs func(n int) bool) (records int) {
	want := map[string][]string{}
	for n := range r.written {
		if belongs(n) {
			key := r.keyOf(n)
			want[key] = append(want[key], strconv.Itoa(n))
			records++
		}
	}
	got := r.readCommitted(topic)
	for key, values := range want {
		require.Equal(r.t, values, got[key], "%s in %s", key, topic)
	}
	require.Equal(r.t, len(want), len(got), "the keys in %s", topic)
	return records
}

// readCommitted returns the values of each key, as franz-go reads them. It first ends each partition with a record
// of the key "end", which becomes visible when all transactions before it have ended.
func (r *transformRun) readCommitted(topic string) map[string][]string {
	ctx, cancel := context.WithTimeout(r.t.Context(), testTimeout)
	defer cancel()
	for p := range int32(fleetPartitions) {
		_, err := r.producer.Send(ctx, producer.Record{Topic: topic, Key: []byte("end"), Value: []byte("end")}.To(p))
		require.NoError(r.t, err)
	}
	reader, err := kgo.NewClient(kgo.SeedBrokers(r.job.Addr), kgo.ConsumeTopics(topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	require.NoError(r.t, err)
	defer reader.Close()

	values := map[string][]string{}
	for len(values["end"]) < fleetPartitions {
		fetches := reader.PollFetches(ctx)
		require.NoError(r.t, fetches.Err())
		for _, record := range fetches.Records() {
			key := string(record.Key)
			values[key] = append(values[key], string(record.Value))
		}
	}
	require.Equal(r.t, slices.Repeat([]string{"end"}, fleetPartitions), values["end"])
	delete(values, "end")
	return values
}

// copyWithTransform is the worker. Its failed calls return output too, which must never be written. With a State,
// which says what keys are down, it sets those aside.
func copyWithTransform(ctx context.Context, j job) error {
	cl, err := client.New(client.Seeds(j.Addr), client.ClientID(clientOfProcess(os.Getpid())))
	if err != nil {
		return err
	}
	c, err := consumer.New(cl, consumer.Group(j.Group), consumer.Topics(j.In), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted), consumer.GroupProtocol(j.Protocol),
		consumer.SessionTimeout(transformSession), consumer.HeartbeatInterval(500*time.Millisecond))
	if err != nil {
		return err
	}
	// The transaction of a frozen process outlasts its membership.
	s, err := txn.New(ctx, cl, j.Name, txn.TransactionTimeout(3*transformSession))
	if err != nil {
		return err
	}

	opts := []consumer.RunOption{consumer.Concurrency(8), consumer.DeadLetter(j.deadLetters())}
	if j.State != "" {
		opts = append(opts, consumer.SetAside(8<<20), consumer.Buffer(100), endlessAttempts)
	}
	var failed sync.Map
	err = s.Transform(ctx, c, func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
		n := int(number(string(r.Value)))
		time.Sleep(time.Duration(n%9) * pace) // calls end out of order
		output := []producer.Record{{Topic: j.Out, Key: r.Key, Value: r.Value}}
		if j.isDown(n) {
			return output, errors.New("this key is down")
		}
		if alwaysFails(n) {
			return output, consumer.Permanent(errors.New("this record always fails"))
		}
		if failsOnce(n) {
			if _, again := failed.LoadOrStore(n, true); !again {
				return output, errors.New("this record fails once in each process")
			}
		}
		return output, nil
	}, opts...)
	if txn.Class(err) == txn.Fenced {
		return fmt.Errorf("%s: %w", transformFenced, err)
	}
	return err
}
