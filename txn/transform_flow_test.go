package txn_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// A flow writes 100 numbers a second to "in", and reads their output from "wide", on three brokers.
type flow struct {
	*plant
	began time.Time

	mu     sync.Mutex
	delays map[int]time.Duration // by number
	last   map[string]int        // by key
}

const flowInterval = 10 * time.Millisecond

// inFlow calls f when the input has begun. "in" and "wide" have parts partitions. key returns the key of a number.
func inFlow(t *testing.T, level int16, parts int32, key func(n int) string, f func(*testing.T, *flow)) {
	inPlant(t, level, parts, func(t *testing.T, p *plant) {
		x := &flow{plant: p, began: time.Now(), delays: map[int]time.Duration{}, last: map[string]int{}}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()

		cl := connect(t, p.k, client.RequestTimeout(30*time.Second), client.Logger(nil))
		writer, err := producer.New(cl, producer.Linger(100*time.Millisecond))
		require.NoError(t, err)
		running.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				time.Sleep(time.Until(x.began.Add(time.Duration(n) * flowInterval)))
				_ = writer.Submit(ctx, producer.Record{Topic: "in", Key: []byte(key(n)), Value: fmt.Append(nil, n)}, nil)
			}
		})
		reader, err := consumer.New(cl, consumer.Topics("wide"), consumer.From(consumer.Earliest),
			consumer.Isolation(consumer.ReadCommitted))
		require.NoError(t, err)
		running.Go(func() { x.read(ctx, reader) })
		f(t, x)
	}, fakebroker.Brokers(3), fakebroker.Topic("wide", int(parts)), fakebroker.Topic("retry", 3),
		fakebroker.Topic("dead", 1),
		fakebroker.Config("replica.fetch.wait.max.ms", "5000")) // spares empty fetches, which no client sees
}

func (x *flow) read(ctx context.Context, c *consumer.Consumer) {
	for r, err := range c.Records(ctx) {
		if err != nil {
			continue
		}
		n, _ := strconv.Atoi(string(r.Headers[0].Value))
		x.mu.Lock()
		_, again := x.delays[n]
		last, known := x.last[string(r.Key)]
		assert.False(x.t, again || (known && n < last), "output %d is repeated, or follows %d of its key", n, last)
		x.delays[n] = time.Since(x.began) - time.Duration(n)*flowInterval
		x.last[string(r.Key)] = n
		x.mu.Unlock()
	}
}

// flowOutput is 1 kB.
func flowOutput(r consumer.Record) producer.Record {
	return producer.Record{Topic: "wide", Key: r.Key, Value: padding[:1000], Headers: producer.Headers{{Key: "n", Value: r.Value}}}
}

// rate waits for d, and returns the outputs a second of that time.
func (x *flow) rate(d time.Duration) float64 {
	count := func() int {
		x.mu.Lock()
		defer x.mu.Unlock()
		return len(x.delays)
	}
	before := count()
	time.Sleep(d)
	return float64(count()-before) / d.Seconds()
}

// waits returns the share of the counted numbers in [from, to) that have waited over 5 s, and the P99 of their waits.
func (x *flow) waits(from, to int, counts func(n int) bool) (late float64, p99 time.Duration) {
	x.mu.Lock()
	defer x.mu.Unlock()
	var all []time.Duration
	for n := from; n < to; n++ {
		delay, arrived := x.delays[n]
		if !arrived {
			delay = time.Since(x.began) - time.Duration(n)*flowInterval
		}
		if counts(n) {
			all = append(all, delay)
		}
	}
	slices.Sort(all)
	prompt, _ := slices.BinarySearch(all, 5*time.Second)
	return float64(len(all)-prompt) / float64(len(all)), all[len(all)*99/100]
}
