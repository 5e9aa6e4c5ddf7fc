package console

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

func TestPartitionsAreOfflineWhenNoControllerCanSaySo(t *testing.T) {
	for _, c := range []struct {
		verb      string
		hasFaults bool
	}{{"Kill", true}, {"Pause", true}, {"Kill", false}, {"Pause", false}} {
		bubble(t, func(s *site) {
			watching := s
			if !c.hasFaults {
				watching = s.with()
			}
			require.Zero(s, api[totals](watching, "/cluster").Offline)
			s.post(303, "/cluster", "do", c.verb+" 2 3")
			for range 10 { // the figures stay, although the last broker holds each request for the controller
				time.Sleep(20 * time.Second)
				sum := api[totals](watching, "/cluster")
				require.Equal(s, []int{3, 2, 1}, []int{sum.Partitions, sum.Offline, sum.Lacking}, c)
			}
			watching.shows("/topics", "2 partitions offline", "2 offline")

			s.post(303, "/cluster", "do", map[string]string{"Kill": "Start", "Pause": "Resume"}[c.verb]+" 2 3")
			time.Sleep(time.Minute)
			watching.shows("/topics", "in sync")
		}, fakebroker.Brokers(3))
	}
}

// That broker keeps responding, with metadata in which all is well.
func TestTheConsoleLeavesABrokerThatIsCutOffFromTheQuorum(t *testing.T) {
	for _, broker := range []string{"1", "2", "3"} {
		bubble(t, func(s *site) {
			watching := s.with()
			require.Zero(s, api[totals](watching, "/cluster").Lacking)
			s.post(303, "/cluster", "do", "Split "+broker)
			for range 6 {
				time.Sleep(5 * time.Second)
				api[totals](watching, "/cluster")
			}
			sum := api[totals](watching, "/cluster")
			require.Positive(s, sum.Offline+sum.Lacking, "broker %s", broker)
		}, fakebroker.Brokers(3))
	}
}
