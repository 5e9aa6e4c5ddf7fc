package interop

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/groupmember"
)

// TestQueuesAndStreamsGoOnWithTheOtherBroker lets ottla and Apache Kafka take turns on one data folder. Each leaves a queue with
// records in every state, and a streams group whose member stays. The other one goes on with both.
func TestQueuesAndStreamsGoOnWithTheOtherBroker(t *testing.T) {
	long(t)
	t.Parallel()
	c := newSharedDir(t)
	c.settings = append(c.settings, "group.streams.max.session.timeout.ms=600000", "group.streams.session.timeout.ms=600000")
	goOn := func() {}
	for turn, who := range []string{"ottla", "kafka", "ottla"} {
		p := c.start(who)
		if goOn(); turn == 2 {
			break
		}
		cl := newClient(t, p.addr)
		newQueue(t, cl, who, who, 1)
		streams := leaveStreams(t, cl, who)
		holder := leaveQueue(t, cl, who)
		p.kill()
		holder.Abandon()
		goOn = func() { finishQueue(t, cl, who); streams() }
	}
}

func joinQueue(t testing.TB, cl *client.Client, topic, group string) *consumer.Consumer {
	c, err := consumer.New(cl, consumer.ShareGroup(group), consumer.Topics(topic))
	require.NoError(t, err)
	return c
}

// deliver takes n deliveries and waits until the answers are confirmed. It returns them as VALUE/COUNT.
func deliver(t testing.TB, c *consumer.Consumer, n int, answer func(consumer.Delivery)) (got []string) {
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	for d, err := range c.Deliveries(ctx) {
		require.NoError(t, err, "after %v", got)
		answer(d)
		if got = append(got, fmt.Sprintf("%s/%d", d.Value, d.Count)); len(got) == n {
			break
		}
	}
	require.NoError(t, c.Confirm(ctx))
	return got
}

func leaveQueue(t *testing.T, cl *client.Client, name string) *consumer.Consumer {
	sendBatch(t, cl, name, "accepted", "held", "released", "rejected", "accepted")
	c := joinQueue(t, cl, name, name)
	deliver(t, c, 7, func(d consumer.Delivery) {
		switch value := string(d.Value); {
		case value == "accepted":
			d.Accept()
		case value == "rejected":
			d.Reject()
		case value == "held":
			d.Renew()
		case d.Count < 3:
			d.Release()
		}
	})
	return c
}

// finishQueue wants the records that were in hand. A delivery without an answer is not stored, so it does not count.
func finishQueue(t *testing.T, cl *client.Client, name string) {
	awaitLag(t, cl, name, 2)
	rows, err := admin.New(cl).ListShareGroupOffsets(t.Context(), name)
	require.NoError(t, err)
	require.EqualValues(t, 1, rows[0].Start)
	c := joinQueue(t, cl, name, name)
	require.ElementsMatch(t, []string{"held/1", "released/3"}, deliver(t, c, 2, consumer.Delivery.Accept))
	awaitLag(t, cl, name, 0)
	require.NoError(t, c.Close())
}

// leaveStreams makes a member with a task. goOn wants that it still has the task, and hands it over.
func leaveStreams(t *testing.T, cl *client.Client, topic string) (goOn func()) {
	join := func() (m *groupmember.StreamsMember, task *groupmember.Task) {
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		defer cancel()
		m, err := groupmember.JoinStreams(ctx, cl, groupmember.Streams{Topology: []groupmember.Subtopology{{ID: "0", Sources: []string{topic},
			Changelogs: []groupmember.InternalTopic{{Name: topic + "-changelog"}}}}}, groupmember.Group(topic+"-app"), groupmember.SessionTimeout(10*time.Minute))
		require.NoError(t, err)
		for task, err = range m.Tasks(ctx) {
			break
		}
		require.NoError(t, err)
		return m, task
	}
	m, task := join()
	require.NoError(t, task.Commit(t.Context(), map[string]groupmember.Offset{topic: {At: 1}}))
	before, err := admin.New(cl).Lag(t.Context(), topic+"-app")
	require.NoError(t, err)
	return func() {
		after, err := admin.New(cl).Lag(t.Context(), topic+"-app")
		require.NoError(t, err)
		require.Equal(t, before[0].Group, after[0].Group)
		require.EqualValues(t, 1, after[0].Partitions[0].Committed)
		require.NoError(t, task.Commit(t.Context(), map[string]groupmember.Offset{topic: {At: 2}}))
		require.NoError(t, m.Close())
		m, _ = join()
		require.NoError(t, m.Close())
	}
}
