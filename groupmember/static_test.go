package groupmember_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
)

// The member that revokes starts the second rebalance of KIP-429. If it is killed before that, its next process gets
// the stored assignment, and has nothing to revoke.
func TestAStaticMemberIsKilledWhileItRevokes(t *testing.T) {
	cooperative := groupmember.Assignors(groupmember.CooperativeSticky())
	for _, release := range []string{"4.4", "2.8"} { // before 3.2 a leader returns as a follower
		for _, leads := range []bool{true, false} {
			t.Run(fmt.Sprint(release, ", leads ", leads), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					k, err := fakebroker.New(fakebroker.Profile(release), fakebroker.Topic("orders", 6), fakebroker.Topic("other", 1))
					require.NoError(t, err)
					f := &fleet{T: t, k: k}
					defer f.close()
					if !leads {
						f.join(cooperative, func(c *groupmember.Config) { c.Topics = []string{"other"} })
					}
					revoking := make(chan struct{})
					stuck := &diary{revoke: func([]groupmember.TopicPartition, func()) { close(revoking) }}
					killed := f.join(cooperative, groupmember.InstanceID("a"), groupmember.Listener(stuck))
					newcomer := f.start(cooperative)
					<-revoking
					killed.Abandon()
					returned := f.join(cooperative, groupmember.InstanceID("a"))
					time.Sleep(time.Minute)
					require.Len(t, returned.Assignment(), 3)
					require.Len(t, newcomer.Assignment(), 3)

					settled := returned.Generation()
					time.Sleep(10 * time.Minute)
					require.Equal(t, settled, returned.Generation(), "no further rebalance")
				})
			})
		}
	}
}
