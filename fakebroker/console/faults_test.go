package console

import (
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

type clusterData struct {
	Brokers []broker
	Test    string
}

// Each fault hits the controller, which is also the broker that the console polls.
func TestPagesFollowEachFault(t *testing.T) {
	wiretest.LongTest(t)
	cures := map[string]string{"Stop": "Start", "Kill": "Start", "Pause": "Resume", "Split": "Heal"}
	for fault, cure := range wiretest.QuickCases(t, cures, "Kill", "Pause", "Split") {
		t.Run(fault, func(t *testing.T) {
			bubble(t, func(s *site) {
				s.write(orders(3)...)
				s.commit("billing", 0)
				id, tail := s.k.Controller(), s.listen("/topics/orders")()
				counted := make(chan struct{})
				go func() { defer close(counted); tail.count(3) }() // ends with the stream at the latest
				time.Sleep(time.Second)
				s.post(303, "/cluster", "do", fmt.Sprint(fault, " ", id))
				limit := time.Second
				if fault == "Pause" { // a request for metadata may try the silent broker first
					limit = 2 * time.Second
				}
				for range 2 {
					for _, path := range []string{"/cluster", "/topics/orders", "/groups/billing"} {
						start := time.Now()
						s.get(path)
						require.Less(s, time.Since(start), limit, path)
					}
					time.Sleep(10 * time.Second)
				}
				require.Zero(s, api[clusterData](s, "/cluster").Brokers[id-1].Leads)
				s.shows("/cluster", fmt.Sprint("moved from broker ", id), "left the ISR", "was elected as controller", "under-replicated")
				s.shows("/topics/orders", "3 shown")
				s.cl = s.c.source.Client // it knows the new leaders
				s.write(orders(3)...)
				written := time.Now()
				<-counted
				require.Less(s, time.Since(written), 3*time.Second, "the tail follows the leaders")
				s.shows("/topics/orders", "6 shown")

				s.post(303, "/cluster", "do", fmt.Sprint(cure, " ", id))
				time.Sleep(10 * time.Second)
				require.NotContains(s, s.get("/cluster"), "under-replicated")
			}, fakebroker.Brokers(3))
		})
	}
}

func TestTheLastBrokerCanBeStartedAgain(t *testing.T) {
	bubble(t, func(s *site) {
		require.Contains(s, s.post(400, "/cluster", "do", "Stop 7"), "no broker")
		require.Contains(s, s.post(400, "/cluster", "do", "Stop"), "no switch")
		require.Contains(s, s.post(400, "/cluster", "do", "Split", "side", "1"), "not all")
		s.post(303, "/cluster", "do", "Stop 1")
		time.Sleep(10 * time.Second)
		s.shows("/topics/orders", "The cluster does not respond", "1 stopped Start")
		s.do(request("GET", "/api/topics", ""), 502)
		s.post(303, "/cluster", "do", "Start 1")
		time.Sleep(3 * time.Second)
		s.get("/api/topics")
	})
}

// The code that the page offers is the next test of this file, so it compiles and passes.
func TestClicksBecomeATest(t *testing.T) {
	bubble(t, func(s *site) {
		for _, do := range []string{"Stop 2", "Start 2", "Split 3", "Heal"} {
			next := time.After(8 * time.Second)
			s.post(303, "/cluster", "do", do)
			<-next
		}
		file, err := os.ReadFile("faults_test.go")
		require.NoError(s, err)
		code := api[clusterData](s, "/cluster").Test
		require.NotEmpty(s, code)
		require.Equal(s, string(file[len(file)-len(code):]), code)
		s.post(303, "/cluster", "do", "Forget")
		require.Empty(s, api[clusterData](s, "/cluster").Test)
	}, fakebroker.Brokers(3))
}

func TestFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t,
			fakebroker.Brokers(3),
			fakebroker.Topic("orders", 3),
		)
		ctx, must := t.Context(), func(err error) {
			if t.Helper(); err != nil {
				t.Fatal(err)
			}
		}
		// Start your program here, with client.Cluster(k).
		must(k.Stop(ctx, 2))
		time.Sleep(8 * time.Second)
		must(k.Restart(ctx, 2))
		time.Sleep(8 * time.Second)
		k.Net().Split(3)
		time.Sleep(8 * time.Second)
		k.Net().Heal()
	})
}
