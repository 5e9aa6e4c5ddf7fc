package groupmember_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
)

// Two members share two topics of three partitions. Range divides each topic alone, and uniform all six partitions.
func TestRemoteAssignorDecidesTheAssignment(t *testing.T) {
	for assignor, want := range map[string][]int{"range": {4, 2}, "uniform": {3, 3}} {
		t.Run(assignor, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k, err := fakebroker.New(fakebroker.Topic("orders", 3), fakebroker.Topic("payments", 3))
				require.NoError(t, err)
				f := &fleet{T: t, k: k}
				defer f.close()
				for range 2 {
					f.join(groupmember.Topics("payments"), groupmember.Protocol(groupmember.ProtocolConsumer),
						groupmember.RemoteAssignor(assignor))
				}
				time.Sleep(time.Minute) // partitions move with heartbeats, one every 5 s
				synctest.Wait()
				require.ElementsMatch(t, want, f.shares())
				g, err := k.Group(t.Context(), "g")
				require.NoError(t, err)
				require.Equal(t, assignor, g.Protocol)
			})
		})
	}
}
