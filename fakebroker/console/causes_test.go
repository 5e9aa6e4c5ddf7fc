package console

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn"
)

// consume runs a member of the group billing until the test ends.
func (s *site) consume(handle func(context.Context, consumer.Record) error, opts ...consumer.RunOption) {
	c, err := consumer.New(s.cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
	require.NoError(s, err)
	var running sync.WaitGroup
	running.Go(func() {
		defer c.Close()
		_ = c.Run(s.Context(), handle, opts...)
	})
	s.Cleanup(running.Wait)
}

// causesUnderLoad writes six records a second, and returns the kinds of causes that the group has at any time.
func (s *site) causesUnderLoad(seconds int) map[string]bool {
	kinds := map[string]bool{}
	for second := range seconds {
		all := orders(6)
		for i := range all {
			all[i].Key = fmt.Appendf(nil, "<b>%d.%d", second, i)
		}
		s.write(all...)
		time.Sleep(time.Second)
		if g := s.c.watcher.Look().Group("billing"); g != nil && g.State == "Stable" {
			for _, cause := range g.Causes {
				kinds[cause.Kind] = true
			}
		}
	}
	return kinds
}

func failsAtOffset20(_ context.Context, r consumer.Record) error {
	if r.Partition == 1 && r.Offset == 20 {
		return errors.New("bad")
	}
	return nil
}

func TestAGroupWithAWaitingKeyIsNotIdle(t *testing.T) {
	bubble(t, func(s *site) {
		s.consume(failsAtOffset20, consumer.SetAside(1<<20), consumer.Buffer(10), consumer.Attempts(1000))
		require.Equal(s, map[string]bool{"waiting_key": true}, s.causesUnderLoad(40))
		var mean float64 // one poll may come just before a commit
		for range 20 {
			s.causesUnderLoad(1)
			mean += s.c.watcher.Look().Group("billing").Rate / 20
		}
		require.InDelta(s, 6, mean, 1)
		s.shows("/groups/billing", `The key "<b>10.1" waits at offset 20 of orders-1`, "ottla consume -o 1:20 -n 1 orders -b ")
		require.Len(s, api[groupData](s, "/groups/billing?to=end").Plan.Causes, 1)
	})
}

func TestTheKeyThatAnOrdinaryWorkerLeavesBehindIsNamed(t *testing.T) {
	bubble(t, func(s *site) {
		s.consume(failsAtOffset20, consumer.Attempts(1000))
		require.Equal(s, map[string]bool{"waiting_key": true}, s.causesUnderLoad(50))
		s.shows("/groups/billing", "waits at offset 20 of orders-1")
	})
}

func TestAPartitionThatStandsStillIsNamed(t *testing.T) {
	bubble(t, func(s *site) {
		s.consume(failsAtOffset20, consumer.Attempts(1000), consumer.Buffer(1000)) // so it commits no list
		require.Equal(s, map[string]bool{"stalled_partition": true}, s.causesUnderLoad(50))
		s.shows("/groups/billing", "orders-1 has stood still at offset 20")
	})
}

func TestAMemberThatNeverFinishesARecordStandsStill(t *testing.T) {
	bubble(t, func(s *site) {
		s.consume(func(context.Context, consumer.Record) error { return errors.New("bad") }, consumer.Attempts(1000))
		require.Equal(s, map[string]bool{"stalled_partition": true}, s.causesUnderLoad(90))
	})
}

func TestOnlyAGrowingLagIsFastInput(t *testing.T) {
	for ms, want := range map[time.Duration]map[string]bool{400: {"input_faster": true}, 100: {}} {
		bubble(t, func(s *site) {
			s.consume(func(context.Context, consumer.Record) error {
				time.Sleep(ms * time.Millisecond)
				return nil
			}, consumer.Concurrency(1))
			require.Equal(s, want, s.causesUnderLoad(50))
		})
	}
}

func TestAGroupThatKeepsCommittingNeedsNoMembers(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(orders(30)...)
		s.commit("billing", 0)
		s.shows("/groups/billing", "The group has no members.")
		for offset := range int64(4) {
			s.commit("billing", offset)
			time.Sleep(5 * time.Second)
		}
		require.Empty(s, api[groupData](s, "/groups/billing").Causes)
	})
}

// librdkafka hands over all that it has fetched of one partition before the next.
func TestAPartitionThatWaitsForItsTurnIsNotStalled(t *testing.T) {
	bubble(t, func(s *site) {
		s.write(orders(1500)...)
		s.consume(func(ctx context.Context, r consumer.Record) error {
			if r.Partition != 0 && r.Offset > 0 {
				return errors.New("not its turn")
			}
			time.Sleep(250 * time.Millisecond)
			return nil
		}, consumer.Concurrency(1), consumer.Attempts(1000))
		require.Equal(s, map[string]bool{"input_faster": true}, s.causesUnderLoad(90), "it finishes four of six records a second")
	})
}

func TestAbortedRecordsAndMarkersDoNotWait(t *testing.T) {
	bubble(t, func(s *site) {
		session, err := txn.New(s.Context(), s.cl, "checkout")
		require.NoError(s, err)
		defer session.Shutdown(s.Context())
		tx, err := session.Begin(s.Context())
		require.NoError(s, err)
		_, err = tx.Send(s.Context(), order("aborted").To(0))
		require.NoError(s, err)
		require.NoError(s, tx.Abort(s.Context()))
		s.commit("billing", 0)
		staysHealthy := func(seconds int) {
			for range seconds {
				time.Sleep(time.Second)
				require.Empty(s, api[groupData](s, "/groups/billing").Causes)
			}
		}
		time.Sleep(5 * time.Second)
		staysHealthy(3)

		s.consume(func(context.Context, consumer.Record) error { return errors.New("stays") }, consumer.Attempts(1000))
		staysHealthy(90)
		s.write(order("new").To(0))
		staysHealthy(10) // the new record has not waited for long
	})
}
