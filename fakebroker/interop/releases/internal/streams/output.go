package streams

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

const outputTopic, tapsTopic = "out", "taps"

// output has what the application has committed.
type output struct {
	mu      sync.Mutex
	results []row
	taps    taps
	since   time.Duration // the start, or the last reset
	newest  time.Duration // when the last record came
}

// readOutput follows both topics until the process ends.
func readOutput(cl *client.Client) *output {
	o := &output{taps: taps{}}
	c := must(consumer.New(cl, consumer.Topics(outputTopic, tapsTopic), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted)))
	go func() {
		for r, err := range c.Records(context.Background()) {
			o.add(must(r, err))
		}
	}()
	return o
}

func (o *output) add(r consumer.Record) {
	got := row{key: string(r.Key), when: now(), time: r.Timestamp.Sub(epoch)}
	if r.Value != nil {
		must(0, json.Unmarshal(r.Value, &got.value))
	}
	slog.Info("result", "topic", r.Topic, "key", got.key, "value", string(r.Value), "timestamp", got.time)

	o.mu.Lock()
	defer o.mu.Unlock()
	o.newest = got.when
	if r.Topic == outputTopic {
		o.results = append(o.results, got)
		return
	}
	name, key, _ := strings.Cut(got.key, "/")
	got.key = key
	o.taps[name] = append(o.taps[name], got)
}

func (o *output) forget() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.results = nil
	o.taps = taps{}
	o.since = now()
}
