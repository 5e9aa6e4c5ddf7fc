package producer_test

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

func memory() (allocated, live uint64) {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.TotalAlloc, m.HeapAlloc
}

// inOutage returns a stream whose broker has stopped.
func inOutage(t *testing.T, partitions int, opts ...producer.Option) *stream {
	s := newStream(t, distant(t, 1, partitions, 2*time.Millisecond), opts...)
	s.submit(1, 100, nil)
	require.NoError(t, s.p.Flush(t.Context()))
	require.NoError(t, s.k.Stop(t.Context()))
	time.Sleep(time.Second)
	return s
}

// sendAndGiveUp calls Send each millisecond with a deadline of a second, and returns how many records were not written.
func sendAndGiveUp(s *stream, n int, after func(i int)) int {
	var calls sync.WaitGroup
	var notWritten atomic.Int64
	r := kilobyte(0)
	for i := range n {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
			defer cancel()
			if _, err := s.p.Send(ctx, r); errors.Is(err, producer.ErrNotWritten) {
				notWritten.Add(1)
			}
		})
		time.Sleep(time.Millisecond)
		after(i)
	}
	calls.Wait()
	return int(notWritten.Load())
}

func TestGivingUpCostsAboutAsMuchAsSending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const sends = 4000
		s := inOutage(t, 1)
		before, _ := memory()
		require.Equal(t, sends, sendAndGiveUp(s, sends, func(int) {}))
		after, _ := memory()
		t.Logf("%d bytes for each record of 1 kB", (after-before)/sends)
		require.Less(t, (after-before)/sends, uint64(20_000))
		require.Zero(t, producer.BufferUsed(s.p))
	})
}

// One record in a hundred has no deadline. It arrives alone, and does not hold the memory of its neighbours meanwhile.
func TestRecordsOutliveTheSendsAroundThem(t *testing.T) {
	sampledVariants(t, "outage", "defaults", func(t *testing.T, option producer.Option) {
		s := inOutage(t, 1, option)
		sendAndGiveUp(s, 4000, func(i int) {
			if i%100 == 0 {
				s.submit(1, 100, nil)
			}
		})
		require.Less(t, producer.BufferUsed(s.p), 1500<<10, "the open batch, and little else")

		require.NoError(t, s.k.Restart(t.Context()))
		require.NoError(t, s.p.Flush(t.Context()))
		stored, err := s.k.Records("orders", 0, 0)
		require.NoError(t, err)
		require.Len(t, s.results, s.sent)
		for _, r := range s.results {
			require.NoError(t, r.err)
			require.Len(t, stored[r.ack.Offset].Value, 100)
		}
		require.Zero(t, producer.BufferUsed(s.p))
	})
}

// The oldest records of the batch have left long before its delivery.timeout.ms.
func TestARecordDoesNotExpireWithTheSendsBeforeIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := inOutage(t, 1)
		go s.p.Send(deadline(t, time.Minute), kilobyte(0))
		time.Sleep(30 * time.Second)
		s.submit(1, 100, nil)
		time.Sleep(100 * time.Second)
		require.NoError(t, s.k.Restart(t.Context()))
		require.NoError(t, s.p.Flush(t.Context()))
		require.NoError(t, s.results[1].err)
		require.EqualValues(t, 1, s.results[1].ack.Offset)
		require.EqualValues(t, 1, s.p.Client().Metrics().SendErrors)
	})
}

func TestAFlushThatGivesUpLeavesNothingBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := inOutage(t, 300)
		s.submit(3000, 100, nil)
		_, before := memory()
		for range 5000 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			err := s.p.Flush(ctx)
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Fatal(err)
			}
		}
		_, after := memory()
		require.Less(t, int64(after-before), int64(2<<20), "a pointer in each batch would be 12 MB")
		s.p.Abandon()
	})
}

func TestSendsToHealthyBrokersGoOnBesideOneThatIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := distant(t, 3, 3, 2*time.Millisecond)
		p := newStream(t, k).p
		_, err := p.Send(t.Context(), kilobyte(0).To(0)) // gets the producer id
		require.NoError(t, err)
		lost, _, _ := p.Client().Topology().Leader("orders", 0)
		k.Net().OneWay(fakebroker.Clients, lost)

		var calls sync.WaitGroup
		for i := range int32(1500) {
			calls.Go(func() {
				began := time.Now()
				_, err := p.Send(deadline(t, time.Second), kilobyte(0).To(i%3))
				if took := time.Since(began); took > time.Second || (err == nil) != (i%3 != 0) {
					t.Errorf("the Send to partition %d has returned %v after %s", i%3, err, took)
				}
			})
			time.Sleep(2 * time.Millisecond)
		}
		calls.Wait()
	})
}

// All records that expire at one moment may be those of Sends that have given up.
func TestSendsThatGiveUpBesideSubmitsOutliveTheDeliveryTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := inOutage(t, 1)
		for range 200 {
			go s.p.Send(deadline(t, 2*time.Second), kilobyte(0))
			time.Sleep(700 * time.Millisecond)
			s.submit(1, 100, nil)
			time.Sleep(300 * time.Millisecond)
		}
		require.NoError(t, s.k.Restart(t.Context()))
		_ = s.p.Flush(t.Context()) // the older records have expired
		time.Sleep(2 * time.Second)
		require.Len(t, s.results, s.sent)
		require.Zero(t, producer.BufferUsed(s.p))
	})
}
