package interop

import (
	"cmp"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Quotas, logins and access rules lie in the metadata log, groups of all kinds in that of the coordinators. What only Apache Kafka answers
// for has to be there all the same when it comes back.

// roomsOfKafka are the subjects of a survey that are left out by a broker that does not know them.
var roomsOfKafka = map[string]bool{"share groups": true, "streams groups": true}

// fillRooms makes one of each.
func fillRooms(g *txnTalk) {
	user := "ann"
	quotas := g.quiet(1, &message.AlterClientQuotasRequest{Entries: []message.AlterClientQuotasRequestEntryData{{
		Entity: []message.AlterClientQuotasRequestEntityData{{EntityType: "user", EntityName: &user}, {EntityType: "client-id"}},
		Ops:    []message.OpData{{Key: "producer_byte_rate", Value: 1e9}}}}}).(*message.AlterClientQuotasResponse)
	require.Zero(g.t, quotas.Entries[0].ErrorCode, deref(quotas.Entries[0].ErrorMessage))
	logins := g.quiet(0, &message.AlterUserScramCredentialsRequest{Upsertions: []message.ScramCredentialUpsertion{{Name: user, Mechanism: 1,
		Iterations: 4096, Salt: []byte("salt"), SaltedPassword: make([]byte, 32)}}}).(*message.AlterUserScramCredentialsResponse)
	require.Zero(g.t, logins.Results[0].ErrorCode, deref(logins.Results[0].ErrorMessage))
	rules := g.quiet(3, &message.CreateAclsRequest{Creations: []message.AclCreation{{ResourceType: 2, ResourceName: "pla", ResourcePatternType: 4,
		Principal: "User:" + user, Host: "*", Operation: 3, PermissionType: 3}}}).(*message.CreateAclsResponse)
	require.Zero(g.t, rules.Results[0].ErrorCode, deref(rules.Results[0].ErrorMessage))

	member := wire.UUID{1, 2, 3}.String()
	joinShareGroup(g, member)

	streams := message.NewStreamsGroupHeartbeatRequest()
	streams.GroupId, streams.MemberId, streams.ProcessId, streams.RebalanceTimeoutMs = "crown-streams", member, &member, 300_000
	streams.Topology = &message.StreamsGroupHeartbeatRequestTopology{Epoch: 1, Subtopologies: []message.StreamsGroupHeartbeatRequestSubtopology{{
		SubtopologyId: "0", SourceTopics: []string{"plain"}}}}
	streams.ActiveTasks, streams.StandbyTasks, streams.WarmupTasks = []message.StreamsGroupHeartbeatRequestTaskIds{}, []message.StreamsGroupHeartbeatRequestTaskIds{}, []message.StreamsGroupHeartbeatRequestTaskIds{}
	joined := g.quiet(1, streams).(*message.StreamsGroupHeartbeatResponse)
	require.Zero(g.t, joined.ErrorCode, deref(joined.ErrorMessage))
	for _, leave := range []message.Request{
		&message.ShareGroupHeartbeatRequest{GroupId: "crown-share", MemberId: member, MemberEpoch: -1},
		&message.StreamsGroupHeartbeatRequest{GroupId: "crown-streams", MemberId: member, MemberEpoch: -1, RebalanceTimeoutMs: -1},
	} {
		g.quiet(1, leave)
	}
}

// joinShareGroup returns when the member has partitions. Apache Kafka responds to the first heartbeat before it has created
// __share_group_state, but it assigns a partition only once its state is in that topic. So no topic appears after the survey.
func joinShareGroup(g *txnTalk, member string) {
	heartbeat := &message.ShareGroupHeartbeatRequest{GroupId: "crown-share", MemberId: member, SubscribedTopicNames: []string{"plain"}}
	g.until(func() bool {
		resp := g.quiet(1, heartbeat).(*message.ShareGroupHeartbeatResponse)
		if resp.ErrorCode != 0 {
			return false
		}
		heartbeat.MemberEpoch = resp.MemberEpoch
		return resp.Assignment != nil && len(resp.Assignment.TopicPartitions) > 0
	})
}

// rooms notes what a broker says of them, if it does.
func (s surveyor) rooms(apis []message.ApiVersion) {
	for _, r := range []struct {
		subject string
		version int16
		req     message.Request
	}{
		{"quotas", 1, &message.DescribeClientQuotasRequest{Components: []message.ComponentData{}}},
		{"logins", 0, &message.DescribeUserScramCredentialsRequest{}},
		{"rules", 3, &message.DescribeAclsRequest{ResourceTypeFilter: 1, PatternTypeFilter: 1, Operation: 1, PermissionType: 1}},
		{"share groups", 1, &message.ShareGroupDescribeRequest{GroupIds: []string{"crown-share"}}},
		{"streams groups", 1, &message.StreamsGroupDescribeRequest{GroupIds: []string{"crown-streams"}}},
	} {
		if slices.ContainsFunc(apis, func(a message.ApiVersion) bool { return a.ApiKey == int16(r.req.Key()) }) {
			s.message(r.subject, r.version, r.req)
		}
	}
}

// sortTopics puts topics in the order of their names.
func sortTopics(topics []message.MetadataResponseTopic) {
	slices.SortFunc(topics, func(x, y message.MetadataResponseTopic) int { return strings.Compare(deref(x.Name), deref(y.Name)) })
	for _, t := range topics {
		slices.SortFunc(t.Partitions, func(x, y message.MetadataResponsePartition) int {
			return cmp.Compare(x.PartitionIndex, y.PartitionIndex)
		})
	}
}
