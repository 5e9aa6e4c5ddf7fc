//go:build explore

package crowd

import (
	"time"

	"github.com/ottla-kafka/ottla/admin"
)

func startAdmin(l *life) []subject {
	cl, own := l.client()
	a := admin.New(cl)
	l.atEnd(a.Close)
	makes(l, func() admin.Where {
		return oneOf(admin.Earliest, admin.Latest, admin.At(time.Now()), admin.AtOffset(1), admin.ShiftBy(-1))
	})
	makes(l, admin.DryRun)
	makes(l, func() admin.Voter { return admin.Voter{ID: absentBroker, Addr: l.k.Addrs()[0]} })
	return []subject{own, adminCalls.on(a)}
}

// absentBroker is for the calls that would take the cluster's only broker away from later lives.
const absentBroker = 9

var adminCalls = table[*admin.Admin]{
	plain: `APIVersions AbortTransaction AddVoter AlterConfigs AlterGroupOffsets AlterQuotas AlterReplicaLogDirs
		AlterShareGroupOffsets AwaitTopic CancelReassignments Client CreateACLs CreatePartitions CreateToken
		CreateTopics DeleteACLs DeleteClientMetrics DeleteGroupOffsets DeleteGroups DeleteRecords
		DeleteShareGroupOffsets DeleteTopics DeleteUsers DescribeACLs DescribeClientMetrics DescribeCluster
		DescribeConfigs DescribeFeatures DescribeGroups DescribeLogDirs DescribeProducers DescribeProducersOn
		DescribeQuorum DescribeQuotas DescribeTokens DescribeTopics DescribeTransactions DescribeUsers
		ElectLeaders EnsureTopics ExpireToken FenceProducers FindOpenTransaction ForceTerminateTransaction
		HangingTransactions Lag ListConfigResources ListGroupOffsets ListGroupOffsetsNow ListGroups ListOffsets
		ListReassignments ListShareGroupOffsets ListTopics ListTransactions PlanReset Reassign RemoveAllMembers
		RemoveMembers RemoveVoter RenewToken ResetGroupOffsets SetClientMetrics SetPassword UpdateFeatures
		SkipOffline ValidateConfigs ValidateFeatures ValidatePartitions ValidateTopics`,
	closers: "Close",
	calls: map[string]func(*life, *admin.Admin) error{
		"UnregisterBroker": func(l *life, a *admin.Admin) error { return a.UnregisterBroker(l.ctx(), absentBroker) },
	},
}
