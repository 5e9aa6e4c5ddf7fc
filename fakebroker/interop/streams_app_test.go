package interop

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// streamApp is what a test sees of a stream application, ours or Java's: its group, and its topics NAME-TOPIC.
type streamApp struct {
	cl         *client.Client
	name       string
	partitions int
}

// newStreamApp chooses a name, and creates topics that keep records of any age. The internal topics go with them.
func newStreamApp(t testing.TB, cl *client.Client, kind string, partitions int, topics ...string) streamApp {
	a := streamApp{cl, fmt.Sprintf("%s-%08x", kind, rand.Uint32()), partitions}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		all, _ := admin.New(cl).ListTopics(ctx)
		for _, topic := range all {
			if strings.HasPrefix(topic.Name, a.topic("")) {
				admin.New(cl).DeleteTopics(ctx, topic.Name)
			}
		}
	})
	for _, topic := range topics {
		createTopic(t, cl, admin.NewTopic{Name: a.topic(topic), Partitions: partitions, Replicas: 1,
			Configs: map[string]string{"retention.ms": "-1"}})
	}
	return a
}

func (a streamApp) topic(name string) string { return a.name + "-" + name }

// fill writes what records sends, and waits until the broker has it.
func (a streamApp) fill(t testing.TB, records func(send func(topic, key, value string, at time.Time))) {
	p, err := producer.New(a.cl, producer.BatchSize(256<<10))
	require.NoError(t, err)
	done := func(_ producer.Ack, err error) {
		if err != nil {
			t.Error(err)
		}
	}
	records(func(topic, key, value string, at time.Time) {
		r := producer.Record{Topic: a.topic(topic), Key: []byte(key), Value: []byte(value), Timestamp: at}
		if err := p.Submit(t.Context(), r, done); err != nil {
			t.Fatal(err)
		}
	})
	require.NoError(t, p.Shutdown(t.Context()))
}

// committed returns the sum of the group's offsets in some topics.
func (a streamApp) committed(t testing.TB, topics ...string) (sum int64) {
	offsets, err := admin.New(a.cl).ListGroupOffsetsNow(t.Context(), a.name)
	require.NoError(t, err)
	for _, o := range offsets {
		if slices.Contains(topics, strings.TrimPrefix(o.Topic, a.topic(""))) {
			sum += max(o.Offset, 0)
		}
	}
	return sum
}

func (a streamApp) reader(t testing.TB, topic string, opts ...consumer.Option) *consumer.Consumer {
	c, err := consumer.New(a.cl, append(opts, consumer.Topics(a.topic(topic)), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted))...)
	require.NoError(t, err)
	return c
}

// each calls f for the records that are committed now. A record is valid during the call.
func (a streamApp) each(t testing.TB, topic string, f func(consumer.Record)) {
	c := a.reader(t, topic, consumer.UntilEnd(), consumer.ReuseMemory(), consumer.MaxWait(10*time.Millisecond))
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	for r, err := range c.Records(ctx) {
		if err != nil {
			t.Fatal(err)
		}
		f(r)
	}
}

func lineOf(r consumer.Record) string { return string(r.Key) + " " + string(r.Value) }

// lines returns the committed records of a topic as "key value".
func (a streamApp) lines(t testing.TB, topic string) (all []string) {
	a.each(t, topic, func(r consumer.Record) { all = append(all, lineOf(r)) })
	return all
}

// follow returns a function like lines, which reads each record only once.
func (a streamApp) follow(t testing.TB, topic string) func() []string {
	c := a.reader(t, topic)
	t.Cleanup(func() { c.Close() })
	var all []string
	return func() []string {
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		for r, err := range c.Records(ctx) {
			if err != nil {
				require.Error(t, ctx.Err(), "%v", err)
				break
			}
			all = append(all, lineOf(r))
		}
		return all
	}
}

// rows returns how many rows the changelog of a store has.
func (a streamApp) rows(t testing.TB, store string) int {
	keys := map[string]bool{}
	a.each(t, store+"-changelog", func(r consumer.Record) {
		if r.Value == nil {
			delete(keys, string(r.Key))
		} else {
			keys[string(r.Key)] = true
		}
	})
	return len(keys)
}

// stable reports whether a topic has no open transaction.
func (a streamApp) stable(t testing.TB, topic string) bool {
	all := []admin.TopicPartition{}
	for p := range int32(a.partitions) {
		all = append(all, admin.TopicPartition{Topic: a.topic(topic), Partition: p})
	}
	stable, err := admin.New(a.cl).ListOffsets(t.Context(), admin.LastStable, all...)
	require.NoError(t, err)
	ends, err := admin.New(a.cl).ListOffsets(t.Context(), admin.Latest, all...)
	require.NoError(t, err)
	for i := range ends {
		if stable[i].Offset != ends[i].Offset {
			return false
		}
	}
	return true
}

// startChild runs a process until the test ends, and shows its log if that fails.
func startChild(t testing.TB, cmd *exec.Cmd) *process {
	p, err := launch(cmd)
	require.NoError(t, err)
	t.Cleanup(func() {
		if p.kill(); t.Failed() {
			t.Logf("process %d said: %s", cmd.Process.Pid, p.log)
		}
	})
	return p
}

// awaitWhileAlive is eventually, and fails at once if a process ends.
func awaitWhileAlive(t testing.TB, what string, holds func() bool, all ...*process) {
	t.Helper()
	eventually(t, what, func() bool {
		for _, p := range all {
			require.True(t, p.alive(), "process %d has ended before this: %s", p.cmd.Process.Pid, what)
		}
		if holds() {
			return true
		}
		time.Sleep(100 * time.Millisecond) // asking costs the broker CPU
		return false
	})
}

// requireSameLines compares in any order, and shows only the first differences.
func requireSameLines(t testing.TB, what string, want, got []string) {
	t.Helper()
	surplus := map[string]int{}
	for _, line := range got {
		surplus[line]++
	}
	for _, line := range want {
		surplus[line]--
	}
	var wrong []string
	for line, n := range surplus {
		if n != 0 {
			wrong = append(wrong, fmt.Sprintf("%s (%+d)", line, n))
		}
	}
	slices.Sort(wrong)
	require.Empty(t, wrong[:min(len(wrong), 10)], "%s: %d records for %d, with %d differences",
		what, len(got), len(want), len(wrong))
}
