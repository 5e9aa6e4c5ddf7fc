package group

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
)

func TestNewTargetIsWrittenOverOneWithATopicWithoutPartitions(t *testing.T) {
	b := newBench(t, nil)
	require.NoError(t, b.m.Replay(0, &logrecord.ConsumerGroupMemberMetadataKey{GroupId: "g", MemberId: "a"},
		&logrecord.ConsumerGroupMemberMetadataValue{SubscribedTopicNames: []string{"plain"}}))
	otherTopic := []logrecord.ConsumerGroupTargetAssignmentMemberValueTopicPartition{{TopicId: wire.UUID{0: 0xee}}}
	require.NoError(t, b.m.Replay(1, &logrecord.ConsumerGroupTargetAssignmentMemberKey{GroupId: "g", MemberId: "a"},
		&logrecord.ConsumerGroupTargetAssignmentMemberValue{TopicPartitions: otherTopic}))

	c := b.m.protocolOf("g").(*consumerGroup)
	b.run(func(out *coordinator.Result) {
		ch := c.newChange()
		ch.bump(out)
		ch.assign(b.now, out)
	})
	require.Equal(t, []int32{0}, c.target["a"][b.m.env.Image.Topic("plain").ID])
}

func TestSessionsOfALoadedShareGroupExpireInOrderOfMemberIDs(t *testing.T) {
	b := newBench(t, nil)
	for i := range 30 {
		key := &logrecord.ShareGroupMemberMetadataKey{GroupId: "g", MemberId: fmt.Sprint("m", i)}
		require.NoError(t, b.m.Replay(int64(i), key, &logrecord.ShareGroupMemberMetadataValue{}))
	}
	b.run(func(out *coordinator.Result) { b.m.Loaded(b.now, out) })

	var expired []string
	for range 30 {
		key, due := b.m.timers.pop(b.now.Add(time.Minute))
		require.True(t, due)
		expired = append(expired, key.member)
	}
	require.True(t, slices.IsSorted(expired), "%v", expired)
}
