package fakebroker_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
)

func TestCausesAreThoseOfTheCoordinator(t *testing.T) {
	for public, internal := range map[fakebroker.GroupCause]group.Cause{
		fakebroker.CauseMemberJoined:         group.MemberJoined,
		fakebroker.CauseMemberLeft:           group.MemberLeft,
		fakebroker.CauseMemberRejoined:       group.MemberRejoined,
		fakebroker.CauseMemberReplaced:       group.StaticMemberReplaced,
		fakebroker.CauseSessionTimeout:       group.SessionTimeout,
		fakebroker.CausePollIntervalExceeded: group.PollIntervalExceeded,
		fakebroker.CauseRebalanceTimeout:     group.RebalanceTimeout,
		fakebroker.CauseSyncTimeout:          group.SyncTimeout,
		fakebroker.CauseSubscriptionChanged:  group.SubscriptionChanged,
		fakebroker.CausePartitionsChanged:    group.PartitionsChanged,
		fakebroker.CauseMemberFenced:         group.MemberFenced,
		fakebroker.CauseForced:               group.Forced,
		fakebroker.CauseWriteFailed:          group.WriteFailed,
		fakebroker.CauseBalanced:             group.Balanced,
		fakebroker.CauseConverted:            group.Converted,
	} {
		require.EqualValues(t, internal, public)
	}
}
