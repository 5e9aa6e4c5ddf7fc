package interop

import (
	"regexp"
	"testing"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// ledByTheFirst is a topic with three replicas whose partitions are all led by broker 1. A conversation has one connection.
func ledByTheFirst(name string, partitions int32) message.CreatableTopic {
	topic := message.CreatableTopic{Name: name, NumPartitions: -1, ReplicationFactor: -1}
	for p := range partitions {
		topic.Assignments = append(topic.Assignments, message.CreatableReplicaAssignment{PartitionIndex: p, BrokerIds: []int32{1, 2, 3}})
	}
	return topic
}

// TestClusterConformance tells the three conformance suites to three nodes of each make. All topics have three replicas, those of the
// coordinators, too.
func TestClusterConformance(t *testing.T) {
	kafka, ottla := startTrio(t, byKafka, steadyNodes...).addr(1), startTrio(t, byOttla, steadyNodes...).addr(1)
	for _, addr := range []string{kafka, ottla} {
		c := newConversation(t, addr)
		c.keeps = true
		c.create("__consumer_offsets", 4, "cleanup.policy", "compact")
		c.create("__transaction_state", 4, "cleanup.policy", "compact")
	}
	t.Run("records", func(t *testing.T) { conform(t, kafka, ottla) })
	t.Run("groups", func(t *testing.T) { conformInGroups(t, kafka, ottla) })
	t.Run("transactions", func(t *testing.T) { converse(t, transactionScenarios, kafka, ottla) })
}

var (
	controllerIDs = regexp.MustCompile(`("controllerId":|Local controller )[1-3]`)
	leaderIDs     = regexp.MustCompile(`("leaderId":)[1-3]`)
)

// withoutElections takes out of an answer which node has won the election, and which broker is named as the controller by chance.
func withoutElections(k wire.Key, answer string) string {
	if k == wire.KeyDescribeQuorum {
		answer = leaderIDs.ReplaceAllString(answer, "${1}0")
	}
	return controllerIDs.ReplaceAllString(answer, "${1}0")
}

// awaitReplicas comes before a request that looks at groups. Apache Kafka answers JoinGroup before the new group is replicated, and shows only
// what is. The deletion of absent groups waits for all earlier writes; these four names meet all partitions.
func (c *conversation) awaitReplicas(k wire.Key) {
	if k == wire.KeyDescribeGroups || k == wire.KeyListGroups || k == wire.KeyConsumerGroupDescribe {
		c.quiet(2, &message.DeleteGroupsRequest{GroupsNames: []string{"cf-none-0", "cf-none-1", "cf-none-2", "cf-none-3"}})
	}
}

// shortestTimeout is the lowest transaction.timeout.ms that a scenario can use. Apache Kafka waits no longer than that for the replicas of
// the coordinator's record, so with three nodes 1 ms is a race.
func shortestTimeout() int32 {
	if *clusterStage {
		return 3000
	}
	return 1
}
