package txn_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// levels are the values of transaction.version that brokers have.
var levels = []int16{0, 1, 2}

// fewInternalPartitions gives each topic of the coordinators three partitions. Kafka's 50 cost more CPU than the
// rest of most tests, and a client cannot tell the difference.
func fewInternalPartitions(s *fakebroker.Settings) {
	s.Properties["offsets.topic.num.partitions"] = "3"
	s.Properties["transaction.state.log.num.partitions"] = "3"
}

// cluster starts a broker with a transaction.version and topics, and a client on it; both end with the test.
func cluster(t *testing.T, level int16, opts ...fakebroker.Option) (*fakebroker.Cluster, *client.Client) {
	usual := []fakebroker.Option{fakebroker.Feature("transaction.version", level), fewInternalPartitions,
		fakebroker.Topic("orders", 2), fakebroker.Topic("audit", 1)}
	k := fakebroker.Start(t, append(usual, opts...)...)
	return k, connect(t, k)
}

func connect(t *testing.T, k *fakebroker.Cluster, opts ...client.Option) *client.Client {
	cl, err := client.New(append([]client.Option{client.Cluster(k), client.Jitter(1), client.RequestTimeout(3 * time.Second)}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, cl.Shutdown(context.Background())) })
	return cl
}

// open makes a session that ends with the test.
func open(t *testing.T, cl *client.Client, id string, opts ...txn.Option) *txn.Session {
	s, err := txn.New(t.Context(), cl, id, opts...)
	require.NoError(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		_ = s.Shutdown(ctx)
	})
	return s
}

// outcome is what is known of a transaction at once: open, committed, aborted or in doubt.
func outcome(tx *txn.Tx) string {
	now, cancel := context.WithCancel(context.Background())
	cancel()
	committed, err := tx.Committed(now)
	switch {
	case errors.Is(err, txn.ErrOpen):
		return "open"
	case err != nil:
		return "in doubt"
	case committed:
		return "committed"
	}
	return "aborted"
}

func text(topic, value string) producer.Record {
	return producer.Record{Topic: topic, Value: []byte(value)}.To(0)
}

// submit puts records into a transaction.
func submit(t *testing.T, tx *txn.Tx, topic string, values ...string) {
	for _, v := range values {
		require.NoError(t, tx.Submit(t.Context(), text(topic, v), nil))
	}
}

// committed is what read_committed readers see of partition 0 of a topic, in order.
func committed(t *testing.T, cl *client.Client, topic string) []string {
	tp := consumer.TopicPartition{Topic: topic}
	end := stableEnd(t, cl, tp)
	c, err := consumer.New(cl, consumer.Assign(topic, 0), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted), consumer.MaxWait(10*time.Millisecond))
	require.NoError(t, err)
	defer func() { require.NoError(t, c.Shutdown(context.Background())) }()
	var out []string
	for slices.ContainsFunc(c.Partitions(), func(p consumer.PartitionState) bool { return p.Position < end }) {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		list, err := c.Poll(ctx, 0)
		cancel()
		if err != nil {
			require.True(t, errors.Is(err, context.DeadlineExceeded), "%v", err)
		}
		for _, r := range list {
			out = append(out, string(r.Value))
		}
	}
	return out
}

// stableEnd is where read_committed readers end, once the markers of what has ended are written.
func stableEnd(t *testing.T, cl *client.Client, tp consumer.TopicPartition) int64 {
	adm := admin.New(cl)
	defer adm.Close()
	for tries := 0; ; tries++ {
		stable, err := adm.ListOffsets(t.Context(), admin.LastStable, tp)
		require.NoError(t, err)
		end, err := adm.ListOffsets(t.Context(), admin.Latest, tp)
		require.NoError(t, err)
		if stable[0].Offset == end[0].Offset || tries == 200 { // a transaction may be open, so not for ever
			return stable[0].Offset
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// offsetOf is what a group has committed for orders-0, waiting for open transactions; -1 when nothing.
func offsetOf(t *testing.T, cl *client.Client, group string) int64 {
	req := message.NewOffsetFetchRequest()
	req.RequireStable = true
	req.Groups = []message.OffsetFetchRequestGroup{{GroupId: group, MemberEpoch: -1, Topics: []message.OffsetFetchRequestTopics{{Name: "orders", PartitionIndexes: []int32{0}}}}}
	for {
		resp, err := cl.Request(t.Context(), client.Coordinator(client.GroupCoordinator, group).Versions(8, 9), req)
		require.NoError(t, err)
		p := resp.(*message.OffsetFetchResponse).Groups[0].Topics[0].Partitions[0]
		if code := errcode.Code(p.ErrorCode); code != errcode.UnstableOffsetCommit {
			require.Equal(t, errcode.None, code)
			return p.CommittedOffset
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func at(offset int64) map[groupmember.TopicPartition]groupmember.Offset {
	return map[groupmember.TopicPartition]groupmember.Offset{{Topic: "orders"}: groupmember.Offset{At: offset}}
}

// bothKinds runs a test with transactions whose partitions are added and with implicit ones; for a client versions 0 and 1
// are the same.
func bothKinds(t *testing.T, f func(t *testing.T, level int16)) {
	for _, level := range levels[1:] {
		t.Run(fmt.Sprintf("transaction.version %d", level), func(t *testing.T) { f(t, level) })
	}
}

// everyLevel runs a test for each transaction.version. The quick sample is that of bothKinds.
func everyLevel(t *testing.T, f func(t *testing.T, level int16)) {
	for _, level := range wiretest.Effort(t, levels[1:], levels) {
		t.Run(fmt.Sprintf("transaction.version %d", level), func(t *testing.T) { f(t, level) })
	}
}
