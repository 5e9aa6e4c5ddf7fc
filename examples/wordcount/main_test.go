//go:build explore || examples

package main

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// A second worker comes and goes, so tasks move away from the first and back. Each word is in every partition of
// lines.
func TestTwoWorkersCountEveryWordOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("lines", 3), fakebroker.Topic("counts", 4))
		connect := func() *client.Client {
			cl, err := client.New(client.Cluster(k))
			require.NoError(t, err)
			t.Cleanup(func() { cl.Close() })
			return cl
		}
		start := func(id string) (stop func()) {
			cl := connect()
			ctx, cancel := context.WithCancel(t.Context())
			ended := make(chan error)
			go func() { ended <- run(ctx, cl, id) }()
			stop = sync.OnceFunc(func() {
				cancel()
				require.ErrorIs(t, <-ended, context.Canceled)
			})
			t.Cleanup(stop)
			return stop
		}
		cl := connect()
		p, err := producer.New(cl)
		require.NoError(t, err)
		want := map[string]int{}
		write := func() { // for 20 s
			for i := range 40 {
				a, b := fmt.Sprint("a", i%5), fmt.Sprint("b", i%7)
				want[a]++
				want[b]++
				_, err := p.Send(t.Context(), producer.Record{Topic: "lines", Value: []byte(a + " " + b)}.To(int32(i%3)))
				require.NoError(t, err)
				time.Sleep(500 * time.Millisecond)
			}
		}
		start("wordcount-1")
		write()
		stop := start("wordcount-2")
		write()
		members, err := admin.New(cl).DescribeGroups(t.Context(), "wordcount")
		require.NoError(t, err)
		require.Len(t, members[0].Members, 2)
		for _, m := range members[0].Members {
			require.NotEmpty(t, m.Assigned, "both workers count")
		}
		stop()
		write()
		time.Sleep(35 * time.Second) // the group waits 45 s for a static member

		c, err := consumer.New(cl, consumer.Topics("counts"), consumer.UntilEnd())
		require.NoError(t, err)
		got := map[string]int{}
		for r, err := range c.Records(t.Context()) {
			require.NoError(t, err)
			got[string(r.Key)], err = strconv.Atoi(string(r.Value))
			require.NoError(t, err)
		}
		require.Equal(t, want, got)
	})
}
