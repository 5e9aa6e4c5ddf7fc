package streams

import (
	"log/slog"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/idle"
)

func startCluster(inputs []*input) *fakebroker.Cluster {
	opts := []fakebroker.Option{idle.Cheaply, fakebroker.Topic(outputTopic, 1), fakebroker.Topic(tapsTopic, 1)}
	for _, in := range inputs {
		opts = append(opts, fakebroker.Topic(in.topic, in.partitions))
	}
	if draw.Chance("three-brokers", 0.05) { // rare, because replication costs much CPU
		draw.Say("The cluster has three brokers.")
		opts = append(opts, fakebroker.Brokers(3))
	}
	return must(fakebroker.New(opts...))
}

// slowDown draws the latency of the network, and a broker that becomes slow at some moment and stays so. It returns by
// how much a request can be delayed.
func slowDown(k *fakebroker.Cluster, busy time.Duration) time.Duration {
	latency := draw.MaybeSpan("latency", 0.5, 0, time.Millisecond, 30*time.Millisecond)
	if latency > 0 {
		draw.Say("The network takes %v in each direction.", latency)
		k.Net().Delay(latency, fakebroker.Clients)
	}

	delay := draw.MaybeSpan("slow-broker", 0.15, 0, 10*time.Millisecond, 500*time.Millisecond)
	if delay > 0 {
		at := draw.Moment("slow-broker.at", busy)
		draw.Say("From %v on, a broker takes %v for each request of the application.", at, delay)
		time.AfterFunc(at-now(), func() {
			slog.Info("a broker becomes slow")
			k.Inject(fault.Any().Broker(1).Client(appName).Delay(delay)) // the input stays on time
		})
	}
	return 2*latency + delay
}
