package harness_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/harness"
	"github.com/ottla-kafka/ottla/fakebroker/internal/days"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// A snapshot is taken at every third step of a pipeline: records are fetched, a transaction is open, is being committed. In a cluster
// that begins there a new worker goes on, and every record comes out once. That needs topics, offsets and transactions of one
// moment.
func TestAPipelineGoesOnFromEverySnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("in", 2), fakebroker.Topic("out", 2), days.IdleCheaply)
		fillIn(t, k, 12)
		var mu sync.Mutex
		var steps []string
		var taken []*fakebroker.Snapshot
		watch := k.Inject(fault.Any().OnArrival(func(p fault.Point) {
			mu.Lock()
			defer mu.Unlock()
			steps = append(steps, fmt.Sprint(len(steps), " ", p.Key))
			if len(steps)%3 == 0 {
				s, err := k.Snapshot(context.Background())
				require.NoError(t, err)
				taken = append(taken, s)
			}
		}))
		carry(t, k)
		watch.Remove()
		require.Greater(t, len(taken), 10)
		t.Logf("%d steps: %v", len(steps), steps)
		for i, s := range taken {
			again := fakebroker.Start(t, fakebroker.From(s), days.IdleCheaply)
			carry(t, again)
			require.False(t, t.Failed(), "from step %s", steps[3*i+2])
			require.NoError(t, again.Close())
		}
	})
}

func fillIn(t *testing.T, k *fakebroker.Cluster, records int) {
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	for i := range records {
		r := producer.Record{Topic: "in", Value: fmt.Append(nil, i)}
		require.NoError(t, p.Submit(t.Context(), r.To(int32(i%2)), nil))
	}
	require.NoError(t, p.Flush(t.Context()))
}

// carry runs a worker until it has copied all of in to out, and checks the result.
func carry(t *testing.T, k *fakebroker.Cluster) {
	cl, err := client.New(client.Cluster(k))
	require.NoError(t, err)
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("in"), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))
	require.NoError(t, err)
	s, err := txn.New(t.Context(), cl, "worker")
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	var worker sync.WaitGroup
	worker.Go(func() { // ends with ctx
		_ = s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
			return tx.Submit(ctx, r.Forward("out"), nil)
		}, txn.CommitRecords(4))
	})
	wait, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, k.AwaitCommitted(wait, "g", "in"))
	stop()
	worker.Wait()
	harness.CheckExactlyOnce(t, k, "in", "out", harness.Group("g"))
}
