package txn_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
)

// The batches of a session are larger than this topic takes. The first refusal is lost too.
func TestATopicWithASmallLimitGetsEveryRecord(t *testing.T) {
	everyLevel(t, func(t *testing.T, level int16) {
		k, cl := cluster(t, level, fakebroker.TopicWith(fakebroker.TopicSpec{
			Name: "small", Partitions: 1, Configs: map[string]string{"max.message.bytes": "20000"},
		}))
		k.Inject(fault.Produce().LoseResponse().Nth(1))
		s := open(t, cl, "tx")
		var want []string
		for range 2 { // the second transaction knows the limit
			tx, err := s.Begin(t.Context())
			require.NoError(t, err)
			for range 100 {
				want = append(want, fmt.Sprintf("%01000d", len(want)))
				submit(t, tx, "small", want[len(want)-1])
			}
			require.NoError(t, tx.Commit(t.Context()))
		}
		require.Equal(t, want, committed(t, cl, "small"))
	})
}
