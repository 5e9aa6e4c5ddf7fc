package streams

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// feeder writes the events of all inputs, each at the time when its producer would.
type feeder struct {
	producer  *producer.Producer
	fromValue bool // the event's time is in the value, and the timestamp says when the record was sent
	done      chan struct{}

	mu         sync.Mutex
	partitions map[string]int32 // by topic, as the producers know them
}

// startFeeder returns when the backlog is written.
func startFeeder(cl *client.Client, inputs []*input, more []event, fromValue bool) *feeder {
	f := &feeder{fromValue: fromValue, done: make(chan struct{}), partitions: map[string]int32{}}
	f.producer = must(producer.New(cl, producer.Linger(0), producer.DeliveryTimeout(time.Hour)))
	var events []event
	for _, in := range inputs {
		f.setPartitions(in)
		events = append(events, in.events...)
	}
	events = append(events, more...)
	slices.SortStableFunc(events, func(a, b event) int { return cmp.Compare(a.sent, b.sent) })

	backlog := sort.Search(len(events), func(i int) bool { return events[i].sent >= 0 })
	f.write(events[:backlog])
	go func() { // ends after the last event
		defer close(f.done)
		f.write(events[backlog:])
	}()
	return f
}

func (f *feeder) setPartitions(in *input) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.partitions[in.topic] = int32(in.partitions)
}

func (f *feeder) write(events []event) {
	ctx := context.Background()
	for _, e := range events {
		sleepUntil(e.sent)
		r := f.recordOf(e)
		slog.Info("input", "topic", e.topic, "key", e.key, "value", string(r.Value), "timestamp", e.time)
		for f.producer.Submit(ctx, r, nil) != nil { // it has not yet heard of a new partition
			time.Sleep(100 * time.Millisecond)
		}
	}
	must(0, f.producer.Flush(ctx))
}

func (f *feeder) recordOf(e event) producer.Record {
	r := producer.Record{Topic: e.topic, Timestamp: epoch.Add(e.time)}
	if e.value != nil {
		r.Value = must(json.Marshal(e.value))
		if f.fromValue {
			r.Timestamp = epoch.Add(e.sent)
		}
	}
	if e.unusable {
		r.Value = []byte("not JSON")
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	if e.key == "" {
		return r.To(int32(e.of.Sum) % f.partitions[e.topic])
	}
	r.Key = []byte(e.key)
	return r.To(hash.Partition(r.Key, f.partitions[e.topic]))
}

func (f *feeder) isDone() bool {
	select {
	case <-f.done:
		return true
	default:
		return false
	}
}
