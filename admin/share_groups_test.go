package admin_test

import (
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestShareGroupsAreManagedLikeOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, adm, end := jobs()
		defer end()
		m, err := groupmember.JoinShare(ctx, adm.Client(), groupmember.Group("workers"), groupmember.Topics("jobs"))
		require.NoError(t, err)
		lag, err := adm.Lag(ctx, "workers")
		require.NoError(t, err)
		require.Equal(t, "Share [jobs-0] [jobs-0@1 of 3, lag 2]\n", fmt.Sprintln(lag[0].Group.Type, lag[0].Group.Members[0].Assigned, lag[0].Partitions))
		_, err = adm.ResetGroupOffsets(ctx, "workers", admin.Earliest)
		require.ErrorIs(t, err, errcode.NonEmptyGroup)
		_, err = adm.DeleteShareGroupOffsets(ctx, "workers", "jobs")
		require.ErrorIs(t, err, errcode.NonEmptyGroup)

		require.NoError(t, m.Close())
		_, err = adm.ResetGroupOffsets(ctx, "workers", admin.ShiftBy(1))
		require.NoError(t, err)
		rows, err := adm.ListShareGroupOffsets(ctx, "workers", tp("jobs", 0), tp("jobs", 7))
		require.NoError(t, err)
		require.Equal(t, "[jobs-0@2, lag 1 jobs-7@-, lag -]", fmt.Sprint(rows))
		altered, err := adm.AlterShareGroupOffsets(ctx, "workers", map[admin.TopicPartition]int64{tp("jobs", 0): 0, tp("jobs", 7): 0})
		require.ErrorIs(t, err, errcode.UnknownTopicOrPartition)
		require.NoError(t, altered[0].Err)
	})
}

func TestABadDeadLetterTopicIsAWarning(t *testing.T) {
	var log wiretest.Log
	ctx, adm, end := jobs(client.Logger(log.Logger(slog.LevelWarn)))
	defer end()
	_, err := adm.CreateTopics(ctx, admin.NewTopic{Name: "dlq.closed", Partitions: 1, Replicas: 1},
		admin.NewTopic{Name: "dlq.open", Partitions: 1, Replicas: 1, Configs: map[string]string{"errors.deadletterqueue.group.enable": "true"}})
	require.NoError(t, err)
	for topic, want := range map[string]string{"jobs": "does not begin with.*dlq.*topic.name.prefix", "dlq.closed": "does not permit.*group.enable=true", "dlq.none": "does not exist", "dlq.open": "^$"} {
		log.Reset()
		_, err := adm.AlterConfigs(ctx, admin.ConfigChange{Resource: admin.GroupConfigs("workers"), Name: "errors.deadletterqueue.topic.name", Value: topic})
		require.NoError(t, err)
		require.Regexp(t, want, log.String())
	}
}
