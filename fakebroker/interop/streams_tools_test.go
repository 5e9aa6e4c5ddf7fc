package interop

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/message"
)

const streamsCommand = "org.apache.kafka.tools.streams.StreamsGroupCommand"

// streamsSteps is what the tools are asked about streams groups, in this order: cg-words, with two members, and cg-gone, whose
// member has left.
var streamsSteps = []struct{ name, class, args string }{
	{"list", streamsCommand, "--list"},
	{"list states", streamsCommand, "--list --state"},
	{"list stable ones", streamsCommand, "--list --state Stable"},
	{"list empty ones", streamsCommand, "--list --state empty"},
	{"list a state that is none", streamsCommand, "--list --state nonsense"},
	{"groups", groupsCommand, "--list"},
	{"streams groups", groupsCommand, "--list --streams"},
	{"describe", streamsCommand, "--describe --group cg-words"},
	{"describe more", streamsCommand, "--describe --group cg-words --offsets --verbose"},
	{"describe the members", streamsCommand, "--describe --group cg-words --members"},
	{"describe the members more", streamsCommand, "--describe --group cg-words --members --verbose"},
	{"describe the state", streamsCommand, "--describe --group cg-words --state"},
	{"describe the state more", streamsCommand, "--describe --group cg-words --state --verbose"},
	{"describe the topology", streamsCommand, "--describe --group cg-words --topology"},
	{"describe a topology that nobody has told", streamsCommand, "--describe --group cg-gone --topology"},
	{"describe an empty one", streamsCommand, "--describe --group cg-gone"},
	{"describe the members of an empty one", streamsCommand, "--describe --group cg-gone --members"},
	{"describe the state of an empty one", streamsCommand, "--describe --group cg-gone --state"},
	{"describe a missing one", streamsCommand, "--describe --group cg-missing"},
	{"reset, not yet", streamsCommand, "--reset-offsets --group cg-gone --all-input-topics --to-earliest --dry-run"},
	{"reset", streamsCommand, "--reset-offsets --group cg-gone --input-topic cg-lines --to-latest --execute"},
	{"reset with members", streamsCommand, "--reset-offsets --group cg-words --all-input-topics --to-earliest --execute"},
	{"forget offsets", streamsCommand, "--delete-offsets --group cg-gone --input-topic cg-lines:0"},
	{"delete with members", streamsCommand, "--delete --group cg-words"},
	{"delete a missing one", streamsCommand, "--delete --group cg-missing"},
	{"delete", streamsCommand, "--delete --group cg-gone --delete-all-internal-topics"},
	{"what is left", streamsCommand, "--list --state"},
}

// TestStreamsAndShareToolsSeeNoDifference asks Apache Kafka's tools the same about the groups of Apache Kafka and of ottla. A third
// broker is for ottla's commands with the same names.
func TestStreamsAndShareToolsSeeNoDifference(t *testing.T) {
	long(t)
	t.Parallel()
	plugin := "group.streams.topology.description.plugin.class=org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin"
	long, longest := "group.streams.session.timeout.ms=600000", "group.streams.max.session.timeout.ms=600000" // members are silent while a tool runs
	addrs := []string{startSmallKafka(t, nil, []string{plugin, long, longest, "share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1"}).addr,
		startGroups(t, "--data", t.TempDir(), "--config", plugin, "--config", longest, "--config", long).addr,
		startGroups(t, "--config", plugin, "--config", longest, "--config", long).addr}
	runners := []*tools{startTools(t), startTools(t)}
	var alive []func()
	for _, addr := range addrs {
		sharesForTools(t, addr)
		alive = append(alive, streamsForTools(t, addr))
	}
	for _, s := range slices.Concat(streamsSteps, shareSteps) {
		t.Run(s.name, func(t *testing.T) {
			for _, beat := range alive {
				beat()
			}
			args := func(i int) []string {
				return append([]string{"--bootstrap-server", addrs[i]}, strings.Fields(s.args)...)
			}
			theirs, ours := askBoth(t, func(i int) (result, error) {
				r, err := runners[i].run(s.class, args(i)...)
				r.stdout = measured.ReplaceAllString(r.stdout, "")
				return r, err
			})
			if name := ottlaNames[s.class]; name != "" {
				defer sameAsTool(t, theirs, name, args(2))
			}
			t.Logf("exit %d: %s %s", theirs.code, normalGroups(theirs.stdout), normalGroups(theirs.stderr))
			require.Equal(t, trimmedLines(theirs.stdout), trimmedLines(ours.stdout), "stdout\nstderr with Apache Kafka: %s\nstderr with ottla: %s", theirs.stderr, ours.stderr)
			require.Equal(t, trimmedLines(theirs.stderr), trimmedLines(ours.stderr), "stderr")
			require.Equal(t, theirs.code, ours.code, "exit code")
		})
	}
}

// trimmedLines leaves out the order of members, which is a hash map's, and the spaces at the ends of lines.
func trimmedLines(s string) string {
	var lines []string
	for line := range strings.Lines(normalGroups(s)) {
		lines = append(lines, strings.TrimSpace(line))
	}
	return sortedLines(strings.Join(lines, "\n"))
}

// streamsForTools makes what streamsSteps are about, and returns what keeps its members alive.
func streamsForTools(t testing.TB, addr string) (beat func()) {
	cl := newClient(t, addr)
	createTopic(t, cl, admin.NewTopic{Name: "cg-lines", Partitions: 2, Replicas: 1})
	p, err := producer.New(cl)
	require.NoError(t, err)
	for i := range 10 {
		_, err := p.Send(t.Context(), producer.Record{Topic: "cg-lines", Value: []byte("a b")}.To(int32(i%2)))
		require.NoError(t, err)
	}
	require.NoError(t, p.Shutdown(t.Context()))
	g := newGroupTalk(t, addr)
	awaitCoordinator(t, g.conversation)
	epochs := map[string]int32{}
	one := func(group, member string) {
		req := message.NewStreamsGroupHeartbeatRequest()
		req.GroupId, req.MemberId, req.MemberEpoch = group, member, epochs[group+member]
		req.ActiveTasks, req.StandbyTasks, req.WarmupTasks = []message.StreamsGroupHeartbeatRequestTaskIds{}, []message.StreamsGroupHeartbeatRequestTaskIds{}, []message.StreamsGroupHeartbeatRequestTaskIds{}
		if req.MemberEpoch == 0 {
			req.RebalanceTimeoutMs, req.ProcessId, req.Topology = 60_000, new("process-"+member), wordTopology(group)
		}
		resp := g.exchange(1, req).(*message.StreamsGroupHeartbeatResponse)
		require.Zero(t, resp.ErrorCode, "%+v", resp)
		epochs[group+member] = resp.MemberEpoch
	}
	beat = func() {
		one("cg-words", "AAAAAAAAAAAAAAAAAAAAAQ")
		one("cg-words", "AAAAAAAAAAAAAAAAAAAAAg")
	}
	a := admin.New(cl)
	stable := func(group string, more func()) {
		eventually(t, group+" is stable", func() bool {
			more()
			groups, err := a.ListGroups(t.Context(), admin.GroupFilter{Types: []admin.GroupType{admin.StreamsGroup}, States: []admin.GroupState{admin.GroupStable}})
			for _, found := range groups {
				if found.ID == group {
					return err == nil
				}
			}
			time.Sleep(50 * time.Millisecond)
			return false
		})
	}
	stable("cg-gone", func() { one("cg-gone", "AAAAAAAAAAAAAAAAAAAAAw") })
	leave := message.NewStreamsGroupHeartbeatRequest()
	leave.GroupId, leave.MemberId, leave.MemberEpoch = "cg-gone", "AAAAAAAAAAAAAAAAAAAAAw", -1
	require.Zero(t, g.exchange(1, leave).(*message.StreamsGroupHeartbeatResponse).ErrorCode)
	_, err = a.AlterGroupOffsets(t.Context(), "cg-gone", map[admin.TopicPartition]admin.NewOffset{{Topic: "cg-lines", Partition: 0}: {Offset: 2}, {Topic: "cg-lines", Partition: 1}: {Offset: 3}})
	require.NoError(t, err)
	// If the coordinator created this topic, the group's epoch would depend on which heartbeat sees it first.
	createTopic(t, cl, admin.NewTopic{Name: "cg-words-store-changelog", Partitions: 2, Replicas: 1})
	one("cg-words", "AAAAAAAAAAAAAAAAAAAAAQ")
	stable("cg-words", beat)
	told := message.NewStreamsGroupTopologyDescriptionUpdateRequest()
	told.GroupId, told.MemberId = "cg-words", "AAAAAAAAAAAAAAAAAAAAAQ"
	told.TopologyDescription.Subtopologies = []message.StreamsGroupTopologyDescriptionUpdateRequestTopologyDescriptionSubtopology{{SubtopologyId: "0",
		Nodes: []message.StreamsGroupTopologyDescriptionUpdateRequestTopologyDescriptionNode{
			{Name: "source", NodeType: 1, SourceTopics: []string{"cg-lines"}, Successors: []string{"count"}},
			{Name: "count", NodeType: 2, Stores: []string{"store"}, Successors: []string{"sink"}},
			{Name: "sink", NodeType: 3, SinkTopic: new("out")}}}}
	require.Zero(t, g.exchange(0, told).(*message.StreamsGroupTopologyDescriptionUpdateResponse).ErrorCode)
	commit := message.NewOffsetCommitRequest()
	commit.GroupId, commit.MemberId, commit.GenerationIdOrMemberEpoch = "cg-words", "AAAAAAAAAAAAAAAAAAAAAQ", epochs["cg-wordsAAAAAAAAAAAAAAAAAAAAAQ"]
	commit.Topics = []message.OffsetCommitRequestTopic{{Name: "cg-lines", Partitions: []message.OffsetCommitRequestPartition{{CommittedOffset: 4, CommittedLeaderEpoch: -1}}}}
	require.Zero(t, g.exchange(9, commit).(*message.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
	return beat
}

// wordTopology is a topology with one store.
func wordTopology(group string) *message.StreamsGroupHeartbeatRequestTopology {
	return &message.StreamsGroupHeartbeatRequestTopology{Subtopologies: []message.StreamsGroupHeartbeatRequestSubtopology{{SubtopologyId: "0", SourceTopics: []string{"cg-lines"},
		StateChangelogTopics: []message.StreamsGroupHeartbeatRequestTopicInfo{{Name: group + "-store-changelog"}}}}}
}
