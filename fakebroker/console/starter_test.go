package console

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/hooks"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var faultButton = regexp.MustCompile(`name="do" value="(.*?)"`)

// buttons returns the fault buttons that the cluster's page has now.
func (s *site) buttons() (all []string) {
	for _, m := range faultButton.FindAllStringSubmatch(s.get("/cluster"), -1) {
		all = append(all, m[1])
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// press clicks a fault button, and returns the message.
func (s *site) press(button string, side ...string) string {
	s.Helper()
	q := request("POST", "/cluster", url.Values{"token": {s.c.secret}, "do": {button}, "side": side}.Encode())
	q.Header.Set("X-Requested-With", "fetch")
	began := time.Now()
	message := s.do(q, 200).Body.String()
	require.Less(s, time.Since(began), 2*apiWait, button)
	return message
}

func (s *site) healthy(records int) {
	s.Helper()
	time.Sleep(time.Minute)
	for _, b := range api[clusterData](s, "/cluster").Brokers {
		require.Equal(s, "running", b.State, "broker %d", b.ID)
	}
	require.NotRegexp(s, `under-replicated|partitions? offline|network disturbed`, words(s.get("/topics")))
	require.Len(s, s.values(""), records)
}

func TestBrokersStartInAnyOrder(t *testing.T) {
	wiretest.LongTest(t)
	for _, fault := range []string{"Stop", "Kill"} {
		for _, order := range []string{"3 1 2", "1 2 3", "2 3 1"}[:wiretest.Effort(t, 1, 3)] {
			bubble(t, func(s *site) {
				s.write(orders(6)...)
				for _, id := range strings.Fields(order) {
					s.press(fault + " " + id)
				}
				ids := strings.Fields(order)
				require.Contains(s, s.press("Start "+ids[0]), "Broker "+ids[0]+" will start when a majority")
				time.Sleep(2 * time.Minute) // longer than initial.broker.registration.timeout.ms
				s.shows("/cluster", "Broker "+ids[0]+" starting", "Waits for a majority of the controllers")
				s.press("Start " + ids[1])
				time.Sleep(10 * time.Second)
				s.press("Start " + ids[2])
				s.healthy(6)
				together := strings.Join(slices.Sorted(slices.Values(ids[:2])), ", ")
				require.Contains(s, api[clusterData](s, "/cluster").Test, "must(k.Restart(ctx, "+together+"))")
			}, fakebroker.Brokers(3))
		}
	}
}

func TestAWaitingBrokerEndsWithStopOrWithTheConsole(t *testing.T) {
	bubble(t, func(s *site) {
		s.press("Stop all")
		s.press("Start 1")
		s.press("Stop 1")
		s.press("Start 2")
		time.Sleep(time.Minute)
		require.Equal(s, []int32{1, 2, 3}, s.k.Stopped())
		require.NoError(s, s.k.Restart(s.Context(), 1, 3))
		s.healthy(0)

		s.press("Stop 3")
		s.press("Split", "3")
		require.Contains(s, s.press("Start 3"), "will start")
		require.NoError(s, s.c.Close())
		require.Equal(s, []int32{3}, s.k.Stopped())
	}, fakebroker.Brokers(3))
}

func TestABrokerThatIsCutOffDoesNotHoldUpTheOthers(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(orders(6)...)
		s.press("Stop all")
		s.press("Split", "3")
		s.press("Start all")
		time.Sleep(10 * time.Second)
		s.press("Pause 1")
		require.Equal(s, []int32{1}, s.k.Paused())
		s.press("Kill 1")
		require.Equal(s, []int32{1, 3}, s.k.Stopped())
		s.press("Heal")
		s.press("Start 1")
		s.healthy(6)
	}, fakebroker.Brokers(3))
}

func TestEveryStateOfTheButtonsHasAWayBack(t *testing.T) {
	wiretest.LongTest(t)
	for _, seed := range wiretest.Seeds(t, wiretest.Effort(t, 1, 6)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			brokers := []int{3, 3, 3, 1, 2, 5}[seed%6]
			bubble(t, func(s *site) {
				pressOneOf := func(buttons []string) {
					button := buttons[random.IntN(len(buttons))]
					var side []string
					if button == "Split" {
						for _, i := range random.Perm(brokers)[:1+random.IntN(brokers-1)] {
							side = append(side, fmt.Sprint(i+1))
						}
					}
					t.Log(button, side, s.press(button, side...))
					time.Sleep([]time.Duration{0, 0, time.Second, 12 * time.Second}[random.IntN(4)])
				}
				cures := func() []string {
					return slices.DeleteFunc(s.buttons(), func(button string) bool {
						verb, _, _ := strings.Cut(button, " ")
						return verb != "Start" && verb != "Resume" && verb != "Heal"
					})
				}
				for round := 1; round <= 2; round++ {
					s.write(orders(30)...)
					for range 12 {
						pressOneOf(s.buttons())
					}
					for presses := 0; len(cures()) > 0; presses++ {
						require.LessOrEqual(s, presses, brokers, "one for each broker, and Heal")
						pressOneOf(cures())
					}
					s.healthy(30 * round)
				}
			}, fakebroker.Brokers(brokers))
		})
	}
}

func TestNoPageShowsAnAddressInMemory(t *testing.T) {
	inside := func(s *fakebroker.Settings) { hooks.Of(s).Inside = true }
	bubble(t, func(s *site) {
		cl, err := client.New(client.Seeds(hooks.InsideAddrs(s.k)...), client.Dialer(s.k.DialContext),
			client.Logger(slog.New(slog.DiscardHandler)))
		require.NoError(s, err)
		defer cl.Close()
		s.cl = cl
		s = s.with(Faults(s.k), Bootstrap("localhost:9092"))
		s.commit("billing", 0)
		s.get("/cluster")
		for _, button := range []string{"Kill 1", "Pause 2", "Kill all"} {
			s.press(button)
			time.Sleep(20 * time.Second)
			for _, path := range []string{"/cluster", "/cluster/disks", "/topics/orders", "/topics/orders/settings",
				"/groups/billing", "/api/topics"} {
				w := httptest.NewRecorder()
				s.c.ServeHTTP(w, request("GET", path, ""))
				require.NotRegexp(s, `:9089|dial memory|advertised`, w.Body.String(), "%s after %s", path, button)
			}
		}
		s.shows("/topics", "The cluster does not respond: brokers 1, 2, 3 stopped")
	}, fakebroker.Brokers(3), inside)
}
