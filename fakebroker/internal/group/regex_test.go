package group

import (
	"cmp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRegexMatchesWholeTopicNames(t *testing.T) {
	for pattern, matches := range map[string]bool{
		`\Qplain`: true, `pl.*?`: true, `p|plain`: true, `^plain$`: true, `(?i)PLAIN`: true,
		`plai`: false, `lain`: false, `x*`: false, `\Qpl.in`: false,
	} {
		t.Run(pattern, func(t *testing.T) {
			b := newBench(t, nil)
			join := joinConsumerRequest("g", "a")
			join.SubscribedTopicNames, join.SubscribedTopicRegex = nil, &pattern
			require.Zero(t, b.consumerHeartbeat(join).ErrorCode)
			b.pass(time.Second)
			require.Equal(t, matches, b.m.protocolOf("g").subscribed("plain"))
		})
	}
}

func TestAMemberLosesItsPartitionsWhenItsNewPatternMatchesNothing(t *testing.T) {
	b := newBench(t, nil)
	join := joinConsumerRequest("g", "a")
	join.SubscribedTopicNames, join.SubscribedTopicRegex = nil, new("orders.*")
	epoch := b.consumerHeartbeat(join).MemberEpoch
	b.pass(2 * time.Second)
	r := b.consumerHeartbeat(heartbeatRequest("g", "a", epoch))
	require.Len(t, partitionsOf(r), 6)

	change := heartbeatRequest("g", "a", r.MemberEpoch)
	change.SubscribedTopicRegex = new("returns.*")
	r = b.consumerHeartbeat(change)
	assignment := r.Assignment
	b.pass(2 * time.Second)
	r = b.consumerHeartbeat(heartbeatRequest("g", "a", r.MemberEpoch))
	require.Zero(t, r.ErrorCode)
	assignment = cmp.Or(r.Assignment, assignment)
	require.NotNil(t, assignment, "the member has got no new assignment")
	require.Empty(t, assignment.TopicPartitions)
	require.Equal(t, b.durable("g"), b.replayed().durable("g"))
}
