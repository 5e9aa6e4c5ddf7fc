package consumer_test

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

// Handlers that were written for sarama return nil when they see the end, with a record in hand.
func TestServeDoesNotCommitTheRecordAtWhichAHandlerGivesUp(t *testing.T) {
	for name, tc := range map[string]struct {
		stop      func(context.CancelFunc, context.CancelFunc, *consumer.Consumer)
		committed int64
	}{
		"ctx":      {func(all, _ context.CancelFunc, _ *consumer.Consumer) { all() }, 3},
		"loop ctx": {func(_, loop context.CancelFunc, _ *consumer.Consumer) { loop() }, 3},
		"Ending":   {func(_, _ context.CancelFunc, c *consumer.Consumer) { _ = c.Close() }, 3},
		"nothing":  {func(_, _ context.CancelFunc, _ *consumer.Consumer) {}, 4},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.writeTo("orders", 0, 10)
				c := fl.member()
				all, stopAll := context.WithTimeout(t.Context(), 2*time.Minute)
				defer stopAll()
				loop, stopLoop := context.WithCancel(t.Context())
				defer stopLoop()
				time.AfterFunc(30*time.Second, func() { tc.stop(stopAll, stopLoop, c) })
				_ = c.Serve(all, func(ctx context.Context, claim *consumer.Claim) error {
					for r := range claim.Records(loop) {
						if r.Offset < 3 {
							continue
						}
						select {
						case <-ctx.Done():
						case <-loop.Done():
						case <-claim.Ending().Done():
						case <-time.After(time.Minute):
						}
						break
					}
					return nil
				})
				require.NoError(t, c.Close())
				require.Equal(t, map[int32]int64{0: tc.committed}, fl.committed(0))
			})
		})
	}
}

// On another thread, a handler can see Ending and return before the member has told Serve.
func TestServeDoesNotCommitTheRecordOfAHandlerThatGivesUpAtOnce(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2))
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 100)
		for range 20 {
			c := fl.member()
			inHand, served := make(chan int64), make(chan error)
			go func() {
				served <- c.Serve(t.Context(), func(ctx context.Context, claim *consumer.Claim) error {
					for r := range claim.Records(ctx) {
						inHand <- r.Offset
						for claim.Ending().Err() == nil {
							runtime.Gosched()
						}
						break
					}
					return nil
				})
			}()
			require.Zero(t, <-inHand)
			require.NoError(t, c.Close())
			<-served
		}
	})
}

func TestServeBoundsFetchingAheadAndStarvesNoHandler(t *testing.T) {
	const partitions, records, maxBytes = 50, 128, 256 << 10
	withFleet(t, partitions, func(t *testing.T, fl *fleet) {
		fl.backlog(partitions, records, 1000)
		c := fl.member(consumer.MaxBytes(maxBytes), consumer.MaxPartitionBytes(64<<10))
		var began, finished tally
		wake, done := make(chan struct{}), make(chan error)
		go func() {
			done <- waysToRead["Serve"](within(t, 2*time.Minute), c, func(_ context.Context, r consumer.Record) error {
				began.add(r)
				<-wake
				finished.add(r)
				return nil
			})
		}()
		time.Sleep(time.Minute)
		fetched, handlers := c.Client().Metrics().FetchedBytes, began.len()
		close(wake)
		<-done
		require.Equal(t, partitions, handlers, "each handler has its first record")
		// The usual bound is 4 responses. The handlers share 2 more, and each share may end inside a batch of 4 KiB.
		require.LessOrEqual(t, fetched, int64(6*maxBytes+partitions*4096))
		finished.once(t, partitions*records)
	})
}

func TestServeLeavesAHaltThatNoHandlerGotToTheNextCall(t *testing.T) {
	withoutAutoCreation(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 1)
		c := fl.alone([]int32{0}, quiet, consumer.ManualCommit())
		err := c.Serve(t.Context(), func(ctx context.Context, claim *consumer.Claim) error {
			for range claim.Records(ctx) {
				fl.recreate(0, 1)
				time.Sleep(10 * time.Second)
				_ = claim.Commit(ctx) // finishes the record, so that nothing is read again
				break
			}
			return errWrite
		})
		require.ErrorIs(t, err, errWrite)
		_, err = c.Poll(within(t, time.Minute), 1)
		require.ErrorIs(t, err, consumer.ErrTopicReplaced)
	})
}

func TestTheRecordsOfARevokedClaimEndByThemselves(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		ended := make(chan error, 8)
		a := fl.member()
		ctx, cancel := context.WithCancel(context.Background())
		var group sync.WaitGroup
		group.Go(func() {
			require.ErrorIs(t, a.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error {
				for range claim.Records(context.Background()) { // it does not even look at its ctx
				}
				if ctx.Err() == nil { // records in progress may finish, except at the end of the test
					require.ErrorIs(t, context.Cause(claim.Ending()), consumer.ErrRevoked)
				}
				ended <- context.Cause(claim.Ending())
				return nil
			}), context.Canceled)
		})
		awaitClaims(t, a, 2)
		idle(t, fl.member())
		require.ErrorIs(t, <-ended, consumer.ErrRevoked)
		require.ErrorIs(t, <-ended, consumer.ErrRevoked, "eager: both are given up")
		awaitClaims(t, a, 1)
		cancel()
		group.Wait()
	})
}

// The partition halts at the moment of its start, a little before it gets its handler.
func TestEachHandlerOfServeLearnsThatItsPartitionCannotStart(t *testing.T) {
	const partitions = 300
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4))
	withFleet(t, partitions, func(t *testing.T, fl *fleet) {
		var halted atomic.Int32
		c := fl.member(consumer.From(consumer.Fail))
		_ = c.Serve(within(t, 2*time.Second), func(ctx context.Context, claim *consumer.Claim) error {
			for _, err := range claim.Records(ctx) {
				if errors.Is(err, consumer.ErrNoPosition) {
					halted.Add(1)
				}
			}
			return nil
		})
		require.EqualValues(t, partitions, halted.Load())
	})
}
