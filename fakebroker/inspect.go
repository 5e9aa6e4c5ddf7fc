package fakebroker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/report"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/record"
)

// APIMetrics counts the requests of one kind since the broker started. The times are sums over all requests; divide them by
// Requests for the mean. They match Apache Kafka's request metrics, such as RequestQueueTimeMs.
type APIMetrics struct {
	Key                         wire.Key
	Requests                    int64         // the number of responses
	RequestBytes, ResponseBytes int64         // with headers
	Queue                       time.Duration // waiting for a free handler
	Local                       time.Duration // in the handler
	Remote                      time.Duration // waiting for more data, replicas or the controller
	Throttle                    time.Duration // delayed by quotas
	ResponseQueue               time.Duration // waiting for the connection
	Send                        time.Duration // encoding and writing
	Slowest                     time.Duration // the slowest request, from its last byte to the response's last byte
}

// Requests returns how many requests of this API the named brokers, or all, have responded to since they started.
// Inter-broker requests do not count, and a stopped broker counts 0.
func (k *Cluster) Requests(key wire.Key, brokers ...int32) (n int64) {
	k.mustHave("Requests", brokers...)
	eachServer(k, brokers, func(b *server.Broker) { n += b.Metrics().Responded(key) })
	return n
}

// apiMetrics adds up the requests of the named brokers, or of all.
func (k *Cluster) apiMetrics(brokers []int32) (all []APIMetrics) {
	eachServer(k, brokers, func(b *server.Broker) {
		for _, m := range b.Metrics().All() {
			i, known := slices.BinarySearchFunc(all, m.Key, func(a APIMetrics, key wire.Key) int { return cmp.Compare(a.Key, key) })
			if !known {
				all = slices.Insert(all, i, APIMetrics(m))
				continue
			}
			all[i].add(APIMetrics(m))
		}
	})
	return all
}

func (a *APIMetrics) add(m APIMetrics) {
	a.Requests += m.Requests
	a.RequestBytes += m.RequestBytes
	a.ResponseBytes += m.ResponseBytes
	a.Queue += m.Queue
	a.Local += m.Local
	a.Remote += m.Remote
	a.Throttle += m.Throttle
	a.ResponseQueue += m.ResponseQueue
	a.Send += m.Send
	a.Slowest = max(a.Slowest, m.Slowest)
}

// Connections returns the number of open connections to the named brokers, or to all. It includes inter-broker
// connections.
func (k *Cluster) Connections(brokers ...int32) (n int) {
	k.mustHave("Connections", brokers...)
	eachServer(k, brokers, func(b *server.Broker) { n += b.Connections() })
	return n
}

// Offsets holds the offsets of one partition.
type Offsets struct {
	LogStart      int64 // of the oldest record
	LastStable    int64 // consumers with read_committed get the records below it
	HighWatermark int64 // other consumers get the records below it
	LogEnd        int64 // of the next record
}

// Offsets returns the offsets of a partition.
func (k *Cluster) Offsets(topic string, partition int32) (Offsets, error) {
	log, err := partitionLog(k, topic, partition)
	if err != nil {
		return Offsets{}, err
	}
	var o Offsets
	o.LogStart, o.LastStable, o.HighWatermark, o.LogEnd = log.Offsets()
	return o, nil
}

// Records returns the records of a partition from an offset on, without a consumer. It includes the records of open and
// aborted transactions. All records are copied into memory.
func (k *Cluster) Records(topic string, partition int32, from int64) ([]record.Record, error) {
	log, err := partitionLog(k, topic, partition)
	if err != nil {
		return nil, err
	}
	reader := logReader{bound: storage.BoundHighWatermark, size: 1 << 20}
	return reader.appendAll(nil, log, from)
}

// TopicRecords waits until a topic has n records, in any partitions, and returns all its records. Use it to check what a program has
// written:
//
//	records, err := k.TopicRecords(ctx, "orders", 1)
//
// It sees what a consumer with read_committed sees: the records of a transaction count once it is committed. The topic
// need not exist yet.
func (k *Cluster) TopicRecords(ctx context.Context, topic string, n int) ([]record.Record, error) {
	return k.topicRecords(ctx, topic, n, storage.BoundStable)
}

// topicRecords is TopicRecords for the records below a bound.
func (k *Cluster) topicRecords(ctx context.Context, topic string, n int, bound storage.Bound) ([]record.Record, error) {
	defer k.reporter.waiting("%s in topic %s", report.Count(n, "record"), topic)()
	if err := k.AwaitTopic(ctx, topic); err != nil {
		return nil, err
	}
	var last topicContent
	for {
		seen := make(map[*server.Broker]int64)
		found, err := fromDisk(ctx, func() (topicContent, error) {
			eachServer(k, nil, func(b *server.Broker) { seen[b] = b.Replicas().Extent(topic) })
			return k.ledRecords(topic, bound)
		})
		if err == nil {
			last = found
			if len(last.records) >= n {
				return last.records, nil
			}
			err = race(ctx, k, func(ctx context.Context, b *server.Broker) error {
				return b.Replicas().AwaitGrowth(ctx, topic, seen[b]) // the marker of a commit is growth too
			})
		}
		if err != nil {
			return last.records, fmt.Errorf("fakebroker: topic %s has %d of %d records%s: %w",
				topic, len(last.records), n, last.hidden, err)
		}
	}
}

// topicContent is the result of reading a topic.
type topicContent struct {
	records []record.Record
	hidden  string // for an error: what else the topic has, or ""
}

// ledRecords returns the records of those partitions of a topic that have a leader.
func (k *Cluster) ledRecords(topic string, bound storage.Bound) (c topicContent, err error) {
	reader := logReader{bound: bound, size: 1 << 20}
	for p := range newestImage(k).Topic(topic).Count() {
		log, err := partitionLog(k, topic, p)
		if errors.Is(err, errNoLeader) {
			continue
		}
		if err == nil {
			c.records, err = reader.appendAll(c.records, log, 0)
		}
		if err != nil {
			return topicContent{}, err
		}
		if pending := unsettled(log); pending != "" {
			c.hidden = fmt.Sprintf(", and %s-%d has %s", topic, p, pending)
		}
	}
	if reader.aborted > 0 {
		c.hidden += fmt.Sprintf(", and %s of aborted transactions", report.Count(reader.aborted, "record"))
	}
	return c, nil
}

// errNoLeader means that a partition exists, and no running broker leads it.
var errNoLeader = errors.New("it has no leader that runs")

// partitionLog returns the log of a partition at its leader.
func partitionLog(k *Cluster, topic string, partition int32) (*storage.Log, error) {
	b, err := k.running()
	if err != nil {
		return nil, err
	}
	if k.settings.several() {
		if newestImage(k).Topic(topic).Partition(partition) == nil {
			return nil, fmt.Errorf("fakebroker: partition %s-%d does not exist", topic, partition)
		}
		b = k.leaderOf(topic, partition)
		if b == nil {
			return nil, fmt.Errorf("fakebroker: partition %s-%d: %w", topic, partition, errNoLeader)
		}
	}
	s, err := serverOf(b)
	if err != nil {
		return nil, err
	}
	log, ok := s.Log(topic, partition)
	if !ok {
		return nil, fmt.Errorf("fakebroker: partition %s-%d does not exist", topic, partition)
	}
	return log, nil
}
