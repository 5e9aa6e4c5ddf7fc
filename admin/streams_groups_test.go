package admin_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// streamsHeartbeat sends one heartbeat of a member of a streams group.
func streamsHeartbeat(t *testing.T, a *admin.Admin, req *message.StreamsGroupHeartbeatRequest) *message.StreamsGroupHeartbeatResponse {
	t.Helper()
	done := make(chan seam.Reply, 1)
	seam.Issue(a.Client(), 1, seam.Metadata, &seam.Call{Key: req.Key(), Append: req.AppendTo, Timeout: time.Minute, Done: func(r seam.Reply) { done <- r }})
	reply := <-done
	require.NoError(t, reply.Err)
	resp := message.NewStreamsGroupHeartbeatResponse()
	require.NoError(t, resp.ReadFrom(wire.NewReader(reply.Body), reply.Version))
	require.Zero(t, resp.ErrorCode, errcode.Code(resp.ErrorCode).Name())
	return resp
}

// A streams group is administered as other groups are; its tasks stand for the partitions that they read.
func TestStreamsGroupsAreAdministered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 2), fakebroker.Config("group.streams.initial.rebalance.delay.ms", "0"))
		a := adminOf(t, k)
		produce(t, k, "orders", 1, time.Now(), time.Now())
		_, err := a.AlterGroupOffsets(t.Context(), "words", offsets("orders", 0)) // has the coordinators' topic made
		require.NoError(t, err)
		req := message.NewStreamsGroupHeartbeatRequest()
		req.GroupId, req.MemberId, req.RebalanceTimeoutMs, req.ProcessId = "words", "m", 60_000, new("p")
		req.UserEndpoint = &message.StreamsGroupHeartbeatRequestEndpoint{Host: "app", Port: 80}
		req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []message.StreamsGroupHeartbeatRequestTaskIds{}, []message.StreamsGroupHeartbeatRequestTaskIds{}, []message.StreamsGroupHeartbeatRequestTaskIds{}
		req.Topology = &message.StreamsGroupHeartbeatRequestTopology{Subtopologies: []message.StreamsGroupHeartbeatRequestSubtopology{{SubtopologyId: "0",
			SourceTopics: []string{"orders"}, StateChangelogTopics: []message.StreamsGroupHeartbeatRequestTopicInfo{{Name: "words-log"}}}}}
		epoch := streamsHeartbeat(t, a, req).MemberEpoch
		time.Sleep(5 * time.Second) // the changelog is made
		heartbeat := message.NewStreamsGroupHeartbeatRequest()
		heartbeat.GroupId, heartbeat.MemberId, heartbeat.MemberEpoch = "words", "m", epoch
		streamsHeartbeat(t, a, heartbeat)

		rows, err := a.DescribeGroups(t.Context(), "words")
		require.NoError(t, err)
		all := []admin.TopicPartition{tp("orders", 0), tp("orders", 1)}
		require.Equal(t, admin.StreamsGroup, rows[0].Type)
		require.Equal(t, admin.GroupStable, rows[0].State)
		require.Equal(t, "sticky", rows[0].Assignor)
		require.Equal(t, []admin.Subtopology{{ID: "0", Sources: []string{"orders"}, Sinks: []string{}, Changelogs: []string{"words-log"}}}, rows[0].Topology)
		m := rows[0].Members[0]
		require.Equal(t, all, m.Assigned)
		require.Equal(t, all, m.Target)
		tasks := []admin.Task{{Subtopology: "0", Partition: 0}, {Subtopology: "0", Partition: 1}}
		require.Equal(t, &admin.StreamsMember{Process: "p", Endpoint: "app:80", Active: tasks, TargetActive: tasks}, m.Streams)
		lag, err := a.Lag(t.Context(), "words")
		require.NoError(t, err)
		require.Equal(t, "m", lag[0].Partitions[1].Member.ID)
		_, err = a.DescribeGroups(t.Context(), "nobody")
		require.ErrorIs(t, err, errcode.GroupIdNotFound)
	})
}
