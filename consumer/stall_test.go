package consumer_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

func TestAStallIsReportedWithItsRecordAndStack(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		stalls := make(chan consumer.Stall, 8)
		a := fl.member(consumer.MaxPollInterval(20*time.Second), consumer.OnStall(func(s consumer.Stall) { stalls <- s }))
		err := a.Run(context.Background(), func(ctx context.Context, r consumer.Record) error {
			if r.Offset == 3 {
				deepInTheApplication(ctx)
			}
			return nil
		}, consumer.Concurrency(1))
		var stall *consumer.StallError
		require.ErrorAs(t, err, &stall)
		require.ErrorIs(t, err, consumer.ErrStalled)
		require.ErrorContains(t, err, "orders-0 offset 3")
		s := <-stalls
		require.EqualValues(t, 3, s.Offset)
		require.Contains(t, s.Stack, "deepInTheApplication")
		require.Equal(t, map[int32]int64{0: 3}, fl.committed(0))
	})
}

func deepInTheApplication(ctx context.Context) { <-ctx.Done() }

func TestAStalledLoopGetsAnErrorAndRejoins(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		a := fl.member(consumer.MaxPollInterval(20 * time.Second))
		var got []string
		for r, err := range a.Records(within(t, 5*time.Minute)) {
			if err != nil {
				require.ErrorIs(t, err, consumer.ErrStalled)
				got = append(got, "stalled")
				continue
			}
			got = append(got, fmt.Sprint(r.Offset))
			if r.Offset == 2 && len(got) == 3 {
				time.Sleep(time.Minute)
				require.ErrorIs(t, a.CommitRecords(within(t, time.Minute), r), consumer.ErrLost, "a lost claim cannot commit")
			}
			if r.Offset == 9 {
				break
			}
		}
		require.Equal(t, "0 1 2 stalled", strings.Join(got[:4], " "))
		require.Equal(t, "9", got[len(got)-1])
	})
}

func TestStallWarnKeepsTheMemberInTheGroup(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 5)
		var stalls atomic.Int64
		a := fl.member(consumer.MaxPollInterval(5*time.Second), consumer.StallPolicy(consumer.StallWarn), consumer.OnStall(func(consumer.Stall) { stalls.Add(1) }))
		rs, err := a.Poll(within(t, time.Minute), 5)
		require.NoError(t, err)
		generation := a.Membership().Generation
		time.Sleep(time.Minute)
		require.EqualValues(t, 1, stalls.Load(), "told once")
		require.NoError(t, a.CommitRecords(within(t, time.Minute), rs...))
		require.Equal(t, generation, a.Membership().Generation)
	})
}
