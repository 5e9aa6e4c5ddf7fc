package producer

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
)

func startProducer(t *testing.T) *Producer {
	cl, err := client.New(client.Cluster(fakebroker.Start(t, fakebroker.Topic("orders", 1))))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, cl.Close()) })
	p, err := New(cl)
	require.NoError(t, err)
	return p
}

// Many goroutines that call a closing producer can keep the loop's inbox from ever being empty.
func TestCloseReturnsWhileWorkKeepsComing(t *testing.T) {
	p := startProducer(t)
	var over atomic.Bool
	defer over.Store(true)
	var again func()
	again = func() {
		if !over.Load() {
			p.loop.control(again)
		}
	}
	again()
	closed := make(chan error, 1)
	go func() { closed <- p.Close() }()
	select {
	case err := <-closed:
		require.NoError(t, err)
	case <-time.After(time.Minute):
		t.Fatal("Close does not return")
	}
}

// A call that does not wait for the loop must leave it no work, or its callers could fill the inbox without limit.
func TestASendEachThatSubmitsNothingQueuesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startProducer(t)
		queued := func() int {
			p.loop.mu.Lock()
			defer p.loop.mu.Unlock()
			return len(p.loop.controls)
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		release := HoldLoop(p)
		synctest.Wait()
		before := queued()
		_, err := p.SendEach(t.Context(), nil)
		require.NoError(t, err)
		_, err = p.SendEach(ended, []Record{{Topic: "orders"}})
		require.ErrorIs(t, err, context.Canceled)
		after := queued()
		release()
		require.Equal(t, before, after)

		require.NoError(t, p.Close())
		_, err = p.SendEach(t.Context(), []Record{{Topic: "orders"}})
		require.ErrorIs(t, err, ErrClosed)
		require.Zero(t, queued())
	})
}

// Health and the metrics ask for the producer's waits, and a sample of those visits each partition. If each call queued
// its own, callers could queue samples faster than the loop takes them, and no record would be sent any more.
func TestCallsThatFindTheLoopBusyShareOneSampleOfTheWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startProducer(t)
		release := HoldLoop(p)
		old := p.sampled.Load()
		for range 1000 {
			p.waits()
		}
		p.loop.mu.Lock()
		queued := len(p.loop.controls)
		p.loop.mu.Unlock()
		release()
		synctest.Wait()

		require.Less(t, queued, 10)
		require.NotSame(t, old, p.sampled.Load())
	})
}

// Shutdown gives up on a slow callback and stops the loop. A Send whose result waits behind that callback still ends with
// its context.
func TestSendEndsWithItsContextAfterTheLoopHasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := startProducer(t)
		slow := func(Ack, error) { time.Sleep(time.Minute) }
		require.NoError(t, p.Submit(t.Context(), Record{Topic: "orders"}, slow))
		time.Sleep(time.Second)
		closing, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		time.AfterFunc(time.Second, func() { _ = p.Shutdown(closing) })

		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := p.Send(ctx, Record{Topic: "orders"})
		took := time.Since(began)
		<-p.callbacks.gone
		require.ErrorIs(t, err, ErrOutcomeUnknown)
		require.Equal(t, 5*time.Second, took)
	})
}
