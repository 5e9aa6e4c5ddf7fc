package interop

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// TestAStoppedLoopThatLogsItsErrorsLosesNothing stops a loop over Poll in the middle of a poll. Its database refuses the
// rest, and the loop continues. The next member must store all that is missing.
func TestAStoppedLoopThatLogsItsErrorsLosesNothing(t *testing.T) {
	t.Parallel()
	const topic, records, stopAt = "stopped-loop", 3000, 1100
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	cl := newClient(t, kafkaAddr)
	createTopic(t, cl, admin.NewTopic{Name: topic, Partitions: 1, Replicas: 1})
	p, err := producer.New(cl)
	require.NoError(t, err)
	for i := range records {
		require.NoError(t, p.Submit(ctx, producer.Record{Topic: topic, Value: fmt.Append(nil, i)}, nil))
	}
	require.NoError(t, p.Shutdown(ctx))

	for _, commits := range []bool{false, true} {
		t.Run(fmt.Sprint("commits=", commits), func(t *testing.T) {
			stored := map[int64]bool{}
			// work runs the loop until it has stored the record at the offset last.
			work := func(last int64) {
				c, err := consumer.New(cl, consumer.Group(fmt.Sprint(topic, "-", commits)), consumer.Topics(topic))
				require.NoError(t, err)
				running, stop := context.WithCancel(ctx)
				defer stop()
				for list, err := c.Poll(running, 0); err == nil; list, err = c.Poll(running, 0) {
					for _, r := range list {
						if running.Err() == nil {
							stored[r.Offset] = true
						}
						if r.Offset == last {
							stop()
						}
					}
					if commits {
						_ = c.Commit(running) // it fails after the stop
					}
				}
				require.NoError(t, ctx.Err())
				require.NoError(t, c.Close())
			}

			work(stopAt - 1)
			require.Equal(t, stopAt, len(stored))
			work(records - 1)
			require.Zero(t, records-len(stored), "lost records")
		})
	}
}
