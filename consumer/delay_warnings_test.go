package consumer_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

func TestManyShortOutagesAreAWarning(t *testing.T) {
	for _, retryAfter := range []time.Duration{time.Second, 10 * time.Second} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 3000)
			c, cl, log := fl.watched(consumer.From(consumer.Earliest))
			var api limitedAPI
			running(t, c, func(ctx context.Context, r consumer.Record) error {
				if api.handle(ctx, r) != nil {
					return consumer.Unavailable(consumer.RetryAfter(errTooMany, retryAfter))
				}
				return nil
			})

			time.Sleep(time.Minute)
			assert.Len(t, log.Lines("many short outages", errTooMany.Error(), "return Busy"), 1, log.String())
			assert.Empty(t, c.Health().Problems)
			assert.NoError(t, cl.Live())
		})
	}
}

func TestTheWarningAboutAnOutageNamesTheRecordThatKeepsItAlive(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		c, _, log := fl.watched(consumer.From(consumer.Earliest))
		running(t, c, func(_ context.Context, r consumer.Record) error {
			if r.Offset == 42 {
				return consumer.Unavailable(errWrite)
			}
			return nil
		})

		time.Sleep(30 * time.Second)
		assert.Len(t, log.Lines("cause=outage", "orders-0 offset 42"), 1, log.String())
	})
}

func TestASlowOrHotKeyIsAWarning(t *testing.T) {
	const ms = time.Millisecond
	for name, x := range map[string]struct {
		percent, otherKeys int // of the records that have the key
		call, otherCalls   time.Duration
		option             consumer.RunOption
		warnings           int
	}{
		"slow":          {5, 100, 2000 * ms, 20 * ms, nil, 1},
		"a little slow": {5, 100, 300 * ms, 20 * ms, nil, 1},
		"hot":           {70, 100, 50 * ms, 50 * ms, nil, 1},
		"set aside":     {5, 100, 2000 * ms, 20 * ms, consumer.SetAside(8 << 20), 0},
		"the only key":  {100, 1, 50 * ms, 0, nil, 0},
		"few even keys": {0, 8, 0, 200 * ms, nil, 0},
		"even keys":     {0, 100, 0, 400 * ms, nil, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				p, err := producer.New(fl.cl)
				require.NoError(t, err)
				random := rand.New(rand.NewPCG(1, 2))
				for range 5000 {
					key := fmt.Append(nil, random.IntN(x.otherKeys))
					if random.IntN(100) < x.percent {
						key = []byte("the key")
					}
					submit(t, p, producer.Record{Topic: "orders", Key: key})
				}
				require.NoError(t, p.Close())

				c, cl, log := fl.watched(consumer.From(consumer.Earliest))
				running(t, c, func(_ context.Context, r consumer.Record) error {
					if string(r.Key) == "the key" {
						time.Sleep(x.call)
					} else {
						time.Sleep(x.otherCalls)
					}
					return nil
				}, x.option)

				time.Sleep(time.Minute)
				assert.Len(t, log.Lines("a slow or hot key"), x.warnings, log.String())
				assert.Len(t, log.Lines("topic=orders", "use SetAside"), x.warnings)
				assert.Empty(t, cl.Metrics().Waits)
				assert.Empty(t, c.Health().Problems)
			})
		})
	}
}
