package admin_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A group without a response does not use up the time of the others, and gets the whole time itself.
func TestLagBesideAGroupThatIsNotAnswered(t *testing.T) {
	for _, outage := range []time.Duration{time.Minute, 2 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
			a := adminOf(t, k, slowRetries)
			produce(t, k, "orders", 0, time.Now())
			for _, group := range []string{"bad", "good"} {
				_, err := a.AlterGroupOffsets(t.Context(), group, map[admin.TopicPartition]admin.NewOffset{tp("orders", 0): {}})
				require.NoError(t, err)
			}
			defer time.AfterFunc(outage, k.Inject(fault.On(wire.KeyOffsetFetch).Group("bad").Error(errcode.CoordinatorLoadInProgress)).Remove).Stop()
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			rows, err := a.Lag(ctx, "bad", "good")
			require.EqualValues(t, 1, rows[1].Total(), err)
			if outage == time.Minute {
				require.ErrorIs(t, rows[0].Err, errcode.CoordinatorLoadInProgress)
			} else {
				require.NoError(t, err)
				require.EqualValues(t, 1, rows[0].Total())
			}
		})
	}
}

func TestLagBesideManyGroupsThatAreNotAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		a := adminOf(t, k, slowRetries)
		produce(t, k, "orders", 0, time.Now())
		var groups []string
		for i := range 30 {
			groups = append(groups, fmt.Sprint("group-", i))
			_, err := a.AlterGroupOffsets(t.Context(), groups[i], map[admin.TopicPartition]admin.NewOffset{tp("orders", 0): {}})
			require.NoError(t, err)
		}
		for _, group := range groups[:29] {
			k.Inject(fault.On(wire.KeyOffsetFetch).Group(group).Error(errcode.CoordinatorLoadInProgress))
		}
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		rows, err := a.Lag(ctx, groups...)
		require.EqualValues(t, 1, rows[29].Total(), err)
	})
}

// A broker stores a member's assignment unchecked. A malformed one is not retried.
func TestABrokenAssignmentIsReportedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := kafka21(t, coordinated(func(r *wiretest.Request) message.Response {
			if _, ok := r.Body.(*message.DescribeGroupsRequest); !ok {
				return noOffsets(r)
			}
			return &message.DescribeGroupsResponse{Groups: []message.DescribeGroupsResponseDescribedGroup{{GroupId: "g", GroupState: "Stable", ProtocolType: "consumer",
				AuthorizedOperations: math.MinInt32, Members: []message.DescribedGroupMember{{MemberId: "m", MemberAssignment: []byte{0, 3, 1}}}}}}
		}, func(string) int32 { return 1 }))
		began := time.Now()
		_, err := adminOf(t, p).Lag(t.Context(), "g")
		require.ErrorIs(t, err, client.ErrProtocol)
		require.ErrorContains(t, err, "member m")
		require.Zero(t, time.Since(began))
	})
}

// noOffsets serves OffsetFetch for a group that has committed nothing.
func noOffsets(r *wiretest.Request) message.Response {
	if r.Key == wire.KeyOffsetFetch {
		return message.NewOffsetFetchResponse()
	}
	return nil
}

// The fault refuses each request that names the group, also a batch with other groups.
func TestLagKeepsAnErrorWithItsGroup(t *testing.T) {
	for _, release := range []string{"2.8", "4.4"} {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Profile(release), fakebroker.Topic("orders", 1))
			a := adminOf(t, k)
			produce(t, k, "orders", 0, time.Now(), time.Now())
			for at, group := range []string{"behind", "ahead", "secret"} {
				to := map[admin.TopicPartition]admin.NewOffset{tp("orders", 0): {Offset: int64(at)}}
				_, err := a.AlterGroupOffsets(t.Context(), group, to)
				require.NoError(t, err)
			}
			k.Inject(fault.On(wire.KeyOffsetFetch).Group("secret").Error(errcode.GroupAuthorizationFailed))
			rows, _ := a.Lag(t.Context(), "behind", "secret", "missing", "ahead")
			require.NoError(t, errors.Join(rows[0].Err, rows[3].Err), release)
			require.Equal(t, []int64{2, 1}, []int64{rows[0].Total(), rows[3].Total()}, release)
			require.ErrorIs(t, rows[1].Err, errcode.GroupAuthorizationFailed, release)
			require.Equal(t, admin.GroupEmpty, rows[1].Group.State, "the group is still described")
			require.ErrorIs(t, rows[2].Err, errcode.GroupIdNotFound, release)
			require.Equal(t, "missing", rows[2].Group.ID)
		})
	}
}
