//go:build explore || examples

package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/streamtest"
)

func TestOnlyTheKeyOfAFailingEventWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var delivered []string
		attempts := map[string][]time.Time{}
		app := inOrder(func(_ context.Context, event string) error {
			mu.Lock()
			defer mu.Unlock()
			attempts[event] = append(attempts[event], time.Now())
			if event == "never" || event == "a1" && len(attempts[event]) < 4 {
				return errors.New("503")
			}
			delivered = append(delivered, event)
			return nil
		})
		x := streamtest.Start(t, app)
		for _, event := range []string{"a1", "a2", "b1", "a3"} {
			x.Send("events", event[:1], event)
		}
		want := []string{"b1", "a1", "a2", "a3"}
		x.Send("events", "c", "never")
		for i := 1; i <= maxWaiting; i++ { // the last one finds the queue full
			x.Send("events", "c", fmt.Sprint("c", i))
			want = append(want, fmt.Sprint("c", i))
		}
		time.Sleep(140 * time.Second)

		failed := streamtest.Read[string, failure](x, "inorder-failed")
		require.Len(t, failed, 1)
		require.Equal(t, failure{"never", "503"}, failed[0].Value)
		dead := streamtest.Read[string, string](x, "inorder-dead")
		require.Len(t, dead, 1)
		require.Equal(t, want[len(want)-1], dead[0].Value)
		for _, task := range app.Status() {
			require.Zero(t, task.Rows, "no queue and no timer is left")
		}
		mu.Lock()
		defer mu.Unlock()
		require.Equal(t, want[:len(want)-1], delivered)
		require.Len(t, attempts["never"], maxAttempts)
		for i, at := range attempts["never"][1:] {
			require.WithinDuration(t, attempts["never"][i].Add(time.Second<<i), at, 200*time.Millisecond)
		}
	})
}
