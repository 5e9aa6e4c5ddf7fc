package stream_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// After an election, each producer sends what it has kept. The first one moves event time, and a short Grace would drop
// the records of the others.
func TestDefaultWindowsKeepAllRecordsThroughTheLossOfABroker(t *testing.T) {
	wiretest.LongTest(t)
	for name, lose := range map[string]func(*fakebroker.Cluster, context.Context, ...int32) error{
		"killed": (*fakebroker.Cluster).Kill,
		"frozen": (*fakebroker.Cluster).Pause,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newClusterWith(t, []fakebroker.Option{fakebroker.Brokers(3)}, 1, "in", "out")
				c.run(describe(func(in textStream) { countsBy(in, stream.Windows{Size: 5 * time.Second}) }))
				time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute)))

				var producers sync.WaitGroup
				for n := range 3 {
					producers.Go(func() { c.produceSteadily(n, 300) })
				}
				time.Sleep(11 * time.Second)
				leader := c.Leader("in", 0)
				require.NoError(t, lose(c.Cluster, t.Context(), leader))
				producers.Wait()

				time.Sleep(time.Minute)
				c.send("in", "last", "v")
				time.Sleep(time.Minute)
				require.Equal(t, 900, c.sumOf("k"))
				require.Empty(t, c.log.Lines("dropped late records"))
			})
		})
	}
}

// produceSteadily writes ten records a second with a client of its own.
func (c *cluster) produceSteadily(n, records int) {
	cl, err := client.New(client.Cluster(c.Cluster), client.Logger(nil), client.Jitter(uint64(n+1)))
	if !assert.NoError(c.t, err) {
		return
	}
	defer cl.Close()
	p, err := producer.New(cl)
	if !assert.NoError(c.t, err) {
		return
	}
	for i := range records {
		r := producer.Record{Topic: "in", Key: []byte("k"), Value: fmt.Append(nil, i)}
		assert.NoError(c.t, p.Submit(c.t.Context(), r, nil))
		time.Sleep(100 * time.Millisecond)
	}
	assert.NoError(c.t, p.Close())
}
