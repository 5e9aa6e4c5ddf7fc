package consumer_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

func TestRecordsAfterASeekWaitForTheCallThatStillRuns(t *testing.T) {
	for name, run := range map[string]func(context.Context, *consumer.Consumer, consumer.Handler) error{
		"Run": waysToRead["Run"],
		"RunBatches": func(ctx context.Context, c *consumer.Consumer, f consumer.Handler) error {
			first := func(ctx context.Context, batch []consumer.Record) error { return f(ctx, batch[0]) }
			return c.RunBatches(ctx, first, consumer.BatchRecords(1), consumer.Concurrency(4))
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.put(row("a", "1"), row("a", "2"), row("a", "3"))
				c := fl.member()
				var mu sync.Mutex
				var stored []string
				first := make(chan struct{}, 1)
				_ = run(within(t, time.Minute), c, func(_ context.Context, r consumer.Record) error {
					select {
					case first <- struct{}{}:
						require.NoError(t, c.SeekToBeginning())
						time.Sleep(5 * time.Second)
					default:
					}
					mu.Lock()
					defer mu.Unlock()
					stored = append(stored, string(r.Value))
					return nil
				})
				require.Equal(t, []string{"1", "1", "2", "3"}, stored)
			})
		})
	}
}
