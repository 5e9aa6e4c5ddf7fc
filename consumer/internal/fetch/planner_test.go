package fetch

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/logpeer"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/memory"
	"github.com/ottla-kafka/ottla/wire/compress"
)

func TestPartitionsThatAreAddedTogetherWaitForNoLongPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := logpeer.New(t, 1)
		k.Topic("orders", 1, 1)
		k.Append(t, "orders", 1, 1, compress.None)
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		d := New(Options{Client: cl, MinBytes: 1, Machine: machine.Config{
			MaxBytes: 1 << 20, MaxPartitionBytes: 1 << 20, MaxWait: 10 * time.Second, APITimeout: time.Minute,
			RetryBackoff: 100 * time.Millisecond, RetryBackoffMax: time.Second,
		}})
		defer d.Close(context.Background())

		done := d.AddTogether()
		for p := range int32(2) {
			d.Step(machine.Added{TopicPartition: machine.TopicPartition{Topic: "orders", Partition: p}, Start: machine.Earliest})
			time.Sleep(time.Second) // as if this goroutine were not scheduled
		}
		done()

		began := time.Now()
		rd, failed, err := NewReader(d, new(atomic.Bool)).Next(t.Context(), true)
		require.NoError(t, err)
		require.Nil(t, failed)
		require.EqualValues(t, 1, rd.Cell.Partition)
		require.Less(t, time.Since(began), time.Second)
	})
}

// Otherwise the reader could decode an earlier response into the room that the plan has given to the fetch.
func TestABacklogCountsBeforeItsFetchIsSent(t *testing.T) {
	r := newRig(t, 1)
	r.limits = memory.State{Use: memory.Use{Budget: 8 << 20}, MaxBytes: 1 << 20, Ahead: 2 << 20}
	r.Step(machine.Woke{})

	admitted := r.admit(r.todo.Fetches)
	require.Len(t, admitted, 1)
	require.Positive(t, admitted[0].Backlog)
	require.EqualValues(t, admitted[0].Backlog, r.state().Client)
}
