package consumer_test

import (
	"context"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
)

func TestLiveRecordsNeedNoNewGoroutines(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		var mu sync.Mutex
		calls := map[string]int{}
		running(t, fl.member(), func(context.Context, consumer.Record) error {
			mu.Lock()
			defer mu.Unlock()
			calls[goroutine.ID()]++
			return nil
		})
		for range 10 {
			time.Sleep(5 * time.Second)
			fl.writeTo("orders", 0, 1)
		}
		time.Sleep(time.Second)

		mu.Lock()
		defer mu.Unlock()
		require.Len(t, calls, 1)
	})
}

func TestFewWorkersStayAfterABurstAndNoneAfterRun(t *testing.T) {
	const burst = 1000
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.backlog(1, burst, 10)
		var l tally
		ctx, cancel := context.WithCancel(t.Context())
		c, done := fl.member(), make(chan error)
		go func() {
			done <- c.Run(ctx, func(_ context.Context, r consumer.Record) error {
				time.Sleep(time.Minute)
				l.add(r)
				return nil
			}, consumer.Concurrency(burst))
		}()

		time.Sleep(30 * time.Second)
		require.Equal(t, burst, countWorkers())
		time.Sleep(time.Minute)
		l.once(t, burst)
		require.Equal(t, 128, countWorkers())
		cancel()
		require.ErrorIs(t, <-done, context.Canceled)
		require.Zero(t, countWorkers())
	})
}

// countWorkers counts the goroutines of Run in the caller's bubble.
func countWorkers() (n int) {
	dump := make([]byte, 8<<20)
	stacks := strings.Split(string(dump[:runtime.Stack(dump, true)]), "\n\n")
	bubble := regexp.MustCompile(`synctest bubble \d+\]`).FindString(stacks[0])
	for _, stack := range stacks {
		if strings.Contains(stack, bubble) && strings.Contains(stack, "consumer.work(") {
			n++
		}
	}
	return n
}
