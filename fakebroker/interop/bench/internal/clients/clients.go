// Package clients adapts the Kafka clients in pure Go to package work.
package clients

import (
	"fmt"

	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/floor"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/ways"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

var all = map[string]work.Client{
	"ottla": ottla{}, "transform": ottlaTransform{}, "franz-go": franz{}, "sarama": saramaClient{}, "kafka-go": kafkaGo{},
}

// Run does a job with the client that it names.
func Run(j work.Job, m *work.Meter) error {
	if j.Way != "" {
		return ways.Run(j, m)
	}
	switch j.Client {
	case "skeleton":
		return floor.Skeleton(j, m)
	case "codec":
		return floor.Codec(j, m)
	}
	if pipeline, ok := enrichers[j.Client]; ok && j.Kind == work.Enrich {
		return work.DoEnrich(pipeline, franz{}, j, m)
	}
	if consume, ok := services[j.Client]; ok && j.Kind == work.Service {
		return work.DoService(consume, j, m)
	}
	c, ok := all[j.Client]
	if !ok {
		return fmt.Errorf("this build has no client %q", j.Client)
	}
	if j.Traced {
		return doTraced(c, j, m)
	}
	return work.Do(c, j, m)
}
