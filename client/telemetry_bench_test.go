package client

import (
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/core"
	"github.com/ottla-kafka/ottla/client/internal/hooks"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/message"
)

// BenchmarkPush is what one push costs beside the request: collecting and writing the numbers of a producer and a consumer.
func BenchmarkPush(b *testing.B) {
	c, err := New(Seeds("127.0.0.1:1"))
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	internalAPI{c}.Attach(hooks.OrderProducer, nil)()
	internalAPI{c}.Attach(hooks.OrderConsumer, nil)()
	for id := range int32(3) {
		c.usages.of(id, core.Produce)
		c.usages.of(id, core.Fetch)
	}
	t := &c.telemetry
	t.machine.Asked(time.Now(), &message.GetTelemetrySubscriptionsResponse{RequestedMetrics: []string{"*"}, DeltaTemporality: true}, nil)
	for _, codec := range []compress.Codec{compress.None, compress.Zstd} {
		b.Run(codec.String(), func(b *testing.B) {
			b.ReportAllocs()
			size, n := 0, 0
			for range b.N {
				e := t.collect(time.Now())
				size, n = len(t.encode(e, t.machine.Subscription(), codec)), len(e.points)
			}
			b.ReportMetric(float64(size), "bytes")
			b.ReportMetric(float64(n), "numbers")
		})
	}
}
