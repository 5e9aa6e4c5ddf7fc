package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/wire/message"
)

const outputRepeats = "their output will be repeated"

func (v virtual) withAdmin(use func(*admin.Admin)) {
	cl, err := client.New(client.Cluster(v.k))
	require.NoError(v, err)
	defer cl.Close()
	use(admin.New(cl))
}

// list returns that of the group billing.
func (v virtual) list() *aside.List {
	g, err := v.k.Group(v.Context(), "billing")
	require.NoError(v, err)
	list, err := aside.Parse(g.Offsets[0].Offset, g.Offsets[0].Metadata)
	require.NoError(v, err)
	return list
}

// commitMarked commits a list as Transform would have.
func (v virtual) commitMarked(list *aside.List) {
	list.Transactional = true
	text, _ := list.Text(aside.MaxText)
	v.withAdmin(func(a *admin.Admin) {
		_, err := a.AlterGroupOffsets(v.Context(), "billing",
			map[admin.TopicPartition]admin.NewOffset{{Topic: "orders"}: {Offset: list.Start, Metadata: text}})
		require.NoError(v, err)
	})
}

// becomeStreamsGroup lets a member of Kafka Streams join and leave the group billing.
func (v virtual) becomeStreamsGroup() {
	join, leave := message.NewStreamsGroupHeartbeatRequest(), message.NewStreamsGroupHeartbeatRequest()
	join.GroupId, join.MemberId, join.RebalanceTimeoutMs, join.ProcessId = "billing", "m", 60_000, new("p")
	none := []message.StreamsGroupHeartbeatRequestTaskIds{}
	join.ActiveTasks, join.StandbyTasks, join.WarmupTasks = none, none, none
	join.Topology = &message.StreamsGroupHeartbeatRequestTopology{
		Subtopologies: []message.StreamsGroupHeartbeatRequestSubtopology{{SubtopologyId: "0", SourceTopics: []string{"orders"}}}}
	leave.GroupId, leave.MemberId, leave.MemberEpoch = "billing", "m", -1

	v.withAdmin(func(a *admin.Admin) {
		_, err := a.DescribeGroups(v.Context(), "billing") // so that the client knows the broker
		require.NoError(v, err)
		for _, req := range []*message.StreamsGroupHeartbeatRequest{join, leave} {
			done := make(chan error, 1)
			seam.Issue(a.Client(), 1, seam.Metadata,
				&seam.Call{Key: req.Key(), Append: req.AppendTo, Timeout: time.Minute, Done: func(r seam.Reply) { done <- r.Err }})
			require.NoError(v, <-done)
		}
	})
}

func TestCommandsThatLoseAMarkedListSayThatOutputRepeats(t *testing.T) {
	withWaitingRecords(t, func(t *testing.T, v virtual) {
		lines := []string{"groups delete billing", "groups reset-offsets billing --to-earliest",
			"groups reset-offsets billing --shift-by -1", "groups reset-offsets billing --to-offset 0",
			"groups reset-offsets billing --by-duration 1h", "groups reset-offsets billing --to-datetime 1999-01-01T00:00",
			"groups reset-offsets billing --from-file -"}
		for _, line := range lines {
			require.NotContains(t, v.must("orders,0,0\n", line).errs, "output", "the finished records of Run have none")
		}
		list := v.list()
		v.commitMarked(list)
		for _, line := range lines {
			require.Contains(t, v.must("orders,0,0\n", line).errs, outputRepeats, line)
		}
		require.Contains(t, v.must("", "groups offsets billing").out, "\norders,0,1,v1:1:")
		require.Equal(t, list, v.list())
		require.Contains(t, v.must("", "groups delete billing --yes").errs, outputRepeats)
	})
}

func TestAMarkedListIsShownAndKept(t *testing.T) {
	withWaitingRecords(t, func(t *testing.T, v virtual) {
		unmarked := v.must("", "groups describe billing")
		list := v.list()
		v.commitMarked(list)
		require.Contains(t, unmarked.out, "later records of its key wait too")
		require.Equal(t, unmarked.out, v.must("", "groups describe billing").out)
		require.Contains(t, v.must("", "groups lag -o jsonl").out, `"committed":1,"end":46,"lag":5,`)

		for _, to := range []string{"--to-current", "--from-file -", "--shift-by 1"} {
			require.NotContains(t, v.must("orders,0,1\n", "groups reset-offsets billing --execute "+to).errs, outputRepeats)
		}
		require.Equal(t, list.From(2), v.list())
	})
}

func TestConsumeDoesNotCommitOverAMarkedList(t *testing.T) {
	withWaitingRecords(t, func(t *testing.T, v virtual) {
		list := v.list()
		v.commitMarked(list)
		refused := v.within(time.Minute, "", "consume orders -g billing -n 1")
		require.NotZero(t, refused.code)
		require.Contains(t, refused.errs, outputRepeats)

		require.Equal(t, "bad\n", v.must("", "consume orders -g billing -n 1 -X enable.auto.commit=false").out)
		v.must("", "topics create refunds")
		v.must("one\n", "produce refunds")
		require.Equal(t, "one\n", v.must("", "consume refunds -g billing -n 1 -o start --join").out)
		require.Equal(t, list, v.list())
	})
}

func TestKafkasCommandsSayThatOutputRepeats(t *testing.T) {
	withWaitingRecords(t, func(t *testing.T, v virtual) {
		list := v.list()
		v.must("", "groups delete billing --yes") // only a classic group can become a streams group
		v.commitMarked(list)
		v.becomeStreamsGroup()
		for _, flags := range []string{"--reset-offsets --all-input-topics --to-earliest --execute",
			"--reset-offsets --all-input-topics --to-current --export", "--delete-offsets --input-topic orders",
			"--delete-offsets --all-input-topics", "--delete"} {
			v.commitMarked(list)
			require.Contains(t, v.must("", "kafka-streams-groups --group billing "+flags).errs, outputRepeats, flags)
		}
	})
}

// That is the state after a reset has skipped the last waiting record.
func TestDescribeShowsAMarkedListWithoutWaitingRecords(t *testing.T) {
	withWaitingRecords(t, func(t *testing.T, v virtual) {
		require.NotContains(t, v.must("", "groups describe billing").errs, "a list is in use")
		list := v.list()
		list.Entries, list.Waiting = nil, 0
		v.commitMarked(list)
		require.Contains(t, v.must("", "groups describe billing").errs, "a list is in use")
	})
}
