package stream_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// eachService runs a test for each way to read, group protocol and kind of member. The quick sample has each
// way once, and each pair of a protocol and a kind of member once.
func eachService(t *testing.T, f func(*service)) {
	protocols := []string{"classic", "consumer"}
	for i, way := range []string{"Run", "Pipe", "Transform", "stream"} {
		for _, protocol := range wiretest.Effort(t, []string{protocols[i%2]}, protocols) {
			for _, static := range wiretest.Effort(t, []bool{i >= 2}, []bool{false, true}) {
				t.Run(fmt.Sprint(way, " ", protocol, " static=", static), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) { f(&service{T: t, way: way, protocol: protocol, static: static}) })
				})
			}
		}
	}
}

// restartOne kills one of some containers while records flow, and starts it again after 2 s.
func (s *service) restartOne(containers int) {
	killed := s.start("pod-a", "pod-a")
	for i := 1; i < containers; i++ {
		s.start(fmt.Sprint("pod-", i), fmt.Sprint("pod-", i))
	}
	time.Sleep(10 * time.Second)
	s.feed(time.Second)
	require.Empty(s, s.log.Lines("level=WARN"), "the manual's settings cause no warning")

	killed.kill()
	s.feed(2 * time.Second)
	s.start("pod-a", "pod-a")
	s.feed(time.Second)

	longest := s.check()
	s.Logf("the longest wait is %s", longest)
	require.LessOrEqual(s, longest, 5*time.Second, "%s", &s.log)
	require.Empty(s, s.log.Lines("level=WARN", "former members"))
}

func TestAKilledContainerIsBackWithinSeconds(t *testing.T) {
	for _, containers := range wiretest.Effort(t, []int{1}, []int{1, 2, 3}) {
		t.Run(fmt.Sprint(containers, " containers"), func(t *testing.T) {
			eachService(t, func(s *service) {
				s.open()
				s.restartOne(containers)
			})
		})
	}
}

func TestAKilledContainerIsBackWithinSecondsOnOlderBrokers(t *testing.T) {
	for _, release := range []string{"2.8", "3.9"} {
		synctest.Test(t, func(t *testing.T) {
			s := &service{T: t, way: "Pipe", protocol: "auto"}
			s.open(fakebroker.Profile(release))
			s.restartOne(1)
		})
	}
}

func TestTwoLiveContainersShareAClientID(t *testing.T) {
	wiretest.LongTest(t)
	eachService(t, func(s *service) {
		s.open()
		first := s.start("shared", "pod-a")
		time.Sleep(10 * time.Second)
		s.feed(time.Second)
		second := s.start("shared", "pod-b")
		s.feed(5 * time.Second)
		s.check()
		removed := s.log.Lines("removed the members")
		require.Equal(s, !s.static || s.protocol == "consumer", len(removed) > 0)

		time.Sleep(time.Minute)
		s.log.Reset()
		s.feed(2 * time.Second)
		time.Sleep(time.Minute)
		s.check()
		require.Empty(s, s.log.Lines("partitions"), "the group has settled")
		require.Empty(s, s.log.Lines("removed the members"))
		require.Empty(s, s.log.Lines("fenced"))
		for _, c := range []*container{first, second} {
			select {
			case <-c.ended:
				require.Fail(s, "a container has ended", "%v", c.err)
			default:
			}
		}
	})
}
