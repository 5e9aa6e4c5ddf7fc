package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// describeShareGroups is the describer of share groups (KIP-932).
func (a *Admin) describeShareGroups(ctx context.Context, broker int32, ids []string) map[string]Group {
	resp, err := once[*message.ShareGroupDescribeResponse](ctx, a, broker, 1, &message.ShareGroupDescribeRequest{GroupIds: ids})
	if err != nil {
		return withoutOtherTypes(failedGroups(ids, err))
	}
	groups := make(map[string]Group, len(ids))
	for _, g := range resp.Groups {
		row := shareGroup(g)
		row.Err = rowError("describe group", g.GroupId, g.ErrorCode, g.ErrorMessage)
		groups[g.GroupId] = row
	}
	return withoutOtherTypes(groups)
}

func shareGroup(g message.ShareGroupDescribeResponseDescribedGroup) Group {
	row := Group{Type: ShareGroup, ProtocolType: "share", State: GroupState(g.GroupState),
		Assignor: g.AssignorName, Epoch: g.GroupEpoch, TargetEpoch: g.AssignmentEpoch}
	for _, m := range g.Members {
		member := GroupMember{ID: m.MemberId, ClientID: m.ClientId, Host: m.ClientHost,
			Rack: text(m.RackId), Topics: m.SubscribedTopicNames, Epoch: m.MemberEpoch}
		for _, t := range m.Assignment.TopicPartitions {
			for _, p := range t.Partitions {
				member.Assigned = append(member.Assigned, TopicPartition{Topic: t.TopicName, Partition: p})
			}
		}
		slices.SortFunc(member.Assigned, TopicPartition.Compare)
		row.Members = append(row.Members, member)
	}
	return row
}

// The configs of a share group's dead-letter queue: one of the group, one of the topic, and two of the broker.
const (
	deadLetterTopic      = "errors.deadletterqueue.topic.name"
	deadLetterPermission = "errors.deadletterqueue.group.enable"
	deadLetterPrefix     = "errors.deadletterqueue.topic.name.prefix"
	deadLetterCreation   = "errors.deadletterqueue.auto.create.topics.enable"
)

// checkDeadLetterTopic says why brokers would not write dead letters to a topic. They accept any name, and drop the
// records later. The result is empty if nothing is wrong or the check fails.
func (a *Admin) checkDeadLetterTopic(ctx context.Context, topic string) string {
	cluster, err := a.DescribeCluster(ctx)
	if err != nil || len(cluster.Brokers) == 0 {
		return ""
	}
	rows, _ := a.DescribeConfigs(ctx, BrokerConfigs(cluster.Brokers[0].ID), TopicConfigs(topic)) // errors are in the rows
	prefix, _ := rows[0].Get(deadLetterPrefix)
	creates, _ := rows[0].Get(deadLetterCreation)
	permits, _ := rows[1].Get(deadLetterPermission)
	switch level, _, known := a.cl.Feature("share.version"); {
	case known && level < 2:
		return fmt.Sprintf("dead letters need share.version 2, and the cluster has %d", level)
	case !strings.HasPrefix(topic, prefix):
		return fmt.Sprintf("topic %s does not begin with %q (%s): choose another %s", topic, prefix, deadLetterPrefix, deadLetterTopic)
	case errors.Is(rows[1].Err, errcode.UnknownTopicOrPartition) && creates == "false":
		return fmt.Sprintf("topic %s does not exist: create it with %s=true", topic, deadLetterPermission)
	case permits == "false":
		return fmt.Sprintf("topic %s does not permit dead letters: set its config %s=true", topic, deadLetterPermission)
	}
	return ""
}
